import type { LoadResult } from '../load.ts';

/** Whether a rate was within the latency bound, or else why not. */
export type Verdict = 'ok' | 'too slow' | 'failed requests' | 'generator limit';

export interface RateSearch<Step> {
  /** The step with the highest rate that was within the bound. */
  readonly highest: Step | undefined;
  /** The step with the lowest rate that was not. */
  readonly limit: Step | undefined;
  readonly steps: readonly Step[];
}

/** Bounds the duration of a search. Most need five or six steps. */
export const searchStepsMax = 10;
/** The most connections that the load generator opens. */
export const connectionsMax = 4_096;
/** The search ends when a rate has failed that is at most this factor above one that has passed. */
const precision = 1.05;
/** A small factor, so that no step overloads a user's cluster by much. */
const growth = 1.4;

/**
 * Searches for the highest rate whose verdict is `ok` by bisection, as in RFC 2544, section 26.1.
 *
 * @param measure - Measures a rate, which is a whole number of requests a second.
 */
export async function searchRate<Step extends { readonly verdict: Verdict }>(
  firstPerSecond: number,
  measure: (perSecond: number) => Promise<Step>,
): Promise<RateSearch<Step>> {
  const steps: Step[] = [];
  let passed = 0;
  let failed = Infinity;
  let rate = Math.max(1, firstPerSecond);
  while (steps.length < searchStepsMax && failed > Math.max(passed * precision, passed + 1)) {
    const step = await measure(rate);
    steps.push(step);
    if (step.verdict === 'ok') passed = rate;
    else failed = rate;
    rate = Math.ceil(failed === Infinity ? passed * growth : (passed + failed) / 2);
  }
  const highest = steps.findLast(({ verdict }) => verdict === 'ok');
  return { highest, limit: steps.findLast(({ verdict }) => verdict !== 'ok'), steps };
}

/**
 * Returns enough connections that a request waits for one only if an earlier request has exceeded the bound (Little's
 * law).
 */
export function countConnections(perSecond: number, boundMs: number): number {
  return Math.min(connectionsMax, Math.ceil((perSecond * boundMs) / 1000));
}

/**
 * Compares a measurement with the bound on its p99 latency, if it has one.
 *
 * @param perSecond - The offered rate. With a bound, the load must have had {@link countConnections} connections.
 */
export function judgeStep(
  { counts, latencies, unsent, generator }: LoadResult,
  boundMs = Infinity,
  perSecond = 0,
): Verdict {
  if (counts.refused + counts.unknown > 0) return 'failed requests';
  const isSaturated = generator.utilization > 0.9;
  if (isSaturated && boundMs === Infinity) return 'generator limit';
  // The latency of an unsent request is unknown, so more than 1% of them leave the p99 unknown too.
  if (latencies.quantile(0.99) <= boundMs && unsent <= latencies.count / 100) return 'ok';
  const lacksConnections = boundMs < Infinity && countConnections(perSecond, boundMs) === connectionsMax;
  return isSaturated || lacksConnections || generator.delayMs > boundMs / 2 ? 'generator limit' : 'too slow';
}
