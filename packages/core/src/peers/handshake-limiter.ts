import { performance } from 'node:perf_hooks';

/** Period over which TLS handshakes are counted and load is measured. It is much shorter than an election timeout. */
export const handshakeRateLimitWindowMs = 250;
/** Event loop utilization above which a node is considered busy. */
export const eventLoopBusyThreshold = 0.9;
/**
 * Maximum TLS handshakes per source network in one rate-limit window. At 1.6 ms each, they take less than half an
 * election timeout in total.
 */
export const handshakesPerWindowMax = 300;
/**
 * Maximum TLS handshakes per source network in one rate-limit window while the node is busy. This many handshakes take
 * about a third of the window's CPU time.
 */
export const handshakesPerWindowWhenBusyMax = 50;
/** How long a source network is exempt from the TLS handshake rate limit after one of its clients authenticates. */
export const handshakeLimitExemptionTtlMs = 120_000;
/** Maximum networks exempt from the handshake limit. Each uses about 100 bytes. */
export const rateLimitExemptNetworksMax = 10_000;

/** The clock and the load of a thread. */
export interface EventLoopMonitor {
  readonly nowMs: () => number;
  /** Returns the event loop utilization (0 to 1) since the previous call. */
  readonly utilization: () => number;
}

/**
 * Rate-limits TLS handshakes per source network, so that unauthenticated clients cannot exhaust the CPU. The limit is
 * lower while the node is busy.
 *
 * A network is temporarily exempt after one of its clients authenticates, because many legitimate clients may share one
 * address.
 */
export class HandshakeLimiter {
  readonly #loop: EventLoopMonitor;
  readonly #threadCount: number;
  readonly #attempts = new Map<string, number>();
  /** Expiry time of each network's exemption, oldest first. */
  readonly #exemptUntilMs = new Map<string, number>();
  #windowStartMs = 0;
  #isBusy = false;

  /** @param threadCount - Number of threads that serve the port. Each admits an equal share of the limit. */
  constructor(loop: EventLoopMonitor = createEventLoopMonitor(), threadCount = 1) {
    this.#threadCount = threadCount;
    this.#loop = loop;
  }

  tryAdmit(network: string): boolean {
    const nowMs = this.#loop.nowMs();
    if (nowMs - this.#windowStartMs >= handshakeRateLimitWindowMs) {
      this.#windowStartMs = nowMs;
      this.#isBusy = this.#loop.utilization() > eventLoopBusyThreshold;
      this.#attempts.clear();
    }
    const attempts = (this.#attempts.get(network) ?? 0) + 1;
    this.#attempts.set(network, attempts);
    const limit = this.#isBusy ? handshakesPerWindowWhenBusyMax : handshakesPerWindowMax;
    return attempts * this.#threadCount <= limit || (this.#exemptUntilMs.get(network) ?? 0) > nowMs;
  }

  /** Temporarily exempts a network after one of its clients authenticates. */
  exempt(network: string): void {
    this.#exemptUntilMs.delete(network);
    this.#exemptUntilMs.set(network, this.#loop.nowMs() + handshakeLimitExemptionTtlMs);
    const [oldest] = this.#exemptUntilMs.keys();
    if (this.#exemptUntilMs.size > rateLimitExemptNetworksMax && oldest !== undefined)
      this.#exemptUntilMs.delete(oldest);
  }
}

/** Returns a monitor of the current thread. */
export function createEventLoopMonitor(): EventLoopMonitor {
  let last = performance.eventLoopUtilization();
  return {
    nowMs: () => performance.now(),
    utilization: () => {
      const now = performance.eventLoopUtilization();
      const { utilization } = performance.eventLoopUtilization(now, last);
      last = now;
      return utilization;
    },
  };
}
