// Finds the lifetime of a credential that has no lease, such as an identity token or an SSH certificate.
import type { JsonObject } from '@lockstep/client/client';
import { pickRenewalDelayMs } from '@lockstep/client/rotation/refresh-loop';
import { pollIntervalMsDefault } from './limits.ts';

/** Time after its period for which a TOTP code counts as current. It covers the read of the next one. */
const totpGraceMs = 5_000;

/** In milliseconds since the Unix epoch, by the local clock. A value without these times is never replaced. */
export interface Validity {
  readonly expiresAtMs?: number;
  readonly replaceAtMs?: number;
}

/** A role or a configuration also has a `ttl`, so a lifetime counts only beside one of these fields. */
const credentialFields = ['token', 'access_token', 'id_token', 'secret_id', 'certificate'];

/**
 * Returns when the credential in a response expires and must be replaced, or undefined if the response does not say.
 * A duration is preferred to a time, because the local clock may differ from the cluster's.
 *
 * @param fields - The response of an engine other than KV.
 */
export function findValidity(fields: JsonObject, sentAtMs: number, nowMs: number): Validity | undefined {
  const { code, generated, expire_time: periodEnd } = fields;
  if (typeof code === 'string' && typeof generated === 'number' && typeof periodEnd === 'number') {
    // The next TOTP code does not exist before the period ends.
    const replaceAtMs = nowMs + Math.max(1, periodEnd - generated) * 1_000;
    return { replaceAtMs, expiresAtMs: replaceAtMs + totpGraceMs };
  }
  const expiresAtMs = findExpiryMs(fields, sentAtMs);
  // A `Date` cannot hold the expiry of an SSH certificate that is valid forever.
  if (expiresAtMs === undefined || Number.isNaN(new Date(expiresAtMs).getTime())) return undefined;
  const delayMs = expiresAtMs > nowMs ? pickRenewalDelayMs(expiresAtMs - nowMs) : pollIntervalMsDefault;
  return { expiresAtMs, replaceAtMs: nowMs + delayMs };
}

function findExpiryMs(fields: JsonObject, sentAtMs: number): number | undefined {
  if (typeof fields['signed_key'] === 'string') return findSshExpiryMs(fields['signed_key']);
  const credential = credentialFields.map((name) => fields[name]).find((value) => typeof value === 'string');
  if (credential === undefined) return undefined;
  const seconds = ['ttl', 'token_ttl', 'secret_id_ttl', 'expires_in'].map((name) => fields[name]).find(isPositive);
  if (seconds !== undefined && !('certificate' in fields)) return sentAtMs + seconds * 1_000;
  return [fields['expiration'], fields['expires_at'], fields['expire_time'], findJwtExpiry(credential)]
    .map((time) => (typeof time === 'string' ? Date.parse(time) : isPositive(time) && time * 1_000))
    .find(isPositive);
}

const isPositive = (value: unknown): value is number => typeof value === 'number' && value > 0;

/** Returns the claim `exp` (RFC 7519, section 4.1.4). */
function findJwtExpiry(token: string): unknown {
  try {
    return JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()).exp;
  } catch {
    return undefined;
  }
}

/**
 * Returns the field `valid before` (OpenSSH's PROTOCOL.certkeys).
 *
 * @throws {RangeError} If the certificate is truncated.
 */
function findSshExpiryMs(certificate: string): number | undefined {
  const [type = '', base64 = ''] = certificate.split(' ');
  if (!type.endsWith('-cert-v01@openssh.com')) return undefined;
  const bytes = Buffer.from(base64, 'base64');
  const skipStrings = (offset: number, count: number): number =>
    count === 0 ? offset : skipStrings(offset + 4 + bytes.readUInt32BE(offset), count - 1);
  const keyStrings = type.startsWith('ssh-dss')
    ? 4
    : 2 - Number(type.includes('ed25519')) + Number(type.startsWith('sk-'));
  // The type, the nonce and the key precede the serial number and the kind.
  // The ID, the principals and the start follow them.
  const serialOffset = skipStrings(0, 2 + keyStrings);
  return Number(bytes.readBigUInt64BE(skipStrings(serialOffset + 12, 2) + 8)) * 1_000;
}
