import type { ScheduledJob } from '@lockstep/contract/scheduled-job';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { takeBack } from '../leases/take-back.ts';
import {
  dueCauseLengthMax,
  dueDeadlineMs,
  dueEveryMs,
  dueKeysMax,
  dueOwnRunningMax,
  dueRetryMsMax,
  dueRunningMax,
  dueRunningPerSystemMax,
  dueSharedMax,
} from '../../limits.ts';
import type { Host } from '../../request/host.ts';
import { hostMount } from '@lockstep/storage/mounts';
import { engineWoken, mountedEngine } from '../../request/resolve-mount.ts';
import { settleEffects } from '../../request/run-effects.ts';
import { happenedFacts } from '../../apply/happened-facts.ts';
import { stuckLeaseFacts } from '../events/stuck-lease.ts';
import { FairQueue } from './fair-queue.ts';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { jobDeferredCodec, type HostFact, hostFacts } from '../../apply/facts.generated.ts';
import type { FactRecord, HostExpect } from '../../apply/transaction.ts';
import { type DueKey, deferredKey, dueKeys } from '@lockstep/storage/wakes';

/**
 * Runs scheduled jobs on the leader: lease expiry and engine jobs. Failed jobs are retried indefinitely with
 * exponential backoff.
 */
export class DueWorker {
  readonly #host: Host;
  readonly #isDue: () => boolean;
  readonly #onFault: (error: unknown) => void;
  /** Queue for jobs that may block on external systems. */
  readonly #queue: FairQueue;
  /** Queue for jobs that depend only on this cluster, so that a mass expiry of leases finishes quickly. */
  readonly #ownQueue: FairQueue;
  /** Queue for jobs that contact hosts chosen by unauthenticated clients, which may stall them on purpose. */
  readonly #strangersQueue: FairQueue;
  readonly #closing = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  #look: Promise<void> | undefined;
  /** Scan position in the schedule index. Earlier jobs are queued, or were skipped because their queue was full. */
  #from = '';
  #hadNoRoom = false;
  #doneCount = 0;
  #failedCount = 0;

  constructor(of: {
    readonly host: Host;
    /** Returns true if this node is the leader and is unsealed. */
    readonly isDue: () => boolean;
    readonly onFault: (error: unknown) => void;
  }) {
    this.#host = of.host;
    this.#isDue = of.isDue;
    this.#onFault = of.onFault;
    const onRoom = (): void => {
      if (this.#hadNoRoom) this.#lookIn(0);
    };
    const createQueue = (runningMax: number, sharedMax: number, runningPerGroupMax: number): FairQueue =>
      new FairQueue({ runningMax, sharedMax, runningPerGroupMax, waitingPerGroupMax: dueKeysMax }, onRoom);
    this.#queue = createQueue(dueRunningMax, dueSharedMax, dueRunningPerSystemMax);
    this.#ownQueue = createQueue(dueOwnRunningMax, dueOwnRunningMax, dueOwnRunningMax);
    this.#strangersQueue = createQueue(dueRunningMax, dueOwnRunningMax, dueOwnRunningMax / 2);
    this.#lookIn(dueEveryMs);
  }

  /** Job counts since process start. */
  get counts(): { readonly done: number; readonly failed: number; readonly running: number } {
    return {
      done: this.#doneCount,
      failed: this.#failedCount,
      running: this.#queue.runningCount + this.#ownQueue.runningCount + this.#strangersQueue.runningCount,
    };
  }

  /** Aborts outbound calls and waits for running jobs to finish. */
  async close(): Promise<void> {
    this.#closing.abort();
    clearTimeout(this.#timer);
    await this.#look;
    await Promise.all([this.#queue, this.#ownQueue, this.#strangersQueue].map((queue) => queue.close()));
  }

  #lookIn(ms: number): void {
    if (this.#closing.signal.aborted) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#look = this.#lookNow().finally(() => this.#lookIn(this.#from === '' ? dueEveryMs : 0));
    }, ms);
  }

  /** Queues the next page of due jobs. The scan restarts after it reaches the end. */
  async #lookNow(): Promise<void> {
    const from = this.#from;
    this.#from = '';
    if (!this.#isDue()) return;
    try {
      const now = await this.#host.confirmRead(performance.now() + dueDeadlineMs);
      const keys = await dueKeys(this.#host.state(hostMount), { nowMs: now, from, limit: dueKeysMax });
      if (from === '') this.#hadNoRoom = false;
      for (const due of keys) if (!this.#add(due, now)) this.#hadNoRoom = true;
      if (keys.length === dueKeysMax) this.#from = `${keys.at(-1)?.indexKey}\0`;
    } catch (error) {
      // Errors such as a lost leader or quorum are expected. The next scan finds the same jobs.
      if (!(error instanceof LockstepError)) this.#onFault(error);
    }
  }

  /** Queues a job in the group of its mount and external system. Returns false if that group is full. */
  #add(due: DueKey, now: TimeMs): boolean {
    const host = this.#host;
    const { key } = due;
    const lease =
      due.mount === host.mounts.lease ? readLease(host.state(due.mount), key.slice(leasePrefix.length)) : undefined;
    const mountId = lease?.mount ?? due.mount;
    const mount = engineWoken(host, mountId);
    const job: ScheduledJob = lease === undefined ? { kind: 'due', key } : { kind: 'revoke', payload: lease.payload };
    const system = mount?.engine.externalSystem?.(job, host.state(mount.view.id));
    const work = { name: `${due.mount}/${key}`, group: `${mountId}/${system ?? ''}`, run: () => this.#do(due, now) };
    if (mount?.engine.isSelfContained !== true) return this.#queue.add(work);
    return (system === undefined ? this.#ownQueue : this.#strangersQueue).add(work);
  }

  async #do(due: DueKey, now: TimeMs): Promise<void> {
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(dueDeadlineMs)]);
    const deadline = performance.now() + dueDeadlineMs;
    try {
      await (due.mount === this.#host.mounts.lease
        ? this.#endLease(due, { now, signal, deadline })
        : this.#wake(due, { now, signal, deadline }));
      this.#doneCount++;
    } catch (error) {
      if (this.#closing.signal.aborted) return;
      this.#failedCount++;
      if (!(error instanceof LockstepError)) this.#onFault(error);
      await this.#defer(due, now, error).catch((cause: unknown) => {
        // Without a quorum the backoff cannot be recorded, and the job stays due.
        if (!(cause instanceof LockstepError)) this.#onFault(cause);
      });
    }
  }

  async #endLease(due: DueKey, at: At): Promise<void> {
    const host = this.#host;
    const mount = host.mounts.lease;
    const asRead: HostExpect = { kind: 'unchanged', mount, key: due.key, version: host.state(mount).version(due.key) };
    const lease = readLease(host.state(mount), due.key.slice(leasePrefix.length));
    const isOver = lease !== undefined && (lease.isRevoking || lease.expiresMs <= at.now);
    if (!isOver) return void (await host.recordFacts({ facts: [this.#done(due)], expects: [] }, at.deadline));
    if (!host.mayCallOutside()) return;
    const isOutside = mountedEngine(host.state(host.mounts.system), lease.mount)?.engine.revoke !== undefined;
    const ending = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: [lease.id] });
    const begun = { mount, factVersion: host.factVersion, fact: ending };
    if (isOutside && !lease.isRevoking && !(await this.#recordIf(asRead, [begun], at))) return;
    const facts = [this.#done(due), ...(await takeBack(host, { lease, ...at }))];
    if (isOutside) await host.recordFacts({ facts, expects: [] }, at.deadline);
    else await this.#recordIf(asRead, facts, at);
  }

  /**
   * Records the facts if `expect` holds, and returns false on a conflict. This resolves the race between a lease's
   * expiry and a renewal that is not yet applied: the first in the log wins, before any external system is changed.
   */
  async #recordIf(expect: HostExpect, facts: readonly FactRecord[], { deadline }: At): Promise<boolean> {
    try {
      await this.#host.recordFacts({ facts, expects: [expect] }, deadline);
      return true;
    } catch (error) {
      if (error instanceof LockstepError && error.code === 'contended') return false;
      throw error;
    }
  }

  async #wake(due: DueKey, at: At): Promise<void> {
    const host = this.#host;
    const mount = engineWoken(host, due.mount);
    const { factVersion } = host;
    if (mount?.engine.due === undefined || mount.leftMs !== undefined) {
      await host.recordFacts({ facts: [this.#done(due)], expects: [] }, at.deadline);
      return;
    }
    if (mount.engine.isSelfContained !== true && !host.mayCallOutside()) return;
    const call = host.ownCall(mount.view, at.now, at.signal);
    const decision = await mount.engine.due(call, due.key);
    const id = mount.view.id;
    const facts = (decision.facts ?? []).map((fact): FactRecord => ({ mount: id, factVersion, fact }));
    const expects = (decision.expects ?? []).map((expect): HostExpect => ({ ...expect, mount: id }));
    const told = happenedFacts(mount.view, decision.events, factVersion);
    await host.recordFacts({ facts: [this.#done(due), ...facts, ...told], expects }, at.deadline);
    await settleEffects(host, { call, decision, deadline: at.deadline });
  }

  #done({ mount, key, atMs }: DueKey): FactRecord {
    return this.#fact({ type: 'jobCompleted', mount, key, atMs });
  }

  async #defer({ mount, key }: DueKey, now: TimeMs, error: unknown): Promise<void> {
    const stored = this.#host.state(hostMount).get(deferredKey({ mount, key }));
    const before = stored === undefined ? undefined : jobDeferredCodec.decode(stored);
    const attempts = (before?.attempts ?? 0) + 1;
    const waitMs = Math.min(dueRetryMsMax, 1_000 * 2 ** Math.min(attempts - 1, 20));
    const cause = (error instanceof LockstepError ? error.message : 'internal error: see the log').slice(
      0,
      dueCauseLengthMax,
    );
    const fact: HostFact = {
      type: 'jobDeferred',
      mount,
      key,
      atMs: now + waitMs,
      attempts,
      cause,
      firstMs: before?.firstMs ?? now,
    };
    const isLease = mount === this.#host.mounts.lease;
    const stuck = isLease ? stuckLeaseFacts(this.#host, key.slice(leasePrefix.length), attempts) : [];
    await this.#host.recordFacts(
      { facts: [this.#fact(fact), ...stuck], expects: [] },
      performance.now() + dueDeadlineMs,
    );
  }

  #fact(fact: HostFact): FactRecord {
    return { mount: hostMount, factVersion: this.#host.factVersion, fact: hostFacts.encode(fact) };
  }
}

interface At {
  readonly now: TimeMs;
  readonly signal: AbortSignal;
  readonly deadline: number;
}
