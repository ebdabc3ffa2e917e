import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { clusterMounts } from '@lockstep/storage/mounts';
import { buildEventFacts } from '../../apply/event-facts.ts';
import type { FactRecord } from '../../apply/transaction.ts';
import type { EngineRunner } from '../../request/runtime-interfaces.ts';
import type { Credential } from '../inventory/credentials.ts';

/** Builds the facts that revoke credentials. A lease is only marked; the scheduler revokes it, fairly across tenants. */
export async function buildRevocations(
  runtime: EngineRunner,
  { now, signal }: Pick<Call, 'now' | 'signal'>,
  batch: readonly Credential[],
): Promise<readonly FactRecord[]> {
  const { factVersion } = runtime;
  const facts: FactRecord[] = [];
  for (const one of batch) {
    if (one.kind === 'token') {
      const fact = tokenFacts.encode({ type: 'tokenRevoked', id: one.token.id, orphansChildren: false });
      facts.push({ mount: clusterMounts.token, factVersion, fact });
    } else if (one.kind === 'lease') {
      const fact = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: [one.lease.id] });
      facts.push({ mount: one.scope.mounts.lease, factVersion, fact });
    }
  }
  for (const [{ view, store }, group] of Map.groupBy(
    batch.filter((one) => 'stored' in one),
    ({ mount }) => mount,
  )) {
    const decision = await store.revoke(
      runtime.createInternalCall(view, now, signal),
      group.map(({ stored }) => stored.key),
    );
    facts.push(...(decision.facts ?? []).map((fact) => ({ mount: view.id, factVersion, fact })));
    facts.push(...buildEventFacts(view, decision.events, factVersion));
  }
  return facts;
}
