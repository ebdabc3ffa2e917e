import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { FactApplyContext } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { type Lease, leaseCodec, type LeaseFact, type LeaseRenewed } from './facts.generated.ts';
import { leaseCountKey, tokenLeasesPrefix, leaseKey, totalLeaseCountKey } from './keys.ts';
import { readLease } from './read-leases.ts';

/**
 * Applies a lease change to the state. If it creates a lease, returns the lease ID, which lets a retry of the request
 * revoke that lease.
 */
export function applyLeaseFact(state: WritableState, fact: LeaseFact, at: FactApplyContext): JsonObject | undefined {
  switch (fact.type) {
    case 'leaseCreated':
      return createLease(state, fact);
    case 'leaseRenewed':
      return renew(state, fact);
    case 'leaseRevocationsStarted':
      for (const id of fact.ids) startRevocation(state, id, at);
      return undefined;
    case 'leasesDeleted':
      for (const id of fact.ids) deleteLease(state, id);
      return undefined;
    default:
      return fact satisfies never;
  }
}

function createLease(state: WritableState, record: Lease): JsonObject {
  store(state, record);
  state.put(tokenLeasesPrefix(record.tokenId) + record.id, emptyValue);
  state.wake(leaseKey(record.id), record.expiresMs);
  adjustCounts(state, record.mount, 1);
  return { leaseId: record.id };
}

function renew(state: WritableState, renewed: LeaseRenewed): undefined {
  const existing = readLease(state, renewed.id);
  if (existing === undefined || existing.isRevoking) return;
  const { expiresMs, renewedMs, payload } = renewed;
  store(state, { ...existing, expiresMs, renewedMs, payload });
  state.wake(leaseKey(existing.id), expiresMs);
}

function startRevocation(state: WritableState, id: string, at: FactApplyContext): void {
  const existing = readLease(state, id);
  if (existing === undefined || existing.isRevoking) return;
  store(state, { ...existing, isRevoking: true });
  state.wake(leaseKey(id), at.timeMs);
}

function deleteLease(state: WritableState, id: string): void {
  const existing = readLease(state, id);
  if (existing === undefined) return;
  state.delete(leaseKey(id));
  state.delete(tokenLeasesPrefix(existing.tokenId) + id);
  state.wake(leaseKey(id), undefined);
  adjustCounts(state, existing.mount, -1);
}

function adjustCounts(state: WritableState, mount: string, delta: number): void {
  for (const key of [leaseCountKey(mount), totalLeaseCountKey]) {
    const updated = Math.max(0, readCounter(state.get(key)) + delta);
    if (updated === 0) state.delete(key);
    else state.put(key, encodeCounter(updated));
  }
}

function store(state: WritableState, record: Lease): void {
  state.put(leaseKey(record.id), leaseCodec.encode(record));
}
