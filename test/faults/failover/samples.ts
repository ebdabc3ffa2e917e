import { setTimeout as pause } from 'node:timers/promises';

/** One operation of a client, with times from `performance.now()`. */
export interface Sample {
  readonly startMs: number;
  readonly endMs: number;
  readonly error: string | undefined;
}

export interface Sampler {
  readonly samples: readonly Sample[];
  /** Waits for the operation in progress, and releases the client. */
  readonly stop: () => Promise<void>;
}

/** Round robin over three nodes cannot succeed this often in a row while it uses the faulty one. */
const successesMin = 3;

/** Repeats `operation`, one at a time. It has failed if it rejects. */
export function startSampler(intervalMs: number, operation: () => Promise<unknown>, release?: () => void): Sampler {
  const samples: Sample[] = [];
  const stopping = new AbortController();
  const run = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      const startMs = performance.now();
      const error = await operation().then(() => undefined, String);
      samples.push({ startMs, endMs: performance.now(), error });
      await pause(intervalMs, undefined, { signal: stopping.signal }).catch(() => undefined);
    }
  };
  const running = run().then(release);
  return {
    samples,
    stop: () => {
      stopping.abort();
      return running;
    },
  };
}

/**
 * Returns the time from a fault to the first success after the last failure, or the duration of the slowest operation
 * if that is longer. Returns infinity unless the samples end with several successes.
 */
export function measureRecoveryMs(samples: readonly Sample[], faultMs: number): number {
  const affected = samples.filter(({ endMs }) => endMs >= faultMs);
  const successes = affected.slice(affected.findLastIndex(({ error }) => error !== undefined) + 1);
  const [first] = successes;
  if (first === undefined || successes.length < successesMin) return Infinity;
  return Math.max(first.endMs - faultMs, ...successes.map(({ startMs, endMs }) => endMs - startMs));
}
