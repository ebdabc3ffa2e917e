import { isUtf8 } from 'node:buffer';
import { LockstepError } from '@lockstep/contract/errors';

/**
 * Decodes one entry of a statement field. Vault accepts plain text, a JSON array of strings, and the base64 of either.
 *
 * @returns The items of a JSON array, or otherwise the text.
 * @throws {LockstepError} `failed-precondition` if the text starts with `[` but is not a JSON array of strings.
 */
export function decodeStatements(entry: string): string | readonly string[] {
  const text = (decodeBase64Text(entry) ?? entry).trim();
  if (!text.startsWith('[')) return text;
  const message = 'a statement that starts with "[" must be a JSON array of strings';
  try {
    const items: readonly unknown[] = JSON.parse(text);
    if (items.every((item) => typeof item === 'string')) return items;
  } catch (cause) {
    throw new LockstepError('failed-precondition', message, { cause });
  }
  throw new LockstepError('failed-precondition', message);
}

/**
 * Decodes base64, or returns undefined if the result is not text. This check is needed because a plain SQL keyword such
 * as ROLLBACK is also valid base64.
 */
function decodeBase64Text(entry: string): string | undefined {
  const encoded = entry.trim().replace(/[\r\n]/g, '');
  const bytes = Buffer.from(encoded, 'base64');
  return bytes.toString('base64') === encoded && isUtf8(bytes) ? bytes.toString() : undefined;
}
