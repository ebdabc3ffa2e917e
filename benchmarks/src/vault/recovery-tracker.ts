import { Histogram, roundToHundredths } from '@lockstep/test/support/histogram';
import type { RequestOutcomeCallback } from './clients.ts';

/** Measures the time from killing the leader to each client's next successful request. */
export class FailoverRecoveryTracker {
  readonly #clients: number;
  readonly #waitsMs = new Map<number, number>();
  #killed: { readonly leader: string; readonly atMs: number } | undefined;

  constructor(clients: number) {
    this.#clients = clients;
  }

  recordKill(leader: string, atMs: number): void {
    this.#killed = { leader, atMs };
  }

  /** Records each client's first success. Ignores requests sent before the kill, since they do not prove recovery. */
  readonly observe: RequestOutcomeCallback = (client, outcome, sentMs) => {
    if (outcome !== 'applied' || this.#killed === undefined || sentMs < this.#killed.atMs) return;
    if (!this.#waitsMs.has(client)) this.#waitsMs.set(client, performance.now() - this.#killed.atMs);
  };

  toJson(startedMs: number): object | undefined {
    if (this.#killed === undefined) return undefined;
    const waits = new Histogram();
    for (const ms of this.#waitsMs.values()) waits.add(ms);
    return {
      leader: this.#killed.leader,
      after_s: roundToHundredths((this.#killed.atMs - startedMs) / 1000),
      clients: this.#clients,
      clients_served_again: this.#waitsMs.size,
      median_wait_ms: roundToHundredths(waits.quantile(0.5)),
      longest_wait_ms: roundToHundredths(waits.quantile(1)),
    };
  }
}
