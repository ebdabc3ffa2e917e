import type { Engine, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { findTimerRule } from '@lockstep/contract/scheduled-job';
import { internalMountId } from '@lockstep/storage/mounts';
import { type DueJob, getJobRunTime, type ScheduledJobId } from '@lockstep/storage/schedule-index';
import { buildEventFacts } from '../../../apply/event-facts.ts';
import type { JobDeferred } from '../../../apply/facts.generated.ts';
import { getStandbyCheckKey, parseStandbyCheckKey, type StandbyCondition } from '../../../apply/job-delays.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { jobDeadlineMs } from '../../../limits.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { runEffectSteps } from '../../../request/effect-steps.ts';
import { findEngineForScheduledJob } from '../../../request/routing/resolve-mount.ts';
import { findScope, listRateQuotas } from '../../../request/scope.ts';
import { isCausedByStandby, requireCaReplicated, requireStandby } from '../../../request/standby/await-standby.ts';
import type { Logger } from '../../../telemetry/log.ts';
import { addFailure, buildDoneFact, buildHostFact, readFailures, buildScheduleFact } from './job-facts.ts';
import { type TimerDelay, TimerQuotas } from './timer-quotas.ts';
import { JobRecorder } from './job-recorder.ts';

export interface JobContext {
  readonly now: TimeMs;
  readonly signal: AbortSignal;
  readonly deadline: number;
}

interface TimerRun extends JobContext {
  readonly due: DueJob;
  readonly view: MountView;
  readonly engine: Engine;
  /** Read before the run, because a job's first transaction deletes the record, and its effect can fail afterwards. */
  readonly failures: JobDeferred;
  readonly recorder: JobRecorder;
  /** Size of the facts that the handler returned. */
  bytes: number;
}

/** Runs the timers of engines and the standby checks. It applies the backoff, and the rules of each `TimerClass`. */
export class TimerRunner {
  readonly #runtime: EngineRunner;
  readonly #log: Logger;
  readonly #closing: AbortSignal;
  readonly #quotas = new TimerQuotas();

  constructor(runtime: EngineRunner, log: Logger, closing: AbortSignal) {
    this.#runtime = runtime;
    this.#log = log;
    this.#closing = closing;
  }

  /**
   * Runs a timer, and records when it may run again.
   *
   * @returns The time of the next run, or undefined if there is none or the timer did not run.
   * @throws The timer's error, unless the timer only awaits the standby region.
   */
  async run(due: DueJob, context: JobContext): Promise<number | undefined> {
    const runtime = this.#runtime;
    // The timer was changed after the scan.
    if (this.#getRunTime(due) !== due.atMs) return undefined;
    const mount = findEngineForScheduledJob(runtime, due.mount);
    const handle = mount?.engine.due;
    if (mount === undefined || handle === undefined || mount.leftMs !== undefined)
      return await this.#record(context, [buildDoneFact(runtime, due)]);
    const recorder = new JobRecorder(runtime, due);
    const run = { ...context, ...mount, due, recorder, failures: readFailures(runtime, due, context.now), bytes: 0 };
    const condition = parseStandbyCheckKey(due.key);
    if (condition !== undefined) return await this.#checkStandby(run, condition);
    if (mount.engine.isSelfContained !== true && !runtime.areExternalCallsAllowed()) return undefined;
    const reads = new ReadSet();
    let needsCompletion: boolean;
    try {
      needsCompletion = await this.#callEngine(run, handle, reads);
      await runtime.deferredResponses.write(reads);
    } catch (error) {
      try {
        await runtime.deferredResponses.write(reads, error);
      } finally {
        if (!this.#closing.aborted) await this.#deferFailed(run, error);
      }
      if (isCausedByStandby(error)) return undefined;
      throw error;
    }
    if (needsCompletion) await this.#record(run, [buildDoneFact(runtime, due)]);
    return await this.#delayNextRun(run);
  }

  /** Runs the handler and its effect. Returns true if the job's completion is not recorded yet. */
  async #callEngine(run: TimerRun, handle: NonNullable<Engine['due']>, reads: ReadSet): Promise<boolean> {
    const runtime = this.#runtime;
    const { factVersion, deferredResponses } = runtime;
    const { due, view, deadline } = run;
    const call = runtime.trackReads(reads, () => runtime.createInternalCall(view, run.now, run.signal));
    const decision = await runtime.trackReadsAsync(reads, () => handle(call, due.key));
    const rule = findTimerRule(run.engine.timers, due.key);
    const dueMs = rule?.findDueMs?.(runtime.state(view.id), due.key.slice(rule.prefix.length)) ?? 0;
    const expects = reads.takeForDecision(view.id, decision, true);
    const facts = [
      ...(decision.facts ?? []).map((fact): FactRecord => ({ mount: view.id, factVersion, fact })),
      ...buildEventFacts(view, decision.events, factVersion),
      ...(decision.parentFacts ?? []),
    ];
    run.bytes = facts.reduce((sum, { fact }) => sum + fact.length, 0);
    if (decision.hasKeyFact === true && rule?.class === 'ca-rotation')
      facts.push(...this.#scheduleStandbyCheck(run, 'ca-not-replicated'));
    // Without facts, nothing sets a new timer before the effect. The job must then stay scheduled until the effect
    // succeeds.
    const staysScheduled = facts.length === 0 && decision.effect !== undefined;
    const cause = run.failures.cause || 'the previous attempt was interrupted';
    const first = staysScheduled
      ? buildHostFact(runtime, { type: 'jobDeferred', ...run.failures, atMs: due.atMs, cause })
      : buildDoneFact(runtime, due);
    // A handler that runs early finds nothing to do, and sets no timer.
    const isEarly = facts.length === 0 && !staysScheduled && dueMs > run.now;
    if (isEarly) facts.push(buildScheduleFact(runtime, due, dueMs));
    const { recordFacts, timerUnchanged } = run.recorder;
    const all = staysScheduled || isEarly ? [...expects, timerUnchanged] : expects;
    await recordFacts({ facts: [first, ...facts], expects: all, decidedMs: run.now }, deadline);
    deferredResponses.markCommitted(reads);
    const writer = { recordFacts, deferredResponses, trackReadsAsync: runtime.trackReadsAsync.bind(runtime) };
    await runEffectSteps(writer, { call, reads, decision, deadline });
    return staysScheduled;
  }

  /**
   * Charges a timer that recurs, and returns the time of its next run.
   * The request that set any other timer has been charged.
   */
  async #delayNextRun(run: TimerRun): Promise<number | undefined> {
    const nextMs = this.#getRunTime(run.due);
    if (nextMs === undefined) return undefined;
    const delay = this.#charge(run);
    if (delay === undefined || delay.untilMs <= nextMs) return nextMs;
    const { untilMs, cause } = delay;
    if (run.failures.cause !== cause)
      this.#log.warn('scheduled-job-throttled', { mount: this.#getPath(run), reason: cause });
    // The quota applies to `nextMs`, even if a request has set it.
    await new JobRecorder(this.#runtime, run.due).defer(
      { ...run.failures, atMs: untilMs, attempts: 0, cause },
      run.now,
    );
    return untilMs;
  }

  async #deferFailed(run: TimerRun, error: unknown): Promise<void> {
    const failures = addFailure(run.failures, error, run.now);
    const atMs = Math.max(failures.atMs, this.#charge(run)?.untilMs ?? 0);
    const check = { mount: run.view.id, key: getStandbyCheckKey('awaiting-standby') };
    const needsCheck = isCausedByStandby(error) && this.#getRunTime(check) === undefined;
    const checks = needsCheck ? this.#scheduleStandbyCheck(run, 'awaiting-standby') : [];
    await run.recorder.defer({ ...failures, atMs }, run.now, checks);
  }

  #charge({ due, view, engine, bytes, now }: TimerRun): TimerDelay | undefined {
    const timerClass = findTimerRule(engine.timers, due.key)?.class ?? 'deferrable';
    const scope = findScope(this.#runtime, view.namespace);
    if (timerClass === 'exempt' || scope === undefined) return undefined;
    // The quotas use the log's time, which a rewind does not change.
    const { offsetMs } = this.#runtime.time;
    const delay = this.#quotas.charge(listRateQuotas(this.#runtime, scope), bytes, now + offsetMs);
    return delay !== undefined && timerClass === 'deferrable'
      ? { ...delay, untilMs: delay.untilMs - offsetMs }
      : undefined;
  }

  #scheduleStandbyCheck({ view, now }: TimerRun, condition: StandbyCondition): readonly FactRecord[] {
    return [buildScheduleFact(this.#runtime, { mount: view.id, key: getStandbyCheckKey(condition) }, now)];
  }

  async #checkStandby(run: TimerRun, condition: StandbyCondition): Promise<undefined> {
    const runtime = this.#runtime;
    try {
      await (condition === 'awaiting-standby' ? requireStandby(runtime, run.now) : requireCaReplicated(runtime));
    } catch (error) {
      if (!(error instanceof LockstepError) || this.#closing.aborted) throw error;
      const fields = { mount: this.#getPath(run), reason: error.message };
      if (condition === 'awaiting-standby') this.#log.warn('rotation-awaiting-standby', fields);
      else this.#log.warn('ca-not-replicated', fields);
      await run.recorder.defer(addFailure(run.failures, error, run.now), run.now);
      return undefined;
    }
    return await this.#record(run, [buildDoneFact(runtime, run.due)]);
  }

  #getRunTime(job: ScheduledJobId): number | undefined {
    return getJobRunTime(this.#runtime.state(internalMountId), job);
  }

  #getPath({ view }: TimerRun): string {
    return (findScope(this.#runtime, view.namespace)?.path ?? '') + view.path;
  }

  /** Uses a new deadline, because the job may have failed at its own. */
  async #record({ now }: JobContext, facts: readonly FactRecord[]): Promise<undefined> {
    await this.#runtime.recordFacts({ facts, expects: [], decidedMs: now }, performance.now() + jobDeadlineMs);
  }
}
