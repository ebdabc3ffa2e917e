import { Worker } from 'node:worker_threads';
import { LockstepError } from '@lockstep/contract/errors';
import { networkOf } from '@lockstep/net/bounded-connections';
import { offloadQueueMax, offloadWorkersMax, slowOffloadQueueMax, strangersOffloadQueueMax } from '../limits.ts';
import { FairQueue } from './fair-queue.ts';
import { callerGone, type Stranger } from './strangers-turns.ts';
import { IsolatedProcess } from './isolated-process.ts';

export interface Work {
  readonly module: URL;
  readonly exportName: string;
  readonly argument: unknown;
  readonly isIsolated?: boolean;
}

interface Job {
  readonly work: Work;
  readonly isSlow?: true;
  /** Returns true if the caller is no longer waiting. */
  readonly isForNobody: () => boolean;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

export type OffloadAnswer = { readonly result: unknown } | { readonly error: string };

/**
 * Runs CPU-intensive tasks in worker threads, so that they block neither the event loop nor the log's fsync, which
 * shares Node's thread pool with asynchronous crypto. A full queue rejects with `rate-limited`. Under contention,
 * unauthenticated tasks such as password checks get every second slot, shared round-robin between client networks.
 */
export class Offload {
  readonly #queue: Job[] = [];
  readonly #ofStrangers = new FairQueue<Job>();
  readonly #slow = new FairQueue<Job>();
  readonly #isolated = new IsolatedProcess();
  #isTurnOfStrangers = false;
  readonly #idle: Worker[] = [];
  readonly #busy = new Map<Worker, Job>();

  get waitingCount(): number {
    return this.#queue.length + this.#ofStrangers.size + this.#slow.size + this.#isolated.waitingCount;
  }

  /** Runs a task in a worker thread. Pass `client` only for an unauthenticated request. */
  run<R>(work: Work, stranger?: Stranger): Promise<R> {
    if (stranger === undefined && this.#queue.length >= offloadQueueMax)
      return Promise.reject(tooMany(offloadQueueMax));
    return new Promise<R>((resolve, reject) => {
      const settle = resolve as (result: unknown) => void;
      const job = { work, isForNobody: () => stranger?.signal.aborted === true, resolve: settle, reject };
      if (stranger === undefined) this.#queue.push(job);
      else this.#ofStrangers.add(networkOf({ remoteAddress: stranger.address }), job);
      if (this.#ofStrangers.size > strangersOffloadQueueMax)
        this.#ofStrangers.giveWay()?.reject(tooMany(strangersOffloadQueueMax));
      this.#next();
    });
  }

  /**
   * Runs a slow task. Such tasks share one worker in round-robin order, and a full queue rejects the client with the
   * most tasks.
   */
  runSlow<R>(work: Work, client: string, signal: AbortSignal): Promise<R> {
    if (work.isIsolated === true) return this.#isolated.run(work, client, signal);
    return new Promise<R>((resolve, reject) => {
      const settle = resolve as (result: unknown) => void;
      this.#slow.add(client, { work, isSlow: true, isForNobody: () => signal.aborted, resolve: settle, reject });
      if (this.#slow.size > slowOffloadQueueMax) this.#slow.giveWay()?.reject(tooMany(slowOffloadQueueMax));
      this.#next();
    });
  }

  #next(): void {
    if (this.#idle.length === 0 && this.#busy.size >= offloadWorkersMax) return;
    const job = this.#takeSlow() ?? this.#take();
    if (job === undefined) return;
    const worker = this.#idle.pop() ?? this.#start();
    this.#busy.set(worker, job);
    worker.ref();
    const { module, exportName, argument } = job.work;
    worker.postMessage({ module: module.href, exportName, argument });
  }

  #takeSlow(): Job | undefined {
    if (this.#slow.size === 0 || [...this.#busy.values()].some(({ isSlow }) => isSlow === true)) return undefined;
    for (let job = this.#slow.next(); job !== undefined; job = this.#slow.next()) {
      if (!job.isForNobody()) return job;
      job.reject(callerGone());
    }
    return undefined;
  }

  #take(): Job | undefined {
    while (this.#queue.length + this.#ofStrangers.size > 0) {
      this.#isTurnOfStrangers = !this.#isTurnOfStrangers;
      const job = this.#isTurnOfStrangers ? this.#ofStrangers.next() : this.#queue.shift();
      if (job?.isForNobody() === false) return job;
      job?.reject(callerGone());
    }
    return undefined;
  }

  #start(): Worker {
    const worker = new Worker(new URL('./offload-worker.ts', import.meta.url));
    worker.on('message', (answer: OffloadAnswer) => {
      const job = this.#busy.get(worker);
      this.#busy.delete(worker);
      this.#idle.push(worker);
      worker.unref();
      if ('error' in answer) job?.reject(new Error(answer.error));
      else job?.resolve(answer.result);
      this.#next();
    });
    worker.on('error', (error) => {
      const job = this.#busy.get(worker);
      this.#busy.delete(worker);
      const at = this.#idle.indexOf(worker);
      if (at >= 0) this.#idle.splice(at, 1);
      job?.reject(error instanceof Error ? error : new Error(String(error)));
      this.#next();
    });
    return worker;
  }

  async close(): Promise<void> {
    this.#isolated.close();
    const workers = [...this.#idle, ...this.#busy.keys()];
    this.#idle.length = 0;
    await Promise.all(workers.map((worker) => worker.terminate()));
  }
}

function tooMany(most: number): LockstepError {
  return new LockstepError('rate-limited', `more than ${most} CPU-intensive tasks are waiting; try again shortly`);
}
