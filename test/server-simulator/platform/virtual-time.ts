// The virtual event loop. Each event belongs to the process that queued it, and a crash drops that process's events.
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import { createHash } from 'node:crypto';
import timers from 'node:timers/promises';
import { EventScheduler } from '../../simulator/event-scheduler.ts';
import type { SeededRandom } from '../../simulator/random.ts';
import { createRandom } from './random.ts';

/** One run of a node, from its start to its crash. */
export interface VirtualProcess {
  isDead: boolean;
  /** The mean durations of an fsync and of a call to a worker thread. */
  readonly machine: { readonly syncMs: number; readonly offloadMs: number };
}

const startWallMs = Date.UTC(2027, 0, 4);
/** A run that needs more virtual time has hung. Skipped time does not count. */
const runMsMax = 3_600_000;
/** A turn takes some time. Otherwise a loop of immediates would stop the clock. */
const turnMs = 0.01;
const eventsPerRealTurn = 32;
const setRealImmediate = setImmediate;

export const currentProcess = new AsyncLocalStorage<VirtualProcess | undefined>();
/** Chooses how a step's requests are sent, so that this does not depend on how many delays the nodes have drawn. */
export const stepRandom = new AsyncLocalStorage<SeededRandom>();

/** Runs a function outside every node's process. */
export const runAsClient = AsyncLocalStorage.snapshot();

const createLoop = (seed: number) => ({
  scheduler: new EventScheduler(),
  /** Draws delays, and other choices that belong to no step. */
  nodeRandom: createRandom('delays', seed),
  /** Receives each response and database write, so that two runs can be compared. */
  trace: createHash('sha256'),
  isPaused: false,
});

/** The state of the current run. It is global, because the functions that it replaces are. */
export const loop = {
  ...createLoop(0),
  get random(): SeededRandom {
    return stepRandom.getStore() ?? this.nodeRandom;
  },
};

/**
 * Runs `main` on a new virtual clock. Each event gets a real immediate, so all microtasks finish between two events.
 */
export async function runOnVirtualTime<T>(seed: number, main: () => Promise<T>): Promise<T> {
  Object.assign(loop, createLoop(seed));
  const hang = Promise.withResolvers<never>();
  let isDone = false;
  const step = (): void => {
    if (isDone) return;
    setRealImmediate(step);
    if (!loop.isPaused && !loop.scheduler.step(runMsMax)) hang.reject(new Error('the run does not end'));
  };
  for (let count = 0; count < eventsPerRealTurn; count++) setRealImmediate(step);
  try {
    return await Promise.race([main(), hang.promise]);
  } finally {
    isDone = true;
  }
}

/** Calls `run` after exactly `ms`, unless the current process has died. */
export const schedule = (ms: number, run: () => void): VirtualTimer => new VirtualTimer(run, ms, false);

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => schedule(ms, resolve));

/** Waits for an exponentially distributed time. */
export const delay = (meanMs: number): Promise<void> => sleep(loop.random.exponential(meanMs));

/** Stops the virtual clock while real asynchronous work runs, such as an import. */
export async function runOutsideTime<T>(work: () => Promise<T>): Promise<T> {
  await sleep(0);
  loop.isPaused = true;
  try {
    return await work();
  } finally {
    loop.isPaused = false;
  }
}

class VirtualTimer {
  /** Keeps the values of each `AsyncLocalStorage`, as a real timer does. Read sets and work budgets depend on that. */
  readonly #context = new AsyncResource('VirtualTimer');
  readonly #process = currentProcess.getStore();
  readonly #fire: () => void;
  readonly #ms: number;
  cancel: () => void;

  constructor(run: () => void, ms: number, repeats: boolean) {
    this.#ms = ms;
    this.#fire = () => {
      if (this.#process?.isDead === true) return;
      if (repeats) this.refresh();
      this.#context.runInAsyncScope(run);
    };
    this.cancel = loop.scheduler.after(ms, this.#fire);
  }

  refresh(): this {
    this.cancel();
    this.cancel = loop.scheduler.after(this.#ms, this.#fire);
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

type Callback = (...args: unknown[]) => void;

/** Replaces the timers and clocks of this thread. */
export function installVirtualTime(): void {
  const now = (): number => startWallMs + Math.floor(loop.scheduler.nowMs);
  const clear = (timer: Partial<VirtualTimer> | undefined): void => timer?.cancel?.();
  Date.now = now;
  performance.now = () => loop.scheduler.nowMs;
  Object.assign(globalThis, {
    Date: new Proxy(Date, { construct: (real, args) => Reflect.construct(real, args.length > 0 ? args : [now()]) }),
    setTimeout: (run: Callback, ms: number, ...args: unknown[]) => schedule(clampMs(ms), () => run(...args)),
    setInterval: (run: Callback, ms: number) => new VirtualTimer(run, clampMs(ms), true),
    setImmediate: (run: Callback, ...args: unknown[]) => schedule(turnMs, () => run(...args)),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  });
  Object.assign(timers, { setImmediate: () => sleep(turnMs), setTimeout: sleepUnlessAborted });
  AbortSignal.timeout = (ms) => {
    const controller = new AbortController();
    schedule(clampMs(ms), () => controller.abort(new DOMException('The operation timed out', 'TimeoutError')));
    return controller.signal;
  };
}

const clampMs = (ms: number): number => (ms >= 1 && ms < 2 ** 31 ? ms : 1);

function sleepUnlessAborted<T>(ms: number, value: T, { signal }: { signal?: AbortSignal } = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new DOMException('The operation was aborted', 'AbortError'));
    if (signal?.aborted === true) return abort();
    signal?.addEventListener('abort', abort);
    schedule(clampMs(ms), () => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
  });
}
