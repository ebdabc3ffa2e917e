import { type ClockStepAcceptor, acceptRoute, defineClockStepAcceptor } from './accept-route.ts';
import { type ClockSurveyor, defineClockSurvey } from './survey-clocks.ts';
import type { Feature } from '../feature.ts';
import { expirySweepIntervalMs, expirySweepTimeoutMs } from '../../limits.ts';
import { maintainClusterTime } from './maintain-time.ts';
import { registerTimeGauges } from './time-gauges.ts';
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
