import { ContainmentScanner } from './scanner.ts';
import type { FactRecord } from '../../apply/transaction.ts';
import type { Feature } from '../feature.ts';
import { RetirementScanner } from './retirement-scanner.ts';
import { carryContainments, isMissing } from './carryover.ts';
import { clusterMounts } from '@lockstep/storage/mounts';
import { containmentPrefix, itemsPrefix } from '@lockstep/auth/token/containment/records';
import { containmentRoutes } from './routes.ts';
import { expirySweepIntervalMs } from '../../limits.ts';
import { findContainmentScope, toFactRecord } from './store.ts';
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import { inventoryFeature } from '../inventory/feature.ts';
import { registerContainmentGauge } from './gauge.ts';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { RecordReader } from '../../request/record-rules.ts';

export const containmentFeature: Feature = {
  records: [
    {
      mount: 'token',
      afterRestore: ({ runtime }) => carryContainments(runtime),
      afterPromotion: selectContainment,
      afterNamespaceDeletion: buildContainmentPurgeFacts,
    },
    { mount: 'token', afterRestore: 'reverted', afterPromotion: selectRetirement, afterNamespaceDeletion: 'kept' },
  ],
  routes: ({ runtime, use }) => [
    { mount: 'token', engine: containmentRoutes(runtime, use(inventoryFeature).flushMembers), isNamespaced: true },
  ],
  leaderTasks: ({ runtime, consensus, use }) => {
    const { flushMembers } = use(inventoryFeature);
    const containments = new ContainmentScanner({ runtime, consensus, flushMembers });
    const retirements = new RetirementScanner(runtime);
    const intervalMs = expirySweepIntervalMs;
    return [
      { name: 'the scan of containments', intervalMs, run: ({ signal }) => containments.run(signal) },
      { name: 'the scan of retirements', intervalMs, run: ({ signal }) => retirements.run(signal) },
    ];
  },
  gauges: ({ metrics, runtime, canReadState }) => registerContainmentGauge(metrics.registry, runtime, canReadState),
};

function selectContainment(runtime: Pick<RecordReader, 'state'>, lost: FactRecord): Uint8Array | undefined {
  const fact = tokenFacts.decode(lost.fact);
  if (fact.type !== 'containmentStarted') return undefined;
  return isMissing(runtime, fact) && findContainmentScope(runtime, fact) !== undefined ? lost.fact : undefined;
}

function selectRetirement(runtime: Pick<RecordReader, 'state'>, lost: FactRecord): Uint8Array | undefined {
  const fact = tokenFacts.decode(lost.fact);
  if (fact.type !== 'principalRetired') return undefined;
  return findRetirement(runtime.state(lost.mount), fact.principal) ? undefined : lost.fact;
}

/** Builds the next fact that removes the namespace's containments from the token store. */
async function buildContainmentPurgeFacts(
  runtime: RecordReader,
  namespace: NamespaceId,
  limit: number,
): Promise<readonly FactRecord[]> {
  const mount = clusterMounts.token;
  const [first] = await runtime.state(mount).keys({ prefix: `${containmentPrefix}${namespace}/`, limit: 1 });
  if (first === undefined) return [];
  const key = first.slice(containmentPrefix.length);
  const items = await runtime.state(mount).keys({ prefix: itemsPrefix(key), limit });
  const itemIds = items.map((item) => item.slice(itemsPrefix(key).length));
  return [toFactRecord(runtime, { type: 'containmentPurged', key, itemIds })];
}
