import type { Consensus } from '@lockstep/core/port';
import type { StateDb } from '@lockstep/storage/state-db';
import { registerMemberGauges } from '../features/cluster/member-gauges.ts';
import { registerPluginGauge } from '../features/plugins/plugin-gauge.ts';
import { registerRegionGauges } from '../features/regions/region-gauges.ts';
import { registerOverdueWorkGauges, registerPauseGauge } from '../features/usage/backlog-gauges.ts';
import { registerMountConditionGauge } from '../features/usage/mount-conditions.ts';
import { registerCircuitBreakerGauge, registerMountGauges } from '../features/usage/mount-gauges.ts';
import { registerSecretRotationGauge } from '../features/usage/secret-rotations.ts';
import { registerUsageGauges } from '../features/usage/usage-gauges.ts';
import type { Runtime } from '../request/runtime.ts';
import type { NodeContext } from './node-context.ts';
import { registerTimeGauges } from '../features/time/time-gauges.ts';
import { registerContainmentGauge } from '../features/containment/gauge.ts';

interface GaugeDependencies
  extends Pick<NodeContext, 'config' | 'metrics' | 'sealController' | 'wallMs' | 'readiness'> {
  readonly consensus: Pick<Consensus, 'autopilot' | 'members' | 'measureLag' | 'status'>;
  readonly state: StateDb;
}

/** Registers the gauges that are computed from the replicated state. Only the leader reports usage and overdue work. */
export function registerStateGauges(
  runtime: Runtime,
  { config, metrics, sealController, wallMs, consensus, state, readiness }: GaugeDependencies,
): void {
  const isReporting = (): boolean =>
    consensus.status().raft.role === 'leader' && state.integrity.corruption === undefined;
  registerMountGauges(metrics.registry, { sealController, runtime, wallMs });
  registerMountConditionGauge(metrics.registry, { sealController, runtime, wallMs });
  registerCircuitBreakerGauge(metrics.registry, () => runtime.countOpenCircuitBreakers());
  registerUsageGauges(metrics.registry, { sealController, runtime, wallMs }, isReporting);
  registerSecretRotationGauge(metrics.registry, { sealController, runtime, wallMs }, isReporting);
  const canReadState = (): boolean => !sealController.isSealed && state.integrity.corruption === undefined;
  registerPauseGauge(metrics.registry, runtime, canReadState);
  registerPluginGauge(metrics.registry, () => (canReadState() ? runtime.features.plugins.listStates() : []));
  registerContainmentGauge(metrics.registry, runtime, canReadState);
  const clusterTimeMs = (): number | undefined =>
    readiness.isCaughtUp && canReadState() ? runtime.estimateNowMs(wallMs()) : undefined;
  registerTimeGauges(metrics.registry, clusterTimeMs, wallMs);
  registerMemberGauges(metrics.registry, consensus);
  registerRegionGauges(metrics.registry, consensus, config.raftTimings);
  registerOverdueWorkGauges(metrics.registry, { sealController, runtime, wallMs }, isReporting);
}
