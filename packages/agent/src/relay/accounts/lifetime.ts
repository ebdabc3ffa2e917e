import { pickRenewalDelayMs } from '@lockstep/client/rotation/refresh-loop';

/**
 * The times of a token or a lease, in milliseconds since the Unix epoch by the local clock. Each counts from when a
 * request was sent, so it is never later than the cluster's.
 */
export class Lifetime {
  readonly startMs: number;
  /** The TTL that a renewal grants until the end is near. */
  readonly ttlSeconds: number;
  #expiresAtMs: number;
  #endsAtMs: number;
  #renewAtMs = Infinity;

  /** @param maxTtlSeconds - The time from `startMs` beyond which no renewal reaches. Both TTLs can be infinite. */
  constructor(startMs: number, ttlSeconds: number, maxTtlSeconds: number) {
    this.startMs = startMs;
    this.ttlSeconds = ttlSeconds;
    this.#expiresAtMs = startMs + ttlSeconds * 1_000;
    this.#endsAtMs = startMs + Math.max(ttlSeconds, maxTtlSeconds) * 1_000;
    this.#planRenewal(startMs);
  }

  /** The expiry without a further renewal. */
  get expiresAtMs(): number {
    return this.#expiresAtMs;
  }

  /** The expiry if every renewal succeeds. */
  get endsAtMs(): number {
    return this.#endsAtMs;
  }

  /** Infinite once no renewal can postpone the expiry. */
  get renewAtMs(): number {
    return this.#renewAtMs;
  }

  recordRenewal(sentAtMs: number, grantedSeconds: number): void {
    this.#expiresAtMs = sentAtMs + grantedSeconds * 1_000;
    if (grantedSeconds < this.ttlSeconds) this.#endsAtMs = this.#expiresAtMs;
    this.#planRenewal(sentAtMs);
  }

  recordRefusedRenewal(): void {
    this.#endsAtMs = this.#expiresAtMs;
    this.#renewAtMs = Infinity;
  }

  #planRenewal(fromMs: number): void {
    const isRenewable = this.#expiresAtMs < this.#endsAtMs;
    this.#renewAtMs = isRenewable ? fromMs + pickRenewalDelayMs(this.ttlSeconds * 1_000) : Infinity;
  }
}
