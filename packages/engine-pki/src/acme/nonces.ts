// ACME anti-replay nonces. A nonce carries its expiry in log time and a MAC, so any node can issue and verify it. A
// nonce used for a write is stored until it expires. Nonces of read-only requests are not stored, so those requests can
// be replayed.
import { createHmac, timingSafeEqual } from 'node:crypto';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import type { AcmeFact } from './facts.ts';
import { usedNonceStorageKey } from './keys.ts';
import { nonceLifetimeMs } from './limits.ts';
import { AcmeProblem } from './problem.ts';
import type { AcmeConfig } from '../facts.generated.ts';

const randomBytes = 12;
const macBytes = 16;

export function generateNonce(call: Pick<Call, 'cluster' | 'now' | 'random'>, { nonceKey }: AcmeConfig): string {
  const head = Buffer.alloc(6 + randomBytes);
  head.writeUIntBE(getLogTimeMs(call) + nonceLifetimeMs, 0, 6);
  call.random(randomBytes).copy(head, 6);
  return Buffer.concat([head, computeMac(nonceKey, head)]).toString('base64url');
}

const computeMac = (key: Uint8Array, head: Uint8Array): Buffer =>
  createHmac('sha256', key).update('acme nonce').update(head).digest().subarray(0, macBytes);

/**
 * Returns the fact that marks a nonce as used. Throws `badNonce` if it is forged, expired or already used, so the
 * client retries.
 */
export function consumeNonce(
  call: Pick<Call, 'now' | 'state' | 'cluster'>,
  { nonceKey }: AcmeConfig,
  nonce: string,
): AcmeFact {
  const bytes = Buffer.from(nonce, 'base64url');
  const head = bytes.subarray(0, 6 + randomBytes);
  const mac = bytes.subarray(6 + randomBytes);
  const isAuthentic = mac.length === macBytes && timingSafeEqual(mac, computeMac(nonceKey, head));
  const logExpiresMs = isAuthentic ? head.readUIntBE(0, 6) : 0;
  const hour = Math.floor(logExpiresMs / 3600_000);
  const key = usedNonceStorageKey(hour, nonce);
  const expiresMs = logExpiresMs - call.cluster.time().offsetMs;
  const isExpired = expiresMs < call.now || expiresMs - nonceLifetimeMs < call.cluster.rollback().timeMs;
  if (isExpired || call.state.get(key) !== undefined || bytes.toString('base64url') !== nonce)
    throw new AcmeProblem('badNonce', 'the nonce is invalid, expired or already used');
  return { type: 'acmeNonceConsumed', nonce, hour };
}
