import { setTimeout } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { type Lease, type LeaseFact, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { leaseKey } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { TransactionExpectation } from '../../apply/transaction.ts';
import { requestDeadlineMs } from '../../limits.ts';
import type { LogWriter } from '../runtime-interfaces.ts';

/** Delay between attempts to revoke a lease whose credential never reached the client. */
const leaseRevocationRetryDelayMs = 250;

/**
 * Ends a lease whose credential was never delivered, so that the leader revokes it immediately. If this cannot be
 * recorded, the lease still expires normally.
 */
export async function revokeUndeliveredLease(runtime: LogWriter, lease: Lease): Promise<void> {
  const deadline = performance.now() + requestDeadlineMs;
  for (;;) {
    try {
      return await recordAbandoned(runtime, lease, deadline);
    } catch (error) {
      // Retry until the deadline. If the process was paused, this node may not know the current leader yet.
      if (!(error instanceof LockstepError) || performance.now() > deadline) throw error;
      await setTimeout(leaseRevocationRetryDelayMs, undefined, { ref: false });
    }
  }
}

async function recordAbandoned(runtime: LogWriter, lease: Lease, deadline: number): Promise<void> {
  const record = async (fact: LeaseFact, expects: readonly TransactionExpectation[]): Promise<void> => {
    const facts = [
      { mount: getSiblingMounts(lease.mount).lease, factVersion: runtime.factVersion, fact: leaseFacts.encode(fact) },
    ];
    await runtime.recordFacts({ facts, expects }, deadline);
  };
  await record({ type: 'leaseRevocationsStarted', ids: [lease.id] }, []);
  if (readLease(runtime.state(getSiblingMounts(lease.mount).lease), lease.id) !== undefined) return;
  // The lease is already gone. Its revocation may have run before the credential was created, so the credential may
  // still exist. Recreate the lease to trigger another revocation.
  const expiresMs = await runtime.confirmRead(deadline);
  await record({ type: 'leaseCreated', ...lease, expiresMs, isRevoking: true }, [
    { kind: 'absent', mount: getSiblingMounts(lease.mount).lease, key: leaseKey(lease.id) },
  ]);
}
