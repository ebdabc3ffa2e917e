import { unauthenticatedShare } from './request-class.ts';
import { deferredRequestsPerTokenMax } from './limits.ts';

/** A request's place among the deferred ones. */
export interface Deferral {
  readonly shareKeys: readonly string[];
  /** The request is shed after this wait, so that one that starts has time to finish. */
  readonly waitMsMax: number;
  /** Call it once, when the request leaves the queue. */
  readonly end: () => void;
}

/**
 * Admits the requests that wait instead of being shed. An agent has one batch in flight, so waiting slows it down, and
 * shedding would only make it send more. A namespace's deferred requests run in order, so that each batch ends soon
 * after it starts.
 */
export class DeferredRequests {
  readonly #countMax: number;
  /** Oldest first. */
  readonly #byShare = new Map<string, Set<{ readonly queuedMs: number }>>();
  readonly #countsByToken = new Map<string, number>();
  #count = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /**
   * Returns undefined if the request must queue as an ordinary one, where tokens take turns.
   * So one client's backlog cannot starve the others.
   *
   * @param ordinaryKeys - The `shareKeys` of its `RequestClass`.
   */
  tryAdd(ordinaryKeys: readonly string[], timeoutMs: number, nowMs: number): Deferral | undefined {
    const hasToken = ordinaryKeys[0] !== unauthenticatedShare;
    const shareKeys = ['deferred', ...(hasToken ? ordinaryKeys.slice(0, -1) : ordinaryKeys)];
    const share = shareKeys.join(' ');
    const token = ordinaryKeys.join(' ');
    const waiting = this.#byShare.get(share) ?? new Set();
    const oldestMs = waiting.values().next().value?.queuedMs ?? nowMs;
    const isTokenFull = hasToken && (this.#countsByToken.get(token) ?? 0) >= deferredRequestsPerTokenMax;
    if (isTokenFull || this.#count >= this.#countMax || nowMs - oldestMs > timeoutMs / 2) return undefined;
    const entry = { queuedMs: nowMs };
    this.#byShare.set(share, waiting.add(entry));
    this.#changeCounts(token, 1);
    const end = (): void => {
      waiting.delete(entry);
      if (waiting.size === 0) this.#byShare.delete(share);
      this.#changeCounts(token, -1);
    };
    return { shareKeys, waitMsMax: (3 * timeoutMs) / 4, end };
  }

  #changeCounts(token: string, change: number): void {
    const count = (this.#countsByToken.get(token) ?? 0) + change;
    if (count === 0) this.#countsByToken.delete(token);
    else this.#countsByToken.set(token, count);
    this.#count += change;
  }
}
