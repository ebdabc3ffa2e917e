import type { Json, JsonObject } from '@lockstep/client/client';
import { parseExactJson } from '@lockstep/contract/json';
import { isObject, readFileOrStdin } from './api.ts';
import { createLocalError } from './failure.ts';

/**
 * Parses `key=value` arguments with Vault's syntax. `key=@file` and `key=-` read a file or stdin, and `\@` escapes a
 * leading `@`. A bare `@file.json` or `-` supplies a JSON object. Values are strings, and a repeated key becomes a
 * list.
 */
export async function parseKeyValues(args: readonly string[], readStdin: () => Promise<string>): Promise<JsonObject> {
  const values: { [key: string]: Json } = {};
  for (const arg of args) {
    if (arg === '-' || arg.startsWith('@')) {
      Object.assign(values, parseJsonObject(await readFileOrStdin(arg === '-' ? '-' : arg.slice(1), readStdin), arg));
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
  if (!isObject(value)) throw createLocalError(`${source === '-' ? 'stdin' : source.slice(1)} must hold a JSON object`);
  return value;
}
