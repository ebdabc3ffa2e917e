import type { Client } from '../client.ts';
import { RequestError } from '../request-error.ts';
import { isTransientFailure } from './responses.ts';

export type LeaseRenewal =
  /** The lease is valid for another full TTL. Renew it again after `pickRenewalDelayMs`. */
  | { readonly kind: 'full'; readonly grantedSeconds: number }
  /** The lease is near its maximum TTL, so no later renewal can postpone its expiry. */
  | { readonly kind: 'capped'; readonly grantedSeconds: number }
  /** The lease has ended, is not renewable, or the token may not renew it. */
  | { readonly kind: 'refused'; readonly error: RequestError };

/**
 * Renews a lease once, and reports whether further renewals can keep it valid.
 *
 * @param ttlSeconds - The TTL that the lease was issued with.
 * @throws {RequestError} If a retry may succeed.
 */
export async function renewLease(
  client: Pick<Client, 'request'>,
  leaseId: string,
  ttlSeconds: number,
): Promise<LeaseRenewal> {
  const outcome = await client.request('write', 'sys/leases/renew', { lease_id: leaseId });
  if (outcome.kind === 'applied') {
    const grantedSeconds = outcome.lease?.durationSeconds ?? 0;
    return { kind: grantedSeconds >= ttlSeconds ? 'full' : 'capped', grantedSeconds };
  }
  const error = new RequestError(outcome);
  if (isTransientFailure(outcome)) throw error;
  return { kind: 'refused', error };
}
