import { setImmediate, setTimeout as pause } from 'node:timers/promises';
import { Histogram } from '../../support/histogram.ts';
import type { Outcome } from './connection-pool.ts';

export interface OfferedLoad {
  readonly counts: ReadonlyMap<Outcome, number>;
  /** Of served requests, from the time at which each was due. */
  readonly latencies: Histogram;
  /** The same for shed requests. */
  readonly shedLatencies: Histogram;
  /** Requests served before the load ended, per second. */
  readonly goodput: number;
}

/** Sends requests at a fixed rate, whatever the responses (an open loop). */
export async function offerLoad(
  send: () => Promise<Outcome>,
  perSecond: number,
  seconds: number,
): Promise<OfferedLoad> {
  const counts = new Map<Outcome, number>();
  const latencies = new Histogram();
  const shedLatencies = new Histogram();
  const startMs = performance.now();
  const pending: Promise<void>[] = [];
  let servedInTime = 0;
  const record = (outcome: Outcome, dueMs: number): void => {
    counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
    if (outcome === 'shed') shedLatencies.add(performance.now() - dueMs);
    if (outcome !== 'served') return;
    latencies.add(performance.now() - dueMs);
    if (performance.now() - startMs <= seconds * 1_000) servedInTime += 1;
  };
  while (pending.length < perSecond * seconds) {
    const dueMs = startMs + (pending.length * 1_000) / perSecond;
    if (dueMs > performance.now()) await pause(5);
    else pending.push(send().then((outcome) => record(outcome, dueMs)));
    // Read responses even when the sender is behind its schedule.
    if (pending.length % 64 === 0) await setImmediate();
  }
  await Promise.all(pending);
  return { counts, latencies, shedLatencies, goodput: servedInTime / seconds };
}

/** Returns the requests served per second when each of `clients` waits for its response (a closed loop). */
export async function measureCapacity(send: () => Promise<Outcome>, clients: number, seconds: number): Promise<number> {
  const startMs = performance.now();
  let served = 0;
  const runClient = async (): Promise<void> => {
    while (performance.now() - startMs < seconds * 1_000) {
      const outcome = await send();
      if (outcome !== 'served') throw new Error(`a request within the node's capacity ended as ${outcome}`);
      served += 1;
    }
  };
  await Promise.all(Array.from({ length: clients }, runClient));
  return (served * 1_000) / (performance.now() - startMs);
}

export function formatLoad({ counts, latencies }: OfferedLoad): string {
  const outcomes = [...counts].map(([outcome, count]) => `${count} ${outcome}`).join(', ');
  return `p50 ${Math.round(latencies.quantile(0.5))} ms, p99 ${Math.round(latencies.quantile(0.99))} ms (${outcomes})`;
}
