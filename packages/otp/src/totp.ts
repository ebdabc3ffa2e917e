// Time-based one-time passwords (RFC 6238).
import { createHmac, timingSafeEqual } from 'node:crypto';
import { encodeBase32 } from './base32.ts';

/** A shared secret and the parameters from which its codes are computed. */
export interface TotpParameters {
  readonly secret: Uint8Array;
  /** SHA1, SHA256 or SHA512. */
  readonly algorithm: string;
  readonly digits: number;
  readonly periodSeconds: number;
  /** Number of periods before and after the current one whose codes are also valid. */
  readonly skew: number;
}

/** Computes the code for time step `counter` (RFC 6238, RFC 4226 §5.3). */
export function computeTotpCode(
  { secret, algorithm, digits }: Pick<TotpParameters, 'secret' | 'algorithm' | 'digits'>,
  counter: number,
): string {
  const movingFactor = Buffer.alloc(8);
  movingFactor.writeBigUInt64BE(BigInt(counter));
  const mac = createHmac(algorithm.toLowerCase(), secret).update(movingFactor).digest();
  const at = (mac.at(-1) ?? 0) & 15;
  return String((mac.readUInt32BE(at) & 0x7fff_ffff) % 10 ** digits).padStart(digits, '0');
}

/**
 * Returns the time step for which `code` is valid at `nowMs`, or undefined if there is none. The code must match
 * exactly. Callers detect a replay by the time step, so that no other spelling of a used code is accepted.
 */
export function findTimeStep(key: TotpParameters, code: string, nowMs: number): number | undefined {
  const presented = Buffer.from(code);
  if (presented.length !== key.digits) return undefined;
  const current = Math.floor(nowMs / 1_000 / key.periodSeconds);
  const counters = Array.from({ length: 2 * key.skew + 1 }, (_, at) => current - key.skew + at);
  return counters.find((counter) => timingSafeEqual(Buffer.from(computeTotpCode(key, counter)), presented));
}

/** Returns the time from which the code of time step `counter` is valid, in milliseconds since the Unix epoch. */
export function getValidFromMs(key: Pick<TotpParameters, 'periodSeconds' | 'skew'>, counter: number): number {
  return (counter - key.skew) * key.periodSeconds * 1_000;
}

/** Builds the `otpauth://` URL that an authenticator app imports. The URL contains the secret. */
export function buildOtpauthUrl(
  key: Omit<TotpParameters, 'skew'> & { readonly issuer: string; readonly accountName: string },
): string {
  const { issuer, accountName, algorithm, digits, periodSeconds, secret } = key;
  const parameters = { algorithm, digits, issuer, period: periodSeconds, secret: encodeBase32(secret) };
  const query = Object.entries(parameters).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  return `otpauth://totp/${encodeURIComponent(issuer)}:${encodeURIComponent(accountName)}?${query.join('&')}`;
}
