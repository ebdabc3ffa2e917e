import { performance } from 'node:perf_hooks';
import {
  eventLoopBusyThreshold,
  handshakesPerWindowMax,
  handshakesPerWindowWhenBusyMax,
  handshakeRateLimitWindowMs,
  handshakeLimitExemptionTtlMs,
  rateLimitExemptNetworksMax,
} from './limits.ts';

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
