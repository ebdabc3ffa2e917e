import type { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '../node-options.ts';

/**
 * Minimum interval between log lines about forged messages from one node. Such messages can arrive thousands of times
 * per second.
 */
const forgedMessageLogIntervalMs = 10_000;

/** Counts and logs forged messages sent with a member's TLS key. They can indicate a stolen disk. */
export class ForgedMessageCounter {
  count = 0;
  readonly #options: Pick<NodeOptions, 'clock' | 'log'>;
  readonly #loggedMs = new Map<string, number>();

  constructor(options: Pick<NodeOptions, 'clock' | 'log'>) {
    this.#options = options;
  }

  /** Counts a forged message and logs it. Logging is rate-limited for each event type and sender. */
  record(event: 'unproven-request' | 'protocol-violation', from: NodeId, reason: string): void {
    const { clock, log } = this.#options;
    this.count++;
    const nowMs = clock.nowMs();
    const name = `${event} ${from}`;
    if (nowMs - (this.#loggedMs.get(name) ?? Number.NEGATIVE_INFINITY) < forgedMessageLogIntervalMs) return;
    this.#loggedMs.set(name, nowMs);
    log(event, { node: from, reason, count: this.count });
  }
}
