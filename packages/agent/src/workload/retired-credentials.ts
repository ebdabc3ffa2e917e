import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import type { ItemHealth } from './item-health.ts';
import { retiredCredentialsMax } from './limits.ts';
import { type RetiredCredential, type RevocationClients, revokeCredential } from './workload-state.ts';

export interface RetiredCredentialsOptions {
  readonly initial: readonly RetiredCredential[];
  readonly clients: RevocationClients;
  readonly delayMs: number;
  readonly health: ItemHealth;
  readonly now: () => number;
  readonly onChange: () => void;
}

/** Revokes replaced leases and tokens, each a fixed time after the workload has received its replacement. */
export class RetiredCredentials {
  readonly #options: RetiredCredentialsOptions;
  readonly #loop: RefreshLoop;
  #entries: readonly RetiredCredential[];

  constructor(options: RetiredCredentialsOptions) {
    this.#options = options;
    this.#entries = options.initial;
    this.#loop = options.health.startLoop('revoke replaced credentials', () => this.#revokeDue());
  }

  get entries(): readonly RetiredCredential[] {
    return this.#entries;
  }

  add(credential: RetiredCredential): void {
    this.#entries = [...this.#entries, credential].slice(-retiredCredentialsMax);
    this.#loop.wake();
  }

  /** Starts the delay of `replaced`, an earlier value of `entries`. */
  schedule(replaced: readonly RetiredCredential[]): void {
    const isWaiting = (entry: RetiredCredential): boolean => entry.revokeAtMs === undefined && replaced.includes(entry);
    if (!this.#entries.some(isWaiting)) return;
    const revokeAtMs = this.#options.now() + this.#options.delayMs;
    this.#entries = this.#entries.map((entry) => (isWaiting(entry) ? { ...entry, revokeAtMs } : entry));
    this.#options.onChange();
    this.#loop.wake();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #revokeDue(): Promise<number> {
    const { now, clients, onChange } = this.#options;
    const getDueMs = ({ revokeAtMs = Infinity, expiresMs = Infinity }: RetiredCredential): number =>
      Math.min(revokeAtMs, expiresMs);
    const due = this.#entries.filter((entry) => getDueMs(entry) <= now());
    const results = await Promise.allSettled(
      due.map(async (entry) => {
        if ((entry.expiresMs ?? Infinity) > now()) await revokeCredential(entry, clients);
        this.#entries = this.#entries.filter((other) => other !== entry);
        onChange();
      }),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    return Math.min(...this.#entries.map(getDueMs)) - now();
  }
}
