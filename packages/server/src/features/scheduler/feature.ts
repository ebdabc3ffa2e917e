import type { FactRecord } from '../../apply/transaction.ts';
import type { Feature } from '../feature.ts';
import { ScheduledJobWorker } from './scheduled-job-worker.ts';
import { cleanupFeature } from '../cleanup/feature.ts';
import { createFencingWait } from '../regions/promotion/fencing-wait.ts';
import { getJobRunTime, jobRetryStoragePrefix, jobRunTimeStoragePrefix } from '@lockstep/storage/schedule-index';
import { internalMountId } from '@lockstep/storage/mounts';
import { overdueRotationsRoute } from './overdue-rotations.ts';
import { qualifyMountId, type NamespaceId } from '@lockstep/contract/ids';
import { toErrorLogFields } from '../../telemetry/log.ts';
import { toHostFactRecord } from '../cleanup/sweep-mounts.ts';
import type { RecordReader } from '../../request/record-rules.ts';

export const schedulerFeature: Feature<{ readonly jobs: ScheduledJobWorker }> = {
  records: [
    {
      mount: 'internal',
      afterRestore: 'reverted',
      afterPromotion: 'ignored',
      afterNamespaceDeletion: buildJobCancellationFacts,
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

/** Builds the facts that remove the namespace's jobs and their retry records from the cluster's schedule. */
async function buildJobCancellationFacts(
  runtime: RecordReader,
  namespace: NamespaceId,
  limit: number,
): Promise<readonly FactRecord[]> {
  const state = runtime.state(internalMountId);
  const facts: FactRecord[] = [];
  for (const prefix of [jobRunTimeStoragePrefix, jobRetryStoragePrefix]) {
    for (const entry of await state.keys({
      prefix: prefix + qualifyMountId(namespace, ''),
      limit,
    })) {
      const slash = entry.indexOf('/', prefix.length);
      const job = { mount: entry.slice(prefix.length, slash), key: entry.slice(slash + 1) };
      facts.push(toHostFactRecord(runtime, { type: 'jobCompleted', ...job, atMs: getJobRunTime(state, job) ?? 0 }));
    }
  }
  return facts;
}
