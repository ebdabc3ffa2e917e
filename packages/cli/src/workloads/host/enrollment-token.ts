// The strings that `host invite` and `user invite` print. They are secrets, so no error repeats them.
import { isObject } from '@lockstep/contract/fields';
import { type JsonObject, tryParseJsonObject } from '@lockstep/contract/json';
import { usernamePattern } from '@lockstep/contract/username';
import { findFirstPemLabel, isCertificateLabel } from '@lockstep/contract/pem';
import { createLocalError } from '../../program/failure.ts';

export interface InvitingCluster {
  /** The nodes' addresses by region. The host uses the first region. A cluster without regions has one, named `''`. */
  readonly regions: readonly (readonly [region: string, addresses: readonly string[]])[];
  /** Without a final slash, and empty for the root namespace. */
  readonly namespace: string;
  readonly trust: TokenTrust;
}

export type EnrollmentToken = InvitingCluster & { readonly wrappingToken: string };
type UserInvitation = InvitingCluster & {
  readonly username: string;
  readonly secret: string;
  readonly expiresMs: number;
};

/** How the host verifies the nodes. */
export type TokenTrust =
  /** The hex SHA-256 of a CA certificate that the nodes present. */
  | { readonly kind: 'hash'; readonly value: string }
  /** The CA certificates in PEM, because the nodes do not present them. */
  | { readonly kind: 'pem'; readonly value: string }
  /** The host's own CAs, or none for `http://`. */
  | { readonly kind: 'system' };

const prefix = 'lockstep-host-1.';
const userPrefix = 'lockstep-user-1.';
/** Leaves room for about ten CA certificates. */
export const enrollmentTokenLengthMax = 32_768;

export function encodeEnrollmentToken(token: EnrollmentToken): string {
  return prefix + encodePayload(token, { w: token.wrappingToken });
}

export function encodeUserInvitation(invitation: UserInvitation): string {
  return (
    userPrefix + encodePayload(invitation, { u: invitation.username, w: invitation.secret, e: invitation.expiresMs })
  );
}

/** @throws {CliError} If the token is malformed. */
export function decodeEnrollmentToken(text: string): EnrollmentToken {
  const input = text.trim();
  const hint = 'To get one, run on another machine: lockstep host invite --group GROUP NAME';
  if (!input.startsWith(prefix)) throw createLocalError(`an enrollment token begins with ${prefix}`, hint);
  const payload = parsePayload(input.slice(prefix.length));
  if (payload === undefined) throw createLocalError('the enrollment token is truncated or modified', hint);
  return { ...payload.cluster, wrappingToken: payload.secret };
}

/** Reports whether text is a user's invitation, or the console's link to one. */
export const isUserInvitation = (text: string): boolean => text.includes(userPrefix);

/** @throws {CliError} If the invitation is malformed. */
export function decodeUserInvitation(text: string): UserInvitation {
  const payload = parsePayload(text.trim().split(userPrefix)[1] ?? '');
  const { u: username, e: expiresMs = Infinity } = payload?.rest ?? {};
  if (payload === undefined || typeof expiresMs !== 'number' || !isText(username, usernamePattern))
    throw createLocalError('the invitation is truncated or modified', 'Copy all of it, or ask for a new one.');
  return { ...payload.cluster, username, secret: payload.secret, expiresMs };
}

function encodePayload({ regions, namespace, trust }: InvitingCluster, fields: object): string {
  return Buffer.from(JSON.stringify({ r: regions, n: namespace, t: trust, ...fields })).toString('base64url');
}

function parsePayload(
  text: string,
): { readonly cluster: InvitingCluster; readonly secret: string; readonly rest: JsonObject } | undefined {
  if (text.length > enrollmentTokenLengthMax) return undefined;
  const { r, n, t, w, ...rest } = tryParseJsonObject(Buffer.from(text, 'base64url').toString()) ?? {};
  const trust = parseTrust(t);
  if (!isList(r, isRegion) || !isText(n, /^[!-~]*$/) || !isText(w, /^[!-~]+$/) || trust === undefined) return undefined;
  return { cluster: { regions: r, namespace: n, trust }, secret: w, rest };
}

function parseTrust(raw: unknown): TokenTrust | undefined {
  const { kind, value } = isObject(raw) ? raw : {};
  if (kind === 'hash' && isText(value, /^[\da-f]{64}$/)) return { kind, value };
  if (kind === 'pem' && typeof value === 'string' && isCertificateLabel(findFirstPemLabel(value) ?? ''))
    return { kind, value };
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
