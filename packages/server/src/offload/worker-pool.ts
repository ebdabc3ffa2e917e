import { Worker } from 'node:worker_threads';
import { LockstepError } from '@lockstep/contract/errors';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { workerTaskQueueMax, slowWorkerTaskQueueMax, unauthenticatedWorkerTaskQueueMax } from '../limits.ts';
import { RoundRobinQueue } from '@lockstep/net/round-robin-queue';
import { createClientDisconnectedError } from './client-disconnected.ts';
import { IsolatedProcess } from './isolated-process.ts';
import type { OffloadTask, OffloadResult } from './run-offloaded-function.ts';

/**
 * Maximum worker threads in each of the two pools: one for short tasks, and one for all others. Kept low to leave CPU
 * time for consensus.
 */
export const workerThreadsMax = 2;

/** An unauthenticated client's address, and a signal that aborts when it disconnects. */
export interface UnauthenticatedClient {
  readonly address: string;
  readonly signal: AbortSignal;
}

interface Job {
  readonly work: OffloadTask;
  readonly isSlow?: true;
  /** Returns true if the caller is no longer waiting. */
  readonly isAborted: () => boolean;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Runs CPU-intensive tasks in worker threads. Node's built-in thread pool is avoided because the Raft log needs it for
 * fsync.
 *
 * Under load, authenticated and unauthenticated tasks alternate. A full queue rejects tasks with `rate-limited`.
 */
export class WorkerPool {
  readonly #queue = new RoundRobinQueue<Job>();
  readonly #unauthenticated = new RoundRobinQueue<Job>();
  readonly #slow = new RoundRobinQueue<Job>();
  readonly #isolated = new IsolatedProcess();
  /**
   * Pool for short tasks, so that key generation and password hashing cannot delay signatures. Created on first use.
   */
  #short: WorkerPool | undefined;
  #isUnauthenticatedTurn = false;
  readonly #idle: Worker[] = [];
  readonly #busy = new Map<Worker, Job>();

  get waitingCount(): number {
    const elsewhere = this.#isolated.waitingCount + (this.#short?.waitingCount ?? 0);
    return this.#queue.size + this.#unauthenticated.size + this.#slow.size + elsewhere;
  }

  /**
   * Runs a task in a worker thread. Tenants take turns, and a full queue rejects a task of the tenant with the most.
   *
   * @param client - Pass it only for an unauthenticated request.
   */
  run<R>(work: OffloadTask, client?: UnauthenticatedClient, tenant = ''): Promise<R> {
    if (work.isShort === true) {
      this.#short ??= new WorkerPool();
      return this.#short.run({ ...work, isShort: false }, client, tenant);
    }
    return new Promise<R>((resolve, reject) => {
      const settle = resolve as (result: unknown) => void;
      const job = { work, isAborted: () => client?.signal.aborted === true, resolve: settle, reject };
      if (client === undefined) this.#queue.add(tenant, job);
      else this.#unauthenticated.add(getNetworkPrefix({ remoteAddress: client.address }), job);
      if (this.#queue.size > workerTaskQueueMax) this.#queue.evict()?.reject(queueFullError(workerTaskQueueMax));
      if (this.#unauthenticated.size > unauthenticatedWorkerTaskQueueMax)
        this.#unauthenticated.evict()?.reject(queueFullError(unauthenticatedWorkerTaskQueueMax));
      this.#next();
    });
  }

  /**
   * Runs a slow task. Slow tasks share one worker, and clients take turns. If the queue is full, the newest task of the
   * client with the most queued tasks is rejected.
   */
  runSlow<R>(work: OffloadTask, client: string, signal: AbortSignal): Promise<R> {
    if (work.isIsolated === true) return this.#isolated.run(work, client, signal);
    return new Promise<R>((resolve, reject) => {
      const settle = resolve as (result: unknown) => void;
      this.#slow.add(client, { work, isSlow: true, isAborted: () => signal.aborted, resolve: settle, reject });
      if (this.#slow.size > slowWorkerTaskQueueMax) this.#slow.evict()?.reject(queueFullError(slowWorkerTaskQueueMax));
      this.#next();
    });
  }

  #next(): void {
    if (this.#idle.length === 0 && this.#busy.size >= workerThreadsMax) return;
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
      if (!job.isAborted()) return job;
      job.reject(createClientDisconnectedError());
    }
    return undefined;
  }

  #take(): Job | undefined {
    while (this.#queue.size + this.#unauthenticated.size > 0) {
      this.#isUnauthenticatedTurn = !this.#isUnauthenticatedTurn;
      const job = this.#isUnauthenticatedTurn ? this.#unauthenticated.next() : this.#queue.next();
      if (job?.isAborted() === false) return job;
      job?.reject(createClientDisconnectedError());
    }
    return undefined;
  }

  #start(): Worker {
    const worker = new Worker(new URL('./worker-main.ts', import.meta.url));
    worker.on('message', (response: OffloadResult) => {
      const job = this.#busy.get(worker);
      this.#busy.delete(worker);
      this.#idle.push(worker);
      worker.unref();
      if ('error' in response) job?.reject(new Error(response.error));
      else job?.resolve(response.result);
      this.#next();
    });
    worker.on('error', (error) => {
      const job = this.#busy.get(worker);
      this.#busy.delete(worker);
      const index = this.#idle.indexOf(worker);
      if (index >= 0) this.#idle.splice(index, 1);
      job?.reject(error instanceof Error ? error : new Error(String(error)));
      this.#next();
    });
    return worker;
  }

  async close(): Promise<void> {
    this.#isolated.close();
    const workers = [...this.#idle, ...this.#busy.keys()];
    this.#idle.length = 0;
    await Promise.all([this.#short?.close(), ...workers.map((worker) => worker.terminate())]);
  }
}

function queueFullError(limit: number): LockstepError {
  return new LockstepError('rate-limited', `more than ${limit} CPU-intensive tasks are waiting; try again shortly`);
}
