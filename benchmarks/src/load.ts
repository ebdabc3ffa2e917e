import { setTimeout as pause } from 'node:timers/promises';
import { Histogram } from '@lockstep/test/support/histogram';

/** Outcome of a request as seen by the client. */
export type LoadOutcome = 'applied' | 'refused' | 'unknown';

export interface LoadResult {
  /** Latencies of successful requests. Also includes the waiting times of scheduled requests that were never sent. */
  readonly latencies: Histogram;
  readonly counts: { readonly [outcome in LoadOutcome]: number };
  /** Number of requests in a fixed-rate run that were scheduled but never sent, because no worker was free. */
  readonly unsent: number;
  readonly elapsedMs: number;
  /** The longest time between two acknowledged requests, from the start of the load to its end. */
  readonly longestGapMs: number;
  readonly slices: readonly LoadIntervalResult[];
  /** The load generator's own state. */
  readonly generator: {
    /** The fraction of the time in which its event loop was busy. */
    readonly utilization: number;
    /** The p99 of the time by which an idle worker sent its request too late. NaN if no worker was ever idle. */
    readonly delayMs: number;
  };
}

/** Results for one interval of the run. */
export interface LoadIntervalResult {
  readonly fromMs: number;
  readonly latencies: Histogram;
  readonly failed: number;
}

export interface LoadOptions {
  /** Maximum number of requests in flight. */
  readonly workers: number;
  readonly ms: number;
  /** Sends one request; must not reject. `worker` counts from 0. */
  readonly send: (worker: number) => Promise<LoadOutcome>;
  /**
   * Request rate for an open loop, independent of response times. If omitted, the loop is closed: each worker sends its
   * next request when the previous one completes.
   */
  readonly perSecond?: number | undefined;
  /** Stops the load, which then rejects without waiting for the requests in flight. */
  readonly signal?: AbortSignal | undefined;
}

const slicesMax = 120;
const sliceMsMin = 100;

/** Sends requests for `options.ms` milliseconds and returns their outcomes and latencies. */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const { ms, perSecond, workers, send, signal } = options;
  const started = performance.now();
  const tally = new Tally(started, ms);
  const delays = new Histogram();
  const loopBefore = performance.eventLoopUtilization();
  let begun = 0;
  const work = async (worker: number): Promise<void> => {
    while (performance.now() - started < ms) {
      signal?.throwIfAborted();
      let due = performance.now();
      if (perSecond !== undefined) {
        const dueMs = (begun * 1000) / perSecond;
        if (dueMs >= ms) return;
        begun += 1;
        due = started + dueMs;
        const early = due - performance.now();
        if (early > 0) {
          await pause(Math.ceil(early), undefined, { signal });
          delays.add(performance.now() - due);
        }
      }
      const outcome = await send(worker);
      // Measure from the scheduled time, so that latency includes waiting for a free worker.
      tally.add(outcome, performance.now() - due);
    }
  };
  await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));
  const due = perSecond === undefined ? begun : Math.ceil((ms * perSecond) / 1000);
  for (let request = begun; request < due; request++) tally.recordUnsent(ms - (request * 1000) / (perSecond ?? 1));
  const { utilization } = performance.eventLoopUtilization(loopBefore);
  // The last request of an open loop can end before the period does.
  const elapsedMs = Math.max(ms, performance.now() - started);
  return { ...tally.end(), elapsedMs, generator: { utilization, delayMs: delays.quantile(0.99) } };
}

class Tally {
  readonly #started: number;
  readonly #sliceMs: number;
  readonly #latencies = new Histogram();
  readonly #counts = { applied: 0, refused: 0, unknown: 0 };
  readonly #slices: { readonly fromMs: number; readonly latencies: Histogram; failed: number }[] = [];
  #unsent = 0;
  #lastApplied: number;
  #longestGapMs = 0;

  constructor(started: number, ms: number) {
    this.#started = started;
    this.#lastApplied = started;
    this.#sliceMs = Math.max(sliceMsMin, ms / slicesMax);
  }

  add(outcome: LoadOutcome, latencyMs: number): void {
    const now = performance.now();
    this.#counts[outcome] += 1;
    const slice = this.#sliceAt(now - this.#started);
    if (outcome !== 'applied') {
      slice.failed += 1;
      return;
    }
    this.#latencies.add(latencyMs);
    slice.latencies.add(latencyMs);
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#lastApplied);
    this.#lastApplied = now;
  }

  /**
   * Records an unsent request as having waited until the end of the run. Omitting it would hide the worst latencies.
   */
  recordUnsent(waitedMs: number): void {
    this.#unsent += 1;
    this.#latencies.add(waitedMs);
  }

  end(): Omit<LoadResult, 'elapsedMs' | 'generator'> {
    const ended = performance.now();
    return {
      latencies: this.#latencies,
      counts: this.#counts,
      unsent: this.#unsent,
      longestGapMs: Math.max(this.#longestGapMs, ended - this.#lastApplied),
      slices: this.#slices,
    };
  }

  #sliceAt(ms: number): { readonly latencies: Histogram; failed: number } {
    const at = Math.floor(ms / this.#sliceMs);
    while (this.#slices.length <= at)
      this.#slices.push({ fromMs: this.#slices.length * this.#sliceMs, latencies: new Histogram(), failed: 0 });
    const slice = this.#slices[at];
    if (slice === undefined) throw new Error(`no slice ${at}`);
    return slice;
  }
}
