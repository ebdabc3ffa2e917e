import type { ScheduledJob } from '@lockstep/contract/scheduled-job';
import { findTenant } from './find-tenant.ts';
import { LockstepError } from '@lockstep/contract/errors';
import { type TimeMs, MountId } from '@lockstep/contract/ids';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { revokeCredential } from '../leases/revoke-credential.ts';
import { jobDeadlineMs, externalJobsPerTenantMax, jobsPerExternalSystemMax } from '../../../limits.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { internalMountId, getSiblingMounts } from '@lockstep/storage/mounts';
import { findEngineForScheduledJob, findMountedEngine } from '../../../request/routing/resolve-mount.ts';
import { areRequestedCallsAllowed, mayEndLease } from '../../../apply/external-calls.ts';
import { buildStuckLeaseEventFacts } from '../events/stuck-lease.ts';
import { getLeaseIssuanceGroup } from '../../../apply/issuance-limits.ts';
import type { RemovalListener } from '../cleanup/backpressure.ts';
import { FairQueue, type FairQueueLimits } from '../../../offload/fair-queue.ts';
import { addFailure, buildDoneFact, buildScheduleFact, readFailures } from './job-facts.ts';
import { type JobContext, TimerRunner } from './timer-runner.ts';
import { LeaseExpiryBatcher } from './lease-batcher.ts';
import { type Lease, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import type { FactRecord, TransactionExpectation } from '../../../apply/transaction.ts';
import { type DueJob, getJobRunTime, listDueJobs } from '@lockstep/storage/schedule-index';
import { isClusterFailure } from '../../../telemetry/job-failures.ts';
import type { Logger } from '../../../telemetry/log.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { findScope } from '../../../request/scope.ts';
import { JobRecorder } from './job-recorder.ts';
import type { LeaderTask, Round } from '../../../background/leader-tasks.ts';

/** Maximum concurrent scheduled jobs that call external systems. */
const concurrentExternalJobsMax = 1_024;
/**
 * Number of running external jobs above which a new job starts only if its external system has none running. This stops
 * an unresponsive system from starving the others.
 */
const sharedExternalJobSlots = 64;
/**
 * Maximum concurrent scheduled jobs that call no external system. Concurrent jobs can share one log entry and fsync.
 */
const concurrentInternalJobsMax = 512;
/** Maximum number of scheduled jobs read from storage in one scan. */
const scheduledJobsPerScanMax = 1_024;
/** Interval between the leader's scans for scheduled jobs that are ready to run. */
export const jobScanIntervalMs = 1_000;
/** Minimum interval between warnings about failed revocations. One outage can fail thousands of them. */
const revocationFailureLogIntervalMs = 60_000;

interface LeaseJob {
  /** Undefined if the lease is still valid or gone. */
  readonly lease: Lease | undefined;
  readonly leaseUnchanged: TransactionExpectation;
  /** The facts that complete the job. If it has run early, they schedule it again. */
  readonly completion: readonly FactRecord[];
}

interface LeaseRun extends JobContext {
  readonly recorder: JobRecorder;
}

/**
 * Runs scheduled jobs on the leader: lease expiry and engine jobs. Failed jobs are retried indefinitely with
 * exponential backoff.
 */
export class ScheduledJobWorker implements LeaderTask {
  readonly name = 'the scan of scheduled jobs';
  readonly intervalMs: number = jobScanIntervalMs;
  readonly #runtime: EngineRunner & Pick<Runtime, 'jobFailures'>;
  readonly #shouldRun: () => boolean;
  readonly #onFault: (error: unknown) => void;
  readonly #onRemoved: RemovalListener;
  readonly #log: Logger;
  /** Queue for jobs that may block on external systems. */
  readonly #externalQueue: FairQueue;
  /** Queue for engine jobs that depend only on this cluster. */
  readonly #internalQueue: FairQueue;
  /** Queue for jobs that contact hosts chosen by unauthenticated clients, which may stall them on purpose. */
  readonly #untrustedQueue: FairQueue;
  /** Queue for leases that involve no external system. They are revoked in batches, one transaction per batch. */
  readonly #leaseBatcher = new LeaseExpiryBatcher();
  readonly #closing = new AbortController();
  readonly #timers: TimerRunner;
  #wake: (() => void) | undefined;
  /** Scan position in the schedule index. Earlier jobs are queued, or were skipped because their queue was full. */
  #cursor = '';
  /** Cluster time of the latest scan. A job that waits in a queue keeps the time of its own scan. */
  #lastScanMs = 0;
  #wasQueueFull = false;
  #doneCount = 0;
  #failedCount = 0;
  #nextRevocationWarningMs = 0;

  constructor(options: {
    readonly runtime: EngineRunner & Pick<Runtime, 'jobFailures'>;
    /** Returns false while the leader must not start jobs. */
    readonly shouldRun: () => boolean;
    readonly onFault: (error: unknown) => void;
    readonly onRemoved: RemovalListener;
    readonly log: Logger;
  }) {
    this.#runtime = options.runtime;
    this.#shouldRun = options.shouldRun;
    this.#onFault = options.onFault;
    this.#onRemoved = options.onRemoved;
    this.#log = options.log;
    this.#timers = new TimerRunner(options.runtime, options.log, this.#closing.signal);
    const onDrained = (): void => {
      if (this.#wasQueueFull) this.#wake?.();
    };
    const createQueue = (limits: Omit<FairQueueLimits, 'waitingPerGroupMax'>): FairQueue =>
      new FairQueue({ ...limits, waitingPerGroupMax: scheduledJobsPerScanMax }, onDrained);
    const external = { runningMax: concurrentExternalJobsMax, runningPerTenantMax: externalJobsPerTenantMax };
    const internalMax = concurrentInternalJobsMax;
    this.#externalQueue = createQueue({
      ...external,
      sharedMax: sharedExternalJobSlots,
      runningPerGroupMax: jobsPerExternalSystemMax,
    });
    this.#internalQueue = createQueue({
      runningMax: internalMax,
      sharedMax: internalMax,
      runningPerGroupMax: internalMax,
    });
    this.#untrustedQueue = createQueue({ ...external, sharedMax: internalMax, runningPerGroupMax: internalMax / 2 });
  }

  /** Job counts since process start. */
  get counts(): { readonly done: number; readonly failed: number } {
    return { done: this.#doneCount, failed: this.#failedCount };
  }

  /** Aborts outbound calls and waits for running jobs to finish. */
  async close(): Promise<void> {
    this.#closing.abort();
    const queues = [this.#externalQueue, this.#internalQueue, this.#untrustedQueue, this.#leaseBatcher];
    await Promise.all(queues.map((queue) => queue.close()));
  }

  /** Queues the next page of jobs whose scheduled time has passed. The scan restarts after it reaches the end. */
  readonly run = async (round: Round): Promise<boolean> => {
    this.#wake = round.wake;
    const from = this.#cursor;
    this.#cursor = '';
    if (!this.#shouldRun()) return false;
    const now = await this.#runtime.confirmRead(performance.now() + jobDeadlineMs);
    this.#lastScanMs = now;
    const keys = await listDueJobs(this.#runtime.state(internalMountId), {
      nowMs: now,
      from,
      limit: scheduledJobsPerScanMax,
    });
    if (!round.isCurrent()) return false;
    if (from === '') this.#wasQueueFull = false;
    const leasesByMount = new Map<string, DueJob[]>();
    for (const due of keys) {
      try {
        if (!this.#enqueue(due, now, leasesByMount)) this.#wasQueueFull = true;
      } catch (error) {
        if (isClusterFailure(error)) throw error;
        this.#runtime.jobFailures.add(`the scheduling of a job of the mount with the ID ${due.mount}`, error);
      }
    }
    for (const [mount, leases] of leasesByMount)
      this.#leaseBatcher.add({ group: mount, tenant: findTenant(this.#runtime, mount) }, leases, (batch) =>
        this.#runtime.bindWrites(() => this.#runLeaseBatch(batch, now, round)),
      );
    if (keys.length === scheduledJobsPerScanMax) this.#cursor = `${keys.at(-1)?.indexKey}\0`;
    return this.#cursor !== '';
  };

  /**
   * Queues a job, grouping jobs by mount and external system. Returns false if the job's group is full. A lease that
   * can be revoked in a batch is added to `leasesByMount` instead.
   */
  #enqueue(due: DueJob, now: TimeMs, leasesByMount: Map<string, DueJob[]>): boolean {
    const runtime = this.#runtime;
    const { key } = due;
    const isLease = isLeaseMount(due.mount);
    if (isLease && this.#leaseBatcher.has(key)) return true;
    const lease = isLease ? readLease(runtime.state(due.mount), key.slice(leasePrefix.length)) : undefined;
    // The lease ended while the index was being read. Deleting a lease also cancels its job.
    if (isLease && lease === undefined && getJobRunTime(runtime.state(internalMountId), due) === undefined) return true;
    // A paused lease must not take the place of another in its queue.
    if (lease !== undefined && !mayEndLease(runtime, lease)) return true;
    const mountId = lease?.mount ?? due.mount;
    const mount = findEngineForScheduledJob(runtime, mountId);
    const job: ScheduledJob = lease === undefined ? { kind: 'due', key } : { kind: 'revoke', payload: lease.payload };
    const system = mount?.engine.externalSystem?.(job, runtime.state(mount.view.id));
    const work = {
      name: `${due.mount}/${key}`,
      group: `${mountId}/${system ?? ''}`,
      tenant: findTenant(runtime, due.mount),
      // A job outlives the round that queues it.
      run: () => runtime.bindWrites(() => this.#runJob(due, now)),
    };
    if (mount?.engine.isSelfContained !== true) return this.#externalQueue.add(work);
    if (system !== undefined) return this.#untrustedQueue.add(work);
    if (lease === undefined) return this.#internalQueue.add(work);
    const leases = leasesByMount.get(mountId) ?? [];
    leases.push(due);
    leasesByMount.set(mountId, leases);
    return true;
  }

  /**
   * Ends leases in one transaction. If that fails, ends each one separately, so that one lease cannot block the rest.
   */
  async #runLeaseBatch(batch: readonly DueJob[], now: TimeMs, round: Round): Promise<void> {
    // The next scan, on any leader, finds the leases of a dropped batch.
    if (!round.isCurrent()) return;
    try {
      if (!areRequestedCallsAllowed(this.#runtime)) return;
      await this.#endLeases(batch, this.#createJobContext(now));
      this.#doneCount += batch.length;
    } catch {
      // Retry each lease as a separate job, which reports the error if it recurs.
      if (!this.#closing.signal.aborted) await Promise.all(batch.map((due) => this.#runJob(due, now)));
    }
  }

  /** Ends leases of a self-contained engine. Throws `contended` if one of them is renewed or revoked concurrently. */
  async #endLeases(batch: readonly DueJob[], context: JobContext): Promise<void> {
    const facts: FactRecord[] = [];
    const expects: TransactionExpectation[] = [];
    const reports: (() => void)[] = [];
    for (const due of batch) {
      const { lease, leaseUnchanged, completion } = this.#readEndedLease(due, context.now);
      facts.push(...completion);
      expects.push(leaseUnchanged);
      if (lease === undefined) continue;
      reports.push(this.#prepareRemovalReport(lease, due));
      facts.push(...(await revokeCredential(this.#runtime, { lease, ...context })).facts);
    }
    await this.#runtime.recordFacts({ facts, expects }, context.deadline);
    for (const report of reports) report();
  }

  /** Returns the function to call once the lease is removed. */
  #prepareRemovalReport(lease: Lease, { atMs }: DueJob): () => void {
    const mount = findEngineForScheduledJob(this.#runtime, lease.mount);
    if (mount === undefined) return () => undefined;
    const { id } = mount.view;
    const group = getLeaseIssuanceGroup({ id, engine: mount.engine, state: this.#runtime.state(id) }, lease.payload);
    return () => this.#onRemoved(group, 1, this.#lastScanMs - atMs);
  }

  #readEndedLease(due: DueJob, now: TimeMs): LeaseJob {
    const { mount, key } = due;
    const state = this.#runtime.state(mount);
    const lease = readLease(state, key.slice(leasePrefix.length));
    const isValid = lease !== undefined && !lease.isRevoking && lease.expiresMs > now;
    return {
      lease: isValid ? undefined : lease,
      leaseUnchanged: { kind: 'unchanged', mount, key, version: state.version(key) },
      completion: [
        buildDoneFact(this.#runtime, due),
        ...(isValid ? [buildScheduleFact(this.#runtime, due, lease.expiresMs)] : []),
      ],
    };
  }

  #createJobContext(now: TimeMs): JobContext {
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(jobDeadlineMs)]);
    return { now, signal, deadline: performance.now() + jobDeadlineMs };
  }

  async #runJob(due: DueJob, now: TimeMs): Promise<void> {
    const context = { ...this.#createJobContext(now), recorder: new JobRecorder(this.#runtime, due) };
    try {
      await (isLeaseMount(due.mount) ? this.#endLease(due, context) : this.#runTimer(due, context));
      this.#doneCount++;
      this.#log.trace('scheduled-job-done', { mount: due.mount });
    } catch (error) {
      if (this.#closing.signal.aborted) return;
      this.#failedCount++;
      if (error instanceof LockstepError)
        this.#log.debug('scheduled-job-deferred', { mount: due.mount, error: error.message });
      else this.#onFault(error);
      if (!isLeaseMount(due.mount)) return;
      await this.#deferRevocation(due, context, error).catch((cause: unknown) => {
        // Ignore expected errors such as a lost quorum. The retry delay is then not stored, so the next scan runs the
        // job again.
        if (!(cause instanceof LockstepError)) this.#onFault(cause);
      });
    }
  }

  async #endLease(due: DueJob, context: LeaseRun): Promise<void> {
    const runtime = this.#runtime;
    const { mount } = due;
    const { lease, leaseUnchanged, completion } = this.#readEndedLease(due, context.now);
    if (lease === undefined) {
      await this.#recordIf(leaseUnchanged, completion, context);
      return;
    }
    if (!mayEndLease(runtime, lease)) return;
    const isExternal =
      findMountedEngine(runtime.state(getSiblingMounts(mount).system), lease.mount)?.engine.revoke !== undefined;
    const ending = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: [lease.id] });
    const endingFact = { mount, factVersion: runtime.factVersion, fact: ending };
    if (isExternal && !lease.isRevoking && !(await this.#recordIf(leaseUnchanged, [endingFact], context))) return;
    const reportRemoval = this.#prepareRemovalReport(lease, due);
    const facts = [...completion, ...(await revokeCredential(runtime, { lease, ...context })).facts];
    if (isExternal) await runtime.recordFacts({ facts, expects: [] }, context.deadline);
    else if (!(await this.#recordIf(leaseUnchanged, facts, context))) return;
    reportRemoval();
  }

  /**
   * Records the facts if the precondition `expect` holds, and returns false otherwise. Used to detect a concurrent
   * lease renewal before the credential is revoked in the external system.
   */
  async #recordIf(
    expect: TransactionExpectation,
    facts: readonly FactRecord[],
    { deadline, recorder }: LeaseRun,
  ): Promise<boolean> {
    try {
      await recorder.recordFacts({ facts, expects: [expect] }, deadline);
      return true;
    } catch (error) {
      if (error instanceof LockstepError && error.code === 'contended') return false;
      throw error;
    }
  }

  async #runTimer(due: DueJob, context: JobContext): Promise<void> {
    const runtime = this.#runtime;
    const id = `${due.mount}/${due.key}`;
    const nextMs = await this.#timers.run(due, context).catch((error: unknown) => {
      // Engines report the failures of external systems. `outcome-unknown` includes a fact that cannot be applied.
      if (error instanceof LockstepError && !['too-large', 'internal', 'outcome-unknown'].includes(error.code))
        throw error;
      const path = this.#getMountPath(due.mount);
      if (!this.#closing.signal.aborted) runtime.jobFailures.add(`a scheduled job of ${path}`, error, id);
      throw error;
    });
    runtime.jobFailures.clear(id);
    // Run the next step of a long job, such as a PKI tidy, without waiting for the periodic scan.
    if (nextMs !== undefined && nextMs < context.now + jobScanIntervalMs) this.#wake?.();
  }

  async #deferRevocation(due: DueJob, { now, recorder }: LeaseRun, error: unknown): Promise<void> {
    const runtime = this.#runtime;
    const failures = addFailure(readFailures(runtime, due, now), error, now);
    const id = due.key.slice(leasePrefix.length);
    await recorder.defer(failures, now, buildStuckLeaseEventFacts(runtime, due.mount, id, failures.attempts));
    if (!(error instanceof LockstepError) || performance.now() < this.#nextRevocationWarningMs) return;
    const lease = readLease(runtime.state(due.mount), id);
    // The leases of a removed mount are deliberately revoked several times.
    if (lease === undefined || findEngineForScheduledJob(runtime, lease.mount)?.leftMs !== undefined) return;
    this.#nextRevocationWarningMs = performance.now() + revocationFailureLogIntervalMs;
    // Omit the message, which can quote an external system.
    const fields = { mount: this.#getMountPath(lease.mount), attempts: failures.attempts, code: error.code };
    this.#log.warn('lease-revocation-failed', fields);
  }

  #getMountPath(id: string): string {
    const view = findEngineForScheduledJob(this.#runtime, id)?.view;
    return view === undefined ? id : (findScope(this.#runtime, view.namespace)?.path ?? '') + view.path;
  }
}

function isLeaseMount(mount: MountId): boolean {
  return mount === getSiblingMounts(mount).lease;
}
