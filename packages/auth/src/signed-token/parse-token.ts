import { isObject } from '@lockstep/contract/fields';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { parsedTokenLengthMax } from './limits.ts';

/** A decoded JWT. Its contents are untrusted until the signature is verified. */
export interface ParsedToken {
  readonly text: string;
  readonly algorithm: string;
  readonly keyId: string | undefined;
  readonly claims: JsonObject;
}

/** The part of a JWT that selects its key. */
export type TokenHeader = Pick<ParsedToken, 'algorithm' | 'keyId'>;

/**
 * Decodes a JWT without verifying it. Rejects ambiguous tokens:
 * - Duplicate claim names, ignoring case. Libraries interpret these inconsistently.
 * - The `crit` and `b64` headers. These change which data is signed.
 */
export function parseToken(text: string): ParsedToken {
  const parts = text.split('.');
  if (text.length > parsedTokenLengthMax || parts.length !== 3 || !parts.every((part) => /^[\w-]+$/.test(part)))
    throw malformedTokenError();
  const [header, claims] = [parts[0] ?? '', parts[1] ?? ''].map(decodeSegment);
  const algorithm = header?.['alg'];
  const keyId = header?.['kid'];
  if (header === undefined || claims === undefined || typeof algorithm !== 'string') throw malformedTokenError();
  if (header['crit'] !== undefined || header['b64'] !== undefined) throw malformedTokenError();
  return { text, algorithm, keyId: typeof keyId === 'string' ? keyId : undefined, claims };
}

function malformedTokenError(cause?: unknown): LockstepError {
  return new LockstepError('invalid-input', 'unsupported or malformed token', { cause });
}

function decodeSegment(part: string): JsonObject {
  const json = Buffer.from(part, 'base64url').toString('utf8');
  let parsed: unknown;
  try {
    parsed = JSON.parse(json);
  } catch (cause) {
    throw malformedTokenError(cause);
  }
  if (!isObject(parsed)) throw malformedTokenError();
  const names = listTopLevelKeys(json).map((name) => name.toLowerCase());
  if (new Set(names).size !== names.length)
    throw new LockstepError('invalid-input', 'the token has a duplicate or non-canonical claim');
  return parsed as JsonObject;
}

/** Returns the top-level keys of a JSON object, including duplicates. */
function listTopLevelKeys(json: string): readonly string[] {
  const names: string[] = [];
  let depth = 0;
  for (const token of json.match(/"(?:[^"\\]|\\.)*"(?:\s*:)?|[{}[\]]/g) ?? []) {
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    else if (depth === 1 && token.endsWith(':')) names.push(JSON.parse(token.slice(0, -1)));
  }
  return names;
}
