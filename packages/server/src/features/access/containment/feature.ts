import { Gauge, type Registry } from 'prom-client';
import { ContainmentScanner } from './scanner.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { Feature } from '../../feature.ts';
import { RetirementScanner } from './retirement-scanner.ts';
import { restoreBlocks } from './restore-blocks.ts';
import { clusterMounts } from '@lockstep/storage/mounts';
import {
  containmentPrefix,
  readContainment,
  containmentStates,
  readContainmentCounter,
} from '@lockstep/auth/token/containment/records';
import { containmentRoutes } from './routes.ts';
import { expirySweepIntervalMs } from '../../../limits.ts';
import { findContainmentScope, toFactRecord, getStore, isMissing } from './store.ts';
import { isNewRetirement } from '@lockstep/auth/token/containment/retirements';
import { inventoryFeature } from '../inventory/feature.ts';
import { archiveContainments } from './room.ts';
import { toRetirement } from './retire.ts';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { RecordReader } from '../../../request/record-rules.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';

/** Interval between the leader's searches for containments to archive. */
const archiveIntervalMs = 600_000;

export const containmentFeature: Feature = {
  records: [
    {
      mount: 'token',
      afterRestore: { rule: restoreBlocks },
      afterPromotion: selectBlock,
      afterNamespaceDeletion: buildContainmentPurgeFacts,
    },
  ],
  routes: ({ runtime, use }) => [
    { mount: 'token', engine: containmentRoutes(runtime, use(inventoryFeature).flushMembers), isNamespaced: true },
  ],
  leaderTasks: ({ runtime }) => {
    const containments = new ContainmentScanner(runtime);
    const retirements = new RetirementScanner(runtime);
    const intervalMs = expirySweepIntervalMs;
    return [
      { name: 'the scan of containments', intervalMs, run: ({ signal }) => containments.run(signal) },
      { name: 'the scan of retirements', intervalMs, run: ({ signal }) => retirements.run(signal) },
      { name: 'the archiving of containments', intervalMs: archiveIntervalMs, run: () => archiveContainments(runtime) },
    ];
  },
  gauges: ({ metrics, runtime, canReadState }) => registerContainmentGauge(metrics.registry, runtime, canReadState),
};

function selectBlock(runtime: Pick<RecordReader, 'state'>, lost: FactRecord): Uint8Array | undefined {
  const fact = tokenFacts.decode(lost.fact);
  if (fact.type === 'principalRetired')
    return fact.containment === undefined && isNewRetirement(runtime.state(lost.mount), fact) ? lost.fact : undefined;
  if (fact.type !== 'containmentStarted') return undefined;
  return isMissing(runtime, fact) && findContainmentScope(runtime, fact) !== undefined ? lost.fact : undefined;
}

/** Builds the next facts that replace the namespace's containments with retirements. */
async function buildContainmentPurgeFacts(
  runtime: RecordReader,
  namespace: NamespaceId,
): Promise<readonly FactRecord[]> {
  const mount = clusterMounts.token;
  const [first] = await runtime.state(mount).keys({ prefix: `${containmentPrefix}${namespace}/`, limit: 1 });
  if (first === undefined) return [];
  const key = first.slice(containmentPrefix.length);
  const purge = toFactRecord(runtime, { type: 'containmentPurged', key });
  const purged = readContainment(runtime.state(mount), key);
  if (purged === undefined) return [purge];
  return [purge, toFactRecord(runtime, { ...toRetirement(purged), type: 'principalRetired' })];
}

function registerContainmentGauge(registry: Registry, runtime: StateReader, isReadable: () => boolean): void {
  const gauge: Gauge<'state'> = new Gauge({
    name: 'lockstep_containments',
    help: 'Containments in all namespaces; those in the state ending still have credentials to revoke',
    labelNames: ['state'],
    registers: [registry],
    collect: () => {
      if (!isReadable()) return gauge.reset();
      for (const state of containmentStates) gauge.set({ state }, readContainmentCounter(getStore(runtime), state));
    },
  });
}
