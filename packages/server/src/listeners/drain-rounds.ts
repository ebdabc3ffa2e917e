import { checksPerDrainRound, drainCheckIntervalMs } from './limits.ts';
import type { ListenerOptions } from './listener.ts';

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
