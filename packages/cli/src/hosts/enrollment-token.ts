// The token that `host invite` prints and `agent enroll` reads. It is a secret, so no error repeats it.
import { isObject } from '@lockstep/contract/fields';
import { tryParseJsonObject } from '@lockstep/contract/json';
import { createLocalError } from '../failure.ts';

export interface EnrollmentToken {
  /** The nodes' addresses by region. The host uses the first region. A cluster without regions has one, named `''`. */
  readonly regions: readonly (readonly [region: string, addresses: readonly string[]])[];
  /** Without a final slash, and empty for the root namespace. */
  readonly namespace: string;
  readonly trust: TokenTrust;
  readonly wrappingToken: string;
}

/** How the host verifies the nodes. */
export type TokenTrust =
  /** The hex SHA-256 of a CA certificate that the nodes present. */
  | { readonly kind: 'hash'; readonly value: string }
  /** The CA certificates in PEM, because the nodes do not present them. */
  | { readonly kind: 'pem'; readonly value: string }
  /** The host's own CAs, or none for `http://`. */
  | { readonly kind: 'system' };

const prefix = 'lockstep-host-1.';
/** Leaves room for about ten CA certificates. */
export const enrollmentTokenLengthMax = 32_768;

export function encodeEnrollmentToken({ regions, namespace, trust, wrappingToken }: EnrollmentToken): string {
  const fields = { r: regions, n: namespace, t: trust, w: wrappingToken };
  return prefix + Buffer.from(JSON.stringify(fields)).toString('base64url');
}

/** @throws {CliError} If the token is malformed. */
export function decodeEnrollmentToken(text: string): EnrollmentToken {
  const input = text.trim();
  const hint = 'To get one, run on another machine: lockstep host invite --group GROUP NAME';
  if (!input.startsWith(prefix)) throw createLocalError(`an enrollment token begins with ${prefix}`, hint);
  const { r, n, t, w } = input.length > enrollmentTokenLengthMax ? {} : parsePayload(input.slice(prefix.length));
  const trust = parseTrust(t);
  if (!isList(r, isRegion) || !isText(n, /^[!-~]*$/) || !isText(w, /^[!-~]+$/) || trust === undefined)
    throw createLocalError('the enrollment token is truncated or modified', hint);
  return { regions: r, namespace: n, trust, wrappingToken: w };
}

function parsePayload(text: string): { readonly [name: string]: unknown } {
  return tryParseJsonObject(Buffer.from(text, 'base64url').toString()) ?? {};
}

function parseTrust(raw: unknown): TokenTrust | undefined {
  const { kind, value } = isObject(raw) ? raw : {};
  if (kind === 'hash' && isText(value, /^[\da-f]{64}$/)) return { kind, value };
  if (kind === 'pem' && isText(value, /^-----BEGIN CERTIFICATE-----/)) return { kind, value };
  return kind === 'system' ? { kind } : undefined;
}

function isRegion(raw: unknown): raw is EnrollmentToken['regions'][number] {
  return Array.isArray(raw) && isText(raw[0], /^[\w.-]*$/) && isList(raw[1], (one) => isText(one, /^[!-~]+$/));
}

function isList<T>(raw: unknown, isItem: (item: unknown) => item is T): raw is readonly T[] {
  return Array.isArray(raw) && raw.length > 0 && raw.every(isItem);
}

function isText(raw: unknown, pattern: RegExp): raw is string {
  return typeof raw === 'string' && pattern.test(raw);
}
