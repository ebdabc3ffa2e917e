import { setTimeout as pause } from 'node:timers/promises';
import { Histogram } from '@lockstep/test/support/histogram';

/** How one request ended, as the client knows it. */
export type LoadOutcome = 'applied' | 'refused' | 'unknown';

export interface LoadResult {
  /** Of acknowledged requests. */
  readonly latencies: Histogram;
  readonly counts: { readonly [outcome in LoadOutcome]: number };
  /** In an open loop: requests whose time had come, and for which no worker was free before the end. */
  readonly unsent: number;
  readonly elapsedMs: number;
  /** The longest time between two acknowledged requests, from the start of the load to its end. */
  readonly longestGapMs: number;
  readonly slices: readonly Slice[];
}

/** What was answered in one part of the time. */
export interface Slice {
  readonly fromMs: number;
  readonly latencies: Histogram;
  readonly failed: number;
}

export interface LoadOptions {
  /** Requests under way at once, at most. */
  readonly workers: number;
  readonly ms: number;
  /** Sends one request; must not reject. `worker` counts from 0. */
  readonly send: (worker: number) => Promise<LoadOutcome>;
  /**
   * An open loop: so many requests a second, however slow the answers are. Without it the loop is closed: each worker sends its next
   * request as soon as the one before has ended.
   */
  readonly perSecond?: number | undefined;
}

const slicesMax = 120;
const sliceMsMin = 100;

/** Sends requests for a time, and counts what came of them. */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const { ms, perSecond, workers, send } = options;
  const started = performance.now();
  const tally = new Tally(started, ms);
  let begun = 0;
  const work = async (worker: number): Promise<void> => {
    while (performance.now() - started < ms) {
      let due = performance.now();
      if (perSecond !== undefined) {
        const dueMs = (begun * 1000) / perSecond;
        if (dueMs >= ms) return;
        begun += 1;
        due = started + dueMs;
        const early = due - performance.now();
        if (early > 0) await pause(Math.ceil(early));
      }
      const outcome = await send(worker);
      // From when it was due, not from when it was sent: who had to wait for a free worker has waited for the cluster.
      tally.add(outcome, performance.now() - due);
    }
  };
  await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));
  const due = perSecond === undefined ? begun : Math.ceil((ms * perSecond) / 1000);
  for (let request = begun; request < due; request++) tally.leaveOut(ms - (request * 1000) / (perSecond ?? 1));
  return tally.end();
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

  /** A request that was never sent has waited at least until the end; without it the worst would be left out. */
  leaveOut(waitedMs: number): void {
    this.#unsent += 1;
    this.#latencies.add(waitedMs);
  }

  end(): LoadResult {
    const ended = performance.now();
    return {
      latencies: this.#latencies,
      counts: this.#counts,
      unsent: this.#unsent,
      elapsedMs: ended - this.#started,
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
