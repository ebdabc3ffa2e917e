import { counterValue, readCounter } from '@lockstep/contract/counter';
import type { AppliedAt } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { type Lease, leaseCodec, type LeaseFact } from './facts.generated.ts';
import { countKey, heldPrefix, leaseKey, totalKey } from './keys.ts';

/** Applies a lease fact. For a new lease it returns the id, so that an idempotent retry can revoke that lease. */
export function apply(state: WritableState, fact: LeaseFact, at: AppliedAt): JsonObject | undefined {
  switch (fact.type) {
    case 'leaseCreated':
      return make(state, fact);
    case 'leaseRenewed':
      return renew(state, fact);
    case 'leaseRevocationsStarted':
      for (const id of fact.ids) beginEnd(state, id, at);
      return undefined;
    case 'leasesDeleted':
      for (const id of fact.ids) end(state, id);
      return undefined;
    default:
      return fact satisfies never;
  }
}

function make(state: WritableState, made: Lease): JsonObject {
  store(state, made);
  state.put(heldPrefix(made.tokenId) + made.id, emptyValue);
  state.wake(leaseKey(made.id), made.expiresMs);
  count(state, made.mount, 1);
  return { leaseId: made.id };
}

function renew(state: WritableState, renewed: Pick<Lease, 'id' | 'expiresMs' | 'renewedMs' | 'payload'>): undefined {
  const known = read(state, renewed.id);
  if (known === undefined || known.isRevoking) return;
  const { expiresMs, renewedMs, payload } = renewed;
  store(state, { ...known, expiresMs, renewedMs, payload });
  state.wake(leaseKey(known.id), expiresMs);
}

function beginEnd(state: WritableState, id: string, at: AppliedAt): void {
  const known = read(state, id);
  if (known === undefined || known.isRevoking) return;
  store(state, { ...known, isRevoking: true });
  state.wake(leaseKey(id), at.timeMs);
}

function end(state: WritableState, id: string): void {
  const known = read(state, id);
  if (known === undefined) return;
  state.delete(leaseKey(id));
  state.delete(heldPrefix(known.tokenId) + id);
  state.wake(leaseKey(id), undefined);
  count(state, known.mount, -1);
}

function count(state: WritableState, mount: string, by: number): void {
  for (const key of [countKey(mount), totalKey]) {
    const now = Math.max(0, readCounter(state.get(key)) + by);
    if (now === 0) state.delete(key);
    else state.put(key, counterValue(now));
  }
}

function read(state: WritableState, id: string): Lease | undefined {
  const stored = state.get(leaseKey(id));
  return stored === undefined ? undefined : leaseCodec.decode(stored);
}

function store(state: WritableState, made: Lease): void {
  state.put(leaseKey(made.id), leaseCodec.encode(made));
}
