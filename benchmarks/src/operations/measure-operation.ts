import { readChildrenCpuSeconds, readCpuSeconds, readPreciseCpuSeconds } from '@lockstep/test/support/cpu-time';
import type { OperationClient } from './operation.ts';

/** A server's process, and the client that sends it one row's operations. */
export interface Subject {
  readonly name: string;
  readonly pid: number;
  readonly client: OperationClient;
}

export interface Cost {
  /** Mean CPU time of the server's threads and of any command. */
  readonly cpu_ms: number;
  /** Median latency. */
  readonly latency_ms: number;
}

/** Number of turns that each server gets, in the warm-up and again in the measurement. */
const burstCount = 8;
/** The process's total has a user and a system part, each of which is rounded down to a hundredth of a second. */
const totalErrorSecondsMax = 0.02;

/**
 * Warms each subject up with `count` operations, and measures as many again. A server's CPU time is read before and
 * after all bursts, so work that it defers until after its own burst still counts.
 *
 * @returns The costs, in the order of `subjects`.
 * @throws An error that names the subject, if an operation fails.
 */
export async function measureOperation(subjects: readonly Subject[], count: number): Promise<readonly Cost[]> {
  await runBursts(subjects, 0, count);
  const timers = subjects.map(({ pid }) => startCpuTimer(pid));
  const samples = await runBursts(subjects, count, count);
  return samples.map(({ latenciesMs, commandSeconds }, at) => ({
    cpu_ms: (1_000 * ((timers[at]?.() ?? Number.NaN) + commandSeconds)) / count,
    latency_ms: findMedian(latenciesMs),
  }));
}

interface Sample {
  readonly subject: Subject;
  readonly latenciesMs: number[];
  commandSeconds: number;
}

/** Runs the operations from number `first` on each subject, in the order ABBA, which cancels a drift in speed. */
export async function runBursts(
  subjects: readonly Subject[],
  first: number,
  count: number,
): Promise<readonly Sample[]> {
  const samples = subjects.map((subject): Sample => ({ subject, latenciesMs: [], commandSeconds: 0 }));
  const burstSize = Math.ceil(count / burstCount);
  for (let burst = 0; burst * burstSize < count; burst++)
    for (const sample of burst % 2 === 0 ? samples : samples.toReversed()) {
      const { name, client } = sample.subject;
      const childrenSeconds = readChildrenCpuSeconds();
      for (let n = burst * burstSize; n < Math.min(count, (burst + 1) * burstSize); n++) {
        const startedMs = performance.now();
        await client.run(first + n).catch((cause: Error) => {
          throw new Error(`${name}: ${cause.message}`, { cause });
        });
        sample.latenciesMs.push(performance.now() - startedMs);
      }
      sample.commandSeconds += readChildrenCpuSeconds() - childrenSeconds;
    }
  return samples;
}

/** Returns a function that gives the CPU seconds that a process has used since this call. */
export function startCpuTimer(pid: number): () => number {
  const initialPrecise = readPreciseCpuSeconds(pid);
  const initialTotal = readCpuSeconds(pid) ?? 0;
  return () => {
    const precise = readPreciseCpuSeconds(pid) - initialPrecise;
    const total = (readCpuSeconds(pid) ?? 0) - initialTotal;
    // Only the coarser total includes threads that have exited.
    return total - precise > totalErrorSecondsMax ? total : precise;
  };
}

export function findMedian(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? Number.NaN) + (sorted[sorted.length >> 1] ?? Number.NaN)) / 2;
}
