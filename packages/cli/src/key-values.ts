import { parseEnvFile } from '@lockstep/service/env-file';
import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { createLocalError } from './failure.ts';
import { readFileOrStdin } from './text-input.ts';

/**
 * Parses `key=value` arguments with Vault's syntax. `key=@file` and `key=-` read a file or stdin, and `\@` escapes a
 * leading `@`. A bare `@file.json` or `-` supplies an object, which `parseFile` reads. Values are strings, and a
 * repeated key becomes a list.
 */
export async function parseKeyValues(
  args: readonly string[],
  readStdin: () => Promise<string>,
  parseFile: (text: string, source: string) => JsonObject = parseJsonObject,
): Promise<JsonObject> {
  const values: { [key: string]: Json } = {};
  for (const arg of args) {
    if (arg === '-' || arg.startsWith('@')) {
      const text = await readFileOrStdin(arg === '-' ? '-' : arg.slice(1), readStdin);
      Object.assign(values, parseFile(text.replace(/^\uFEFF/, ''), arg));
      continue;
    }
    const at = arg.indexOf('=');
    if (at < 1) throw createLocalError(`"${arg}" must be of the form key=value, @file.json or -`);
    const key = arg.slice(0, at);
    const value = await resolveValue(arg.slice(at + 1), readStdin);
    const before = Object.hasOwn(values, key) ? values[key] : undefined;
    if (before === undefined) values[key] = value;
    else values[key] = Array.isArray(before) ? [...before, value] : [before, value];
  }
  return values;
}

/** Parses JSON, or else `.env` text. `source` is `-` or `@FILE`. */
export function parseSecretFile(text: string, source: string): JsonObject {
  if (source.endsWith('.json') || /^\s*[[{"]/.test(text)) return parseJsonObject(text, source);
  const name = source === '-' ? 'stdin' : source.slice(1);
  try {
    const values = parseEnvFile(text);
    // Empty input, as from a failed pipeline, would erase the secret. One word in base64 would become a field's name.
    if (values.size > 1 || [...values.values()].some((value) => !/^=?$/.test(value))) return Object.fromEntries(values);
    throw new SyntaxError('it has no values');
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw createLocalError(
      `${name} is not valid JSON or .env text: ${error.message}`,
      `To store it as one field, write key=${source}.`,
    );
  }
}

async function resolveValue(value: string, readStdin: () => Promise<string>): Promise<string> {
  if (value === '-') return await readFileOrStdin('-', readStdin);
  if (value.startsWith('@')) return await readFileOrStdin(value.slice(1), readStdin);
  return value.startsWith('\\@') ? value.slice(1) : value;
}

function parseJsonObject(text: string, source: string): JsonObject {
  let value: unknown;
  try {
    value = parseExactJson(text);
  } catch {
    // Omit the parser's message, which may quote a secret.
    throw createLocalError(`${source === '-' ? 'stdin' : source.slice(1)} is not valid JSON`);
  }
  if (!isJsonObject(value))
    throw createLocalError(`${source === '-' ? 'stdin' : source.slice(1)} must hold a JSON object`);
  return value;
}
