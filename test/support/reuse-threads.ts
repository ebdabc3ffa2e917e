import { EventEmitter } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import threads, { type Worker } from 'node:worker_threads';

/** Entry points that send one reply for each message, and keep nothing that affects their next user. */
const reusableEntryPoints =
  /\/(?:storage\/src\/(?:active-database|state-view|state-builder)|offload\/worker)-main\.ts$/;
/** The calls after which a storage thread has no open database. */
const closingCalls = new Set(['close', 'commit', 'destroy']);
const idleThreadsPerEntryPointMax = 3;

/**
 * Makes this process keep the storage and offload threads that their owners terminate, and give them to later owners.
 * Starting these threads is most of the cost of opening a database or an in-process node. A thread that is busy, or has
 * not closed its database, is terminated as usual.
 */
export function reuseThreads(): void {
  const idleByUrl = new Map<string, Worker[]>();
  threads.Worker = new Proxy(threads.Worker, {
    construct: (target, args, newTarget) => {
      const url = String(args[0]);
      if (args.length > 1 || !reusableEntryPoints.test(url)) return Reflect.construct(target, args, newTarget);
      const idle = idleByUrl.get(url) ?? [];
      idleByUrl.set(url, idle);
      return new PooledThread(idle.pop() ?? Reflect.construct(target, args), idle);
    },
  });
  syncBuiltinESMExports();
}

/**
 * One owner's use of a thread. After `terminate`, its methods do nothing, because the thread may have another owner.
 */
class PooledThread {
  readonly #events = new EventEmitter();
  readonly #idle: Worker[];
  readonly #listeners = new DisposableStack();
  #worker: Worker | undefined;
  #pendingCalls = 0;
  #isLastCallClosing = false;
  #hasFailed = false;

  constructor(worker: Worker, idle: Worker[]) {
    this.#idle = idle;
    this.#worker = worker;
    for (const event of ['message', 'error', 'exit']) {
      const forward = (value: { readonly reply?: { readonly kind: string } }): void => {
        if (event === 'message') this.#pendingCalls--;
        this.#hasFailed = event !== 'message' || value.reply?.kind === 'threw';
        this.#events.emit(event, value);
      };
      worker.on(event, forward);
      this.#listeners.defer(() => void worker.off(event, forward));
    }
    worker.ref();
  }

  on(event: string, listener: (value: unknown) => void): void {
    this.#events.on(event, listener);
  }

  /** Only the calls of a storage thread have a `name`. */
  postMessage(call: { readonly name?: string }): void {
    this.#worker?.postMessage(call, []);
    this.#pendingCalls++;
    this.#isLastCallClosing = call.name === undefined || closingCalls.has(call.name);
  }

  ref(): void {
    this.#worker?.ref();
  }

  unref(): void {
    this.#worker?.unref();
  }

  async terminate(): Promise<void> {
    const worker = this.#worker;
    if (worker === undefined) return;
    this.#worker = undefined;
    const isReusable = this.#pendingCalls === 0 && this.#isLastCallClosing && !this.#hasFailed;
    if (!isReusable || this.#idle.length >= idleThreadsPerEntryPointMax) {
      await worker.terminate();
      return;
    }
    this.#listeners.dispose();
    worker.unref();
    this.#idle.push(worker);
  }
}
