import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Applied, ClientOptions, Operation, Outcome, Refused, RequestOptions } from './client.ts';
import { attemptMsMin, attemptsMaxDefault, deadlineMsDefault, pauseMsFirst, pauseMsLast } from './limits.ts';

/** Result of one attempt to send a request to one address. */
export type Attempt<Data> =
  | Applied<Data>
  | Refused
  /**
   * The request may have taken effect. `code` is set if the server reported an error, and absent if the response was
   * lost.
   */
  | { readonly kind: 'unknown'; readonly code?: 'internal' | 'outcome-unknown'; readonly message: string }
  /** The connection failed, so the request was not sent. */
  | { readonly kind: 'not-sent'; readonly message: string };

/** Per-attempt parameters passed to the transport. */
export interface Sending {
  readonly address: number;
  /** Timeout for this attempt. */
  readonly timeoutMs: number;
  readonly token: string | undefined;
  readonly idempotencyKey: string | undefined;
  readonly wrapSeconds: number | undefined;
}

export type Send<Data> = (sending: Sending) => Promise<Attempt<Data>>;

/** Error codes for requests that had no effect and may succeed later or on another node. */
export const passing: ReadonlySet<string> = new Set(['no-leader', 'sealed', 'unavailable', 'contended']);

/** Retries requests across the configured addresses, starting with the one that responded last. */
export class Attempts {
  readonly #addressCount: number;
  readonly #options: ClientOptions;
  #current = 0;

  constructor(options: ClientOptions) {
    if (options.addresses.length === 0) throw new TypeError('a client needs at least one address');
    this.#addressCount = options.addresses.length;
    this.#options = options;
  }

  async run<Data>(operation: Operation, asked: RequestOptions, send: Send<Data>): Promise<Outcome<Data>> {
    const isRead = operation === 'read' || operation === 'list' || operation === 'scan';
    const idempotencyKey = isRead ? undefined : this.#keyFor(asked);
    const isRepeatable = isRead || idempotencyKey !== undefined;
    const attemptsMax = this.#options.attemptsMax ?? attemptsMaxDefault;
    const end = performance.now() + (asked.deadlineMs ?? this.#options.deadlineMs ?? deadlineMsDefault);
    let last: Attempt<Data> = { kind: 'not-sent', message: 'the deadline passed before anything was sent' };
    let lost: string | undefined;
    for (let count = 0; count < attemptsMax; count++) {
      if (count > 0 && count % this.#addressCount === 0 && !(await pauseWithin(count / this.#addressCount, end))) break;
      const leftMs = end - performance.now();
      if (leftMs <= 0) break;
      const address = this.#current;
      // Use half of the remaining time, so that a hung node cannot consume the whole deadline.
      const timeoutMs =
        isRepeatable && this.#addressCount > 1 ? Math.max(leftMs / 2, Math.min(leftMs, attemptMsMin)) : leftMs;
      const { token = this.#options.token, wrapSeconds } = asked;
      last = await send({ address, timeoutMs, token, idempotencyKey, wrapSeconds });
      if (last.kind === 'applied') return last;
      if (last.kind === 'unknown') {
        lost = last.message;
        // Do not retry internal errors, which are likely to recur.
        if (!isRepeatable || last.code === 'internal') break;
      } else if (last.kind === 'refused' && !passing.has(last.code)) break;
      if (this.#current === address) this.#current = (address + 1) % this.#addressCount;
    }
    return conclude(last, isRead ? undefined : lost);
  }

  #keyFor(asked: RequestOptions): string | undefined {
    if (asked.idempotencyKey !== undefined) return asked.idempotencyKey;
    return (asked.idempotencyKeys ?? this.#options.idempotencyKeys) === 'none' ? undefined : randomUUID();
  }
}

/**
 * Converts the last failed attempt to an outcome. A write stays `unknown` after a lost response, because a later
 * refusal does not prove that the earlier attempt failed.
 */
function conclude<Data>(last: Attempt<Data>, lost: string | undefined): Outcome<Data> {
  if (lost !== undefined) return { kind: 'unknown', message: lost };
  if (last.kind === 'not-sent') return { kind: 'refused', code: 'unavailable', message: last.message };
  if (last.kind === 'unknown') return { kind: 'refused', code: last.code ?? 'unavailable', message: last.message };
  return last;
}

/** Waits before the next round of attempts. Returns false without waiting if the delay would pass the deadline. */
async function pauseWithin(round: number, end: number): Promise<boolean> {
  const longest = Math.min(pauseMsFirst * 2 ** (round - 1), pauseMsLast);
  const ms = longest / 2 + randomInt(Math.ceil(longest / 2) + 1);
  if (performance.now() + ms >= end) return false;
  await pause(ms);
  return true;
}
