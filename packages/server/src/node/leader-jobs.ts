import { LockstepError } from '@lockstep/contract/errors';
import { UseSweeper } from '../features/inventory/uses/use-sweeper.ts';
import { ExpiryBackpressure } from '../features/cleanup/backpressure.ts';
import { newSweepCursor, sweepExpiredRecords } from '../features/cleanup/sweep.ts';
import { ExpirySweeper } from '../features/cleanup/sweeper.ts';
import { createFencingWait } from '../features/regions/promotion/fencing-wait.ts';
import { ScheduledJobWorker } from '../features/scheduler/scheduled-job-worker.ts';
import { toErrorLogFields } from '../telemetry/log.ts';
import type { NodeContext } from './node-context.ts';
import { maintainClusterTime } from '../features/time/maintain-time.ts';
import { RetirementScanner } from '../features/containment/retirement-scanner.ts';
import { ContainmentScanner } from '../features/containment/scanner.ts';

/** Starts the leader's background work: removing expired records, and running scheduled jobs and plugins. */
export function startLeaderJobs(
  options: Pick<NodeContext, 'sealController' | 'consensus' | 'log' | 'runtime' | 'flushMembers'> & {
    readonly opened: AsyncDisposableStack;
  },
): {
  readonly sweeper: ExpirySweeper;
  readonly due: ScheduledJobWorker;
} {
  const { runtime, log, opened } = options;
  const { jobFailures } = runtime;
  jobFailures.logTo(log);
  const cursor = newSweepCursor();
  const isDue = (): boolean => !options.sealController.isSealed && options.consensus.status().raft.role === 'leader';
  const backpressure = new ExpiryBackpressure(runtime, log.named('storage'));
  const onRemoved = backpressure.removals.recordRemoval;
  const updates = setInterval(() => {
    backpressure.updateLimits().catch((error: unknown) => log.error('sweep-failed', toErrorLogFields(error)));
    try {
      runtime.features.plugins.reconcile();
    } catch (error) {
      if (!(error instanceof LockstepError)) log.error('plugin-fault', toErrorLogFields(error));
    }
  }, 1_000);
  opened.defer(() => runtime.features.plugins.close());
  opened.defer(() => clearInterval(updates));
  const uses = new UseSweeper(runtime);
  const sweeper = new ExpirySweeper({
    shouldRun: isDue,
    sweep: async (deadline) => {
      const timers =
        (await jobFailures.attempt('the time checkpoint', () => maintainClusterTime(runtime, log, deadline))) ?? 0;
      const swept = await sweepExpiredRecords(runtime, deadline, cursor, onRemoved);
      if (swept.keys > 0) log.named('storage').debug('expired-records-deleted', { keys: swept.keys });
      await uses.sweep(runtime.estimateNowMs(0), deadline);
      return timers === 0 ? swept : { keys: swept.keys + timers, isMore: true };
    },
    onStall: (error) => log.warn('sweep-failed', toErrorLogFields(error)),
    onFault: (error) => log.error('sweep-failed', toErrorLogFields(error)),
  });
  opened.defer(() => sweeper.close());
  const isFencingRuledOut = createFencingWait(options.consensus, () => performance.now());
  const due = new ScheduledJobWorker({
    runtime,
    log,
    onRemoved,
    shouldRun: () => isDue() && isFencingRuledOut(),
    onFault: (error) => log.error('scheduled-job-failed', toErrorLogFields(error)),
  });
  opened.defer(() => due.close());
  startContainmentScans(options, isDue);
  return { sweeper, due };
}

/** A scan can take minutes, so it does not share the timer of the other sweeps. */
function startContainmentScans(
  { runtime, log, opened, flushMembers }: Parameters<typeof startLeaderJobs>[0],
  shouldRun: () => boolean,
): void {
  const stopping = new AbortController();
  const scanner = new ContainmentScanner({ runtime, flushMembers, signal: stopping.signal });
  const retirements = new RetirementScanner(runtime, stopping.signal);
  // Each has its own timer, so that a containment never waits for a scan of retirements.
  const timers = [() => scanner.run(), () => retirements.run().then(() => false)].map(
    (run) =>
      new ExpirySweeper({
        shouldRun,
        sweep: async () => ({ keys: 1, isMore: await run() }),
        onStall: (error) => log.warn('containment-scan-failed', toErrorLogFields(error)),
        onFault: (error) => log.error('sweep-failed', toErrorLogFields(error)),
      }),
  );
  opened.defer(async () => {
    stopping.abort();
    await Promise.all(timers.map((timer) => timer.close()));
  });
}
