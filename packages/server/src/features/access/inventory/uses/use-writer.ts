import { setImmediate } from 'node:timers/promises';
import { shiftFieldsBack, shiftTimeBack } from '@lockstep/contract/cluster-time';
import { LockstepError } from '@lockstep/contract/errors';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { Consensus } from '@lockstep/core/port';
import { createGap, type GapReason, readCoverage } from '../../../../apply/inventory/coverage.ts';
import { toUsesFactRecord } from '../../../../apply/inventory/engine.ts';
import type { Coverage, MemberProgress } from '../../../../apply/inventory/facts.generated.ts';
import { useBatchUnitsMax, useFlushTimeoutMs, useLimits } from '../../../../apply/inventory/limits.ts';
import type { LogWriter } from '../../../../request/runtime-interfaces.ts';
import type { UnsavedGap, UseQueue } from '../../../../request/inventory/use-queue.ts';
import type { UseObserver } from '../../../../request/inventory/use-recorder.ts';
import { coalesce } from './coalesce.ts';
import { describeHistory } from './evidence.ts';
import { getRewoundToMs, getUsesState } from './read-uses.ts';
import { storeUseBatch } from './store-batch.ts';

/** Maximum hosts in one transaction. Apply rewrites the whole record of each, which can have `hostUnits`. */
const useBatchHostsMax = 20;
/** Interval at which a node stores its uses, unless a batch is full earlier. */
const useFlushIntervalMs = 10_000;
/** Time after which a flush starts no further batch, so that a report does not wait for another tenant's backlog. */
const useFlushDurationMsMax = 1_500;
/**
 * Interval at which a node without new uses reports its progress.
 * The gap after a kill starts at most this much earlier.
 */
const useProgressIntervalMs = 10 * 60_000;

export interface UseWriterOptions {
  readonly runtime: LogWriter & UseObserver;
  readonly consensus: Pick<Consensus, 'status'>;
  readonly canReadState: () => boolean;
  /** True if the node's previous run may have ended with uses in memory. */
  readonly wasInterrupted: boolean;
  readonly onFault: (error: unknown) => void;
}

/**
 * Moves a node's uses from its queue to the log. It reports a time as flushed only when each use that the node served
 * before that time is stored, or lies in a stored gap. A batch that fails returns to the queue.
 */
export class UseWriter {
  readonly #options: UseWriterOptions;
  readonly #queue: UseQueue;
  readonly #flush = coalesce(() => this.#runFlush());
  #collect: () => Promise<void> = () => Promise.resolve();
  /**
   * A loss of uses that is not yet recorded as a gap. It began at `#collectedMs`, or else at the node's stored
   * progress.
   */
  #loss: { readonly reason: GapReason } | undefined;
  /** The log time up to which the uses of all workers have reached the queue. */
  #collectedMs: number | undefined;
  #lastFlushAtMs = performance.now();
  #hasFailed = false;
  #hasBatchInFlight = false;
  #isClosed = false;
  #written = 0;

  constructor(options: UseWriterOptions) {
    this.#options = options;
    this.#queue = options.runtime.uses.queue;
    this.#loss = options.wasInterrupted ? { reason: 'unclean-stop' } : undefined;
  }

  /** Number of uses that this node has written to the log. */
  get written(): number {
    return this.#written;
  }

  /**
   * @param collect - Moves the uses of all workers to the queue. It must call `noteLostWorker` instead of rejecting.
   */
  watchWorkers(collect: () => Promise<void>): void {
    this.#collect = coalesce(collect);
  }

  noteLostWorker(): void {
    this.#loss = { reason: this.#loss?.reason ?? 'worker-lost' };
  }

  /** Collects the workers' uses, and flushes if that is due. Call it every `useCollectIntervalMs`. It never rejects. */
  async tick(): Promise<void> {
    const { runtime, canReadState } = this.#options;
    try {
      await this.#collect();
      if (!canReadState()) runtime.uses.clear();
      else if (this.#isFlushDue()) await this.#flush();
    } catch (error) {
      this.#noteFailure(error);
    }
  }

  /**
   * Stores the uses that the node served before the call.
   *
   * @returns The periods whose uses still wait, or undefined if the flush failed or took longer than `timeoutMs`.
   */
  async flush(timeoutMs: number): Promise<readonly UnsavedGap[] | undefined> {
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      return await untilAborted(this.#flush(), signal);
    } catch (error) {
      if (!signal.aborted) this.#noteFailure(error);
      return undefined;
    }
  }

  /** Flushes for the last time, after the workers have stopped. Returns false if a use or a gap remains unsaved. */
  async close(timeoutMs: number): Promise<boolean> {
    if (!this.#isEmpty()) await this.flush(timeoutMs);
    this.#isClosed = true;
    return this.#isEmpty();
  }

  #isEmpty(): boolean {
    return (
      !this.#hasBatchInFlight && this.#loss === undefined && this.#queue.units + this.#queue.listGaps().length === 0
    );
  }

  #noteFailure(error: unknown): void {
    this.#hasFailed = true;
    // A lost quorum, a full disk and a sealed node are expected. The next flush tries again.
    if (!(error instanceof LockstepError || this.#isClosed)) this.#options.onFault(error);
  }

  #isFlushDue(): boolean {
    if (performance.now() - this.#lastFlushAtMs >= useFlushIntervalMs) return true;
    if (this.#hasFailed) return false;
    return this.#loss !== undefined || this.#queue.units >= useBatchUnitsMax || this.#isCoverageOutdated();
  }

  async #runFlush(): Promise<readonly UnsavedGap[]> {
    this.#lastFlushAtMs = performance.now();
    const startMs = await this.#confirmLogTime();
    await this.#collect();
    if (this.#loss !== undefined) await this.#addLossGap(this.#loss);
    this.#collectedMs = startMs;
    this.#hasFailed = false;
    const written = this.#written;
    const backlog = await this.#storeQueuedUses(startMs);
    const flushedMs = backlog.reduce((oldestMs, { gap }) => Math.min(oldestMs, gap.fromMs), startMs);
    await this.#reportCoverage(flushedMs, this.#written > written);
    return backlog.map((gap) => this.#toClusterTime(gap));
  }

  async #confirmLogTime(): Promise<number> {
    const { runtime, canReadState } = this.#options;
    if (this.#isClosed || !canReadState()) throw new LockstepError('unavailable', 'the node cannot read its state');
    return (await runtime.confirmRead(performance.now() + useFlushTimeoutMs)) + runtime.time.offsetMs;
  }

  async #addLossGap(loss: { readonly reason: GapReason }): Promise<void> {
    const toMs = await this.#confirmLogTime();
    const storedMs = this.#readProgress()?.flushedMs ?? this.#readCoverage()?.startMs ?? 0;
    const fromMs = this.#collectedMs ?? storedMs + this.#options.runtime.time.offsetMs;
    this.#queue.addGap({ tenant: '', gap: createGap(loss.reason, fromMs, toMs) });
    // Another worker may have been lost after `toMs`.
    if (this.#loss === loss) this.#loss = undefined;
  }

  /**
   * Stores batches until all uses from before `startMs` are stored or the time limit is reached.
   * Returns the remaining backlog.
   */
  async #storeQueuedUses(startMs: number): Promise<readonly UnsavedGap[]> {
    const queue = this.#queue;
    const endAtMs = performance.now() + useFlushDurationMsMax;
    queue.markBacklog();
    while (queue.hasBacklog && !this.#hasFailed && !this.#isClosed && performance.now() < endAtMs) {
      const batch = queue.take(useBatchUnitsMax, useBatchHostsMax);
      this.#hasBatchInFlight = true;
      try {
        const { written, refused } = await storeUseBatch(this.#options.runtime, batch, useLimits);
        this.#written += written;
        for (const item of refused) queue.drop(item, 'share-full');
      } catch (error) {
        for (const item of batch) queue.add(item);
        queue.markBacklog();
        this.#noteFailure(error);
      }
      this.#hasBatchInFlight = false;
      await setImmediate();
    }
    return queue.listBacklog(startMs);
  }

  async #reportCoverage(flushedLogMs: number, hasWritten: boolean): Promise<void> {
    const { runtime } = this.#options;
    const flushedMs = shiftTimeBack(flushedLogMs, runtime.time.offsetMs);
    const unsaved = this.#queue.listGaps();
    const isRecent = flushedMs - (this.#readProgress()?.flushedMs ?? 0) < useProgressIntervalMs;
    if (isRecent && !hasWritten && unsaved.length === 0 && !this.#isCoverageOutdated()) return;
    const fact = toUsesFactRecord(runtime.factVersion, {
      type: 'coverageReported',
      ...describeHistory(runtime),
      progress: { ...this.#identify(), flushedMs },
      members: this.#listMembersIfLeader(),
      gaps: unsaved.map((gap) => this.#toClusterTime(gap)),
    });
    await runtime.recordFacts(
      { facts: [fact], expects: [], decidedMs: flushedMs },
      performance.now() + useFlushTimeoutMs,
    );
    this.#queue.removeGaps(unsaved);
  }

  /** Reports whether the state lacks the start of the record, the last rollback or a change of members. */
  #isCoverageOutdated(): boolean {
    const coverage = this.#readCoverage();
    if (coverage?.rollbackId !== describeHistory(this.#options.runtime).rollbackId) return true;
    const listed = new Set(this.#listMembersIfLeader().map(({ node }) => node));
    const { members } = coverage;
    return listed.size > 0 && (members.length !== listed.size || members.some(({ node }) => !listed.has(node)));
  }

  #listMembersIfLeader(): readonly MemberProgress[] {
    const { raft, members } = this.#options.consensus.status();
    return raft.role === 'leader' ? members.map(({ node, name }) => ({ node, name, flushedMs: 0 })) : [];
  }

  #identify(): Omit<MemberProgress, 'flushedMs'> {
    const { id, members } = this.#options.consensus.status();
    return { node: id, name: members.find(({ node }) => node === id)?.name ?? '' };
  }

  #readCoverage(): Coverage | undefined {
    const { runtime } = this.#options;
    return readCoverage(getUsesState(runtime), getRewoundToMs(runtime));
  }

  #readProgress(): MemberProgress | undefined {
    const { node } = this.#identify();
    return this.#readCoverage()?.members.find((member) => member.node === node);
  }

  #toClusterTime({ tenant, gap }: UnsavedGap): UnsavedGap {
    const shifted = shiftFieldsBack(gap, ['fromMs', 'toMs'], this.#options.runtime.time.offsetMs);
    return { tenant, gap: { ...shifted, node: this.#identify().name } };
  }
}
