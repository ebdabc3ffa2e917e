import type { ListenerOptions } from './listener.ts';

/** Interval at which a listener checks whether its clients should leave. */
const drainCheckIntervalMs = 500;
/** Checks between two rounds of draining. A client that has no other node reconnects at most once in each round. */
const checksPerDrainRound = 4;

/**
 * Calls `drain` repeatedly while clients should leave, because a client may reconnect to the same node. The first round
 * needs two consecutive checks, so that a momentary problem ends no connection.
 *
 * @returns A function that stops the rounds.
 */
export function startDrainRounds({ isDraining }: Pick<ListenerOptions, 'isDraining'>, drain: () => void): () => void {
  let checks = 0;
  const timer = setInterval(() => {
    checks = isDraining?.() === true ? checks + 1 : 0;
    if (checks % checksPerDrainRound === 2) drain();
  }, drainCheckIntervalMs).unref();
  return () => clearInterval(timer);
}
