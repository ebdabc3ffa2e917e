import { Gauge, type Registry } from 'prom-client';
import { type ClockStepAcceptor, acceptRoute, defineClockStepAcceptor } from './accept-route.ts';
import { type ClockSurveyor, defineClockSurvey } from './survey-clocks.ts';
import type { Feature } from '../../feature.ts';
import { expirySweepIntervalMs, expirySweepTimeoutMs } from '../../../limits.ts';
import { maintainClusterTime } from './maintain-time.ts';
import { rewindRoute } from './rewind-route.ts';

export const timeFeature: Feature<Readonly<{ acceptClockStep: ClockStepAcceptor; surveyClocks: ClockSurveyor }>> = {
  records: [{ mount: 'internal', afterRestore: 'reverted', afterPromotion: 'ignored', afterNamespaceDeletion: 'kept' }],
  create: (node) => ({
    acceptClockStep: defineClockStepAcceptor(node),
    surveyClocks: defineClockSurvey(node, node.runtime),
  }),
  nodeRoutes: [acceptRoute, rewindRoute],
  leaderTasks: ({ runtime, log }) => {
    const run = async (): Promise<boolean> =>
      (await maintainClusterTime(runtime, log, performance.now() + expirySweepTimeoutMs)) > 0;
    return [{ name: 'the time checkpoint', intervalMs: expirySweepIntervalMs, run }];
  },
  gauges: ({ metrics, runtime, wallMs, isCaughtUp, canReadState }) => {
    const readMs = (): number | undefined =>
      isCaughtUp() && canReadState() ? runtime.estimateNowMs(wallMs()) : undefined;
    registerTimeGauges(metrics.registry, readMs, wallMs);
  },
};

/** Registers the gauges of the cluster time. A node omits them while `clusterTimeMs` returns undefined. */
function registerTimeGauges(registry: Registry, clusterTimeMs: () => number | undefined, wallMs: () => number): void {
  const rows = [
    ['lockstep_cluster_time_seconds', 'Cluster time, since the Unix epoch', (): number => 0],
    ['lockstep_cluster_time_lead_seconds', "Cluster time minus this node's wall clock", wallMs],
  ] as const;
  for (const [name, help, originMs] of rows) {
    const collect = (): void => {
      const timeMs = clusterTimeMs();
      if (timeMs === undefined) gauge.remove();
      else gauge.set(Math.round(timeMs - originMs()) / 1000);
    };
    const gauge: Gauge = new Gauge({ name, help, registers: [registry], collect });
  }
}
