// Scheduled ACME work on the leader: validates challenges and deletes expired orders and nonces.
import type { Call, Decision } from '@lockstep/contract/engine';
import type { PkiFact } from '../facts.generated.ts';
import { validateChallenge } from './challenges.ts';
import { authorizationPrefix, orderPrefix, usedNonceStoragePrefix } from './keys.ts';

/** Maximum expired nonces deleted in one transaction. */
const nonceCleanupBatchMax = 2_000;

export async function runScheduledAcmeJob(call: Call, key: string): Promise<Decision<PkiFact>> {
  if (key.startsWith(authorizationPrefix)) return await validateChallenge(call, key);
  if (key.startsWith(orderPrefix))
    return { facts: [{ type: 'acmeOrderDeleted', id: key.slice(orderPrefix.length) }], reply: {} };
  return await deleteExpiredNonces(call, Number(key.slice(key.lastIndexOf('/') + 1)));
}

/**
 * Deletes one batch of the used nonces that expired in the given hour. The scheduler repeats the job until none remain.
 */
async function deleteExpiredNonces(call: Call, hour: number): Promise<Decision<PkiFact>> {
  const prefix = usedNonceStoragePrefix(hour);
  const keys = await call.state.keys({ prefix, limit: nonceCleanupBatchMax });
  if (keys.length === 0) return { reply: {} };
  const nonces = keys.map((key) => key.slice(prefix.length));
  return { facts: [{ type: 'acmeNoncesDeleted', hour, nonces }], reply: {} };
}
