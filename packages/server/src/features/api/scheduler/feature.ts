import type { Feature } from '../../feature.ts';
import { ScheduledJobWorker } from './scheduled-job-worker.ts';
import { cleanupFeature } from '../cleanup/feature.ts';
import { createFencingWait } from '../../cluster/regions/promotion/fencing-wait.ts';
import { overdueRotationsRoute } from './overdue-rotations.ts';
import { qualifyMountId } from '@lockstep/contract/ids';
import { toErrorLogFields } from '../../../telemetry/log.ts';
import { buildJobCancellationFacts } from '../cleanup/sweep-mounts.ts';

export const schedulerFeature: Feature<{ readonly jobs: ScheduledJobWorker }> = {
  records: [
    {
      mount: 'internal',
      afterRestore: 'reverted',
      afterPromotion: 'ignored',
      afterNamespaceDeletion: (runtime, namespace, limit) =>
        buildJobCancellationFacts(runtime, qualifyMountId(namespace, ''), limit),
    },
  ],
  create: ({ runtime, log, consensus, use }) => ({
    jobs: new ScheduledJobWorker({
      runtime,
      log,
      onRemoved: use(cleanupFeature).backpressure.removals.recordRemoval,
      shouldRun: createFencingWait(consensus, () => performance.now()),
      onFault: (error) => log.error('scheduled-job-failed', toErrorLogFields(error)),
    }),
  }),
  nodeRoutes: [overdueRotationsRoute],
  leaderTasks: ({ jobs }) => [jobs],
  gauges: ({ metrics, jobs }) =>
    metrics.registerCounters([
      [
        'lockstep_scheduled_jobs_completed_total',
        'Completed scheduled jobs, such as lease revocations and rotations',
        () => jobs.counts.done,
      ],
      ['lockstep_scheduled_jobs_failed_total', 'Failed attempts at scheduled jobs', () => jobs.counts.failed],
    ]),
};
