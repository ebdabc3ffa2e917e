import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { createLocalError } from './failure.ts';
import { formatPrintable } from './output.ts';
import type { Terminal } from './terminal.ts';
import { readFieldFile, readFileOrStdin } from './text-input.ts';

/**
 * Parses `key=value` arguments with Vault's syntax. `key=@file` and `key=-` read a file or stdin, and `\@` escapes a
 * leading `@`. A bare `@file.json` or `-` supplies an object, which `parseFile` reads. Values are strings, and a
 * repeated key becomes a list. If stdin is a terminal, `key=-` prompts for the value without echo.
 */
export async function parseKeyValues(
  args: readonly string[],
  terminal: Terminal,
  parseFile: (text: string, source: string) => JsonObject = parseJsonObject,
): Promise<JsonObject> {
  const values: { [key: string]: Json } = {};
  for (const arg of args) {
    if (arg === '-' || arg.startsWith('@')) {
      const text = await readFileOrStdin(arg === '-' ? '-' : arg.slice(1), terminal.readStdin);
      Object.assign(values, parseFile(text.replace(/^\uFEFF/, ''), arg === '-' ? 'stdin' : arg.slice(1)));
      continue;
    }
    const at = arg.indexOf('=');
    if (at < 1)
      throw createLocalError(
        `"${arg}" must be of the form key=value, @file.json or -`,
        'To read a file, put @ before its name.',
      );
    const key = arg.slice(0, at);
    const value = await resolveValue(key, arg.slice(at + 1), terminal);
    const before = Object.hasOwn(values, key) ? values[key] : undefined;
    if (before === undefined) values[key] = value;
    else values[key] = Array.isArray(before) ? [...before, value] : [before, value];
  }
  return values;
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
  if (value === '-' || value === '@-') return await readFileOrStdin('-', readStdin);
  if (value.startsWith('@')) return readFieldFile(key, value.slice(1));
  return value.startsWith('\\@') ? value.slice(1) : value;
}

/** @param source - Names the text in an error. */
export function parseJsonObject(text: string, source: string): JsonObject {
  let value: unknown;
  try {
    value = parseExactJson(text);
  } catch {
    // Omit the parser's message, which may quote a secret.
    throw createLocalError(`${source} is not valid JSON`);
  }
  if (!isJsonObject(value)) throw createLocalError(`${source} must hold a JSON object`);
  return value;
}
