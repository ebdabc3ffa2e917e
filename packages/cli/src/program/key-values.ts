import type { Json, JsonObject } from '@lockstep/client/client';
import { trimLineEnds } from '@lockstep/client/text-decoding';
import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { parseJsonText } from '@lockstep/contract/json-text';
import { createLocalError } from './failure.ts';
import { formatPrintable } from './output.ts';
import type { Terminal } from './terminal.ts';
import { decodeFieldValue, readFieldFile, readFileOrStdin } from './text-input.ts';

export interface KeyValueOptions {
  /** Parses the text of a bare `@FILE` or `-`. The default reads a JSON object. */
  readonly parseFile?: (text: string, source: string) => JsonObject | Promise<JsonObject>;
  /** Keeps the line ends of `key=@file` in a credential too. */
  readonly keepsLineEnds?: boolean;
}

/** The API's fields whose value is one line that a server compares exactly, such as `password` or `client_secret`. */
const credentialField = /(?:^|_)(?:password|bindpass|secret|secret_key|access_key|token|jwt|accessor)$/;

/**
 * Parses `key=value` arguments with Vault's syntax. `key=@file` and `key=-` read a file or stdin, and `\@` escapes a
 * leading `@`. A bare `@file.json` or `-` supplies an object. Values are strings, and a repeated key becomes a list.
 * If stdin is a terminal, `key=-` prompts for the value without echo. A credential from a file of one line loses the
 * line ends that an editor has added.
 */
export async function parseKeyValues(
  args: readonly string[],
  terminal: Terminal,
  { parseFile = parseJsonObject, keepsLineEnds = false }: KeyValueOptions = {},
): Promise<JsonObject> {
  const values = new Map<string, Json | undefined>();
  for (const arg of args) {
    if (arg === '-' || arg.startsWith('@')) {
      const text = await readFileOrStdin(arg === '-' ? '-' : arg.slice(1), terminal.readStdin);
      const fields = await parseFile(text, arg === '-' ? 'stdin' : arg.slice(1));
      for (const [key, value] of Object.entries(fields)) values.set(key, value);
      continue;
    }
    const at = arg.indexOf('=');
    if (at < 1)
      throw createLocalError(
        `"${arg}" must be of the form key=value, @file.json or -`,
        'To read a file, put @ before its name.',
      );
    const key = arg.slice(0, at);
    const text = await resolveValue(key, arg.slice(at + 1), terminal);
    const value = isCredentialFile(arg) && !keepsLineEnds ? trimSingleLine(text) : text;
    const before = values.get(key);
    if (before === undefined) values.set(key, value);
    else values.set(key, Array.isArray(before) ? [...before, value] : [before, value]);
  }
  return Object.fromEntries(values);
}

/** Reports whether an argument has the form `key=@file`, and its key names a credential. */
export function isCredentialFile(arg: string): boolean {
  return credentialField.test(/^([^=]+)=@/.exec(arg)?.[1] ?? '');
}

async function resolveValue(key: string, value: string, { readStdin, promptHidden }: Terminal): Promise<string> {
  if (value === '-' && promptHidden !== undefined) {
    const typed = await promptHidden(`Value of ${formatPrintable(key)} (will be hidden): `);
    if (/(?![\t\n])\p{Cc}/u.test(typed))
      throw createLocalError(
        `the value of ${key} has a control character, such as that of an arrow key`,
        `Enter it again, and correct it only with Backspace or Ctrl-U. Or read it from a file, with ${key}=@FILE.`,
      );
    if (typed !== '') return typed;
    throw createLocalError(`you entered no value for ${key}`, `To give it an empty value, write ${key}= instead.`);
  }
  if (value === '-' || value === '@-') return await readPipedValue(key, readStdin);
  if (value.startsWith('@')) return readFieldFile(key, value.slice(1));
  return value.startsWith('\\@') ? value.slice(1) : value;
}

/** Drops the line end that `echo` adds to a single line. Empty input is probably that of a command that failed. */
async function readPipedValue(key: string, readStdin: Terminal['readStdin']): Promise<string> {
  const value = trimSingleLine(await readStdin({ decode: decodeFieldValue }));
  if (value === '')
    throw createLocalError(`stdin has no value for ${key}`, `To give it an empty value, write ${key}= instead.`);
  return value;
}

/** Removes the line ends and empty lines around a single line. Text of several lines is unchanged. */
export function trimSingleLine(text: string): string {
  const line = trimLineEnds(text);
  return line.includes('\n') ? text : line;
}

/** @param source - Names the text in an error. */
export function parseJsonObject(text: string, source: string): JsonObject {
  const value = parseJsonText(text, parseExactJson, (problem) => createLocalError(`${source} ${problem}`));
  if (!isJsonObject(value)) throw createLocalError(`${source} must hold a JSON object`);
  return value;
}
