import { performance } from 'node:perf_hooks';
import {
  busyShareMax,
  newcomersMax,
  newcomersWhenBusyMax,
  newcomersWindowMs,
  welcomeMs,
  welcomeNetworksMax,
} from './limits.ts';

interface Loop {
  readonly nowMs: () => number;
  /** Returns the event loop utilization (0 to 1) since the previous call. */
  readonly busyShare: () => number;
}

/**
 * Rate-limits TLS handshakes per source network, because they are expensive and need no authentication. The limit is
 * lower while the node is busy. Recently authenticated networks are exempt, so that many clients can share one address.
 */
export class Newcomers {
  readonly #loop: Loop;
  readonly #came = new Map<string, number>();
  /** Expiry time of each network's exemption, oldest first. */
  readonly #welcome = new Map<string, number>();
  #windowStartMs = 0;
  #isBusy = false;

  constructor(loop: Loop = ownLoop()) {
    this.#loop = loop;
  }

  mayEnter(network: string): boolean {
    const nowMs = this.#loop.nowMs();
    if (nowMs - this.#windowStartMs >= newcomersWindowMs) {
      this.#windowStartMs = nowMs;
      this.#isBusy = this.#loop.busyShare() > busyShareMax;
      this.#came.clear();
    }
    const came = (this.#came.get(network) ?? 0) + 1;
    this.#came.set(network, came);
    const most = this.#isBusy ? newcomersWhenBusyMax : newcomersMax;
    return came <= most || (this.#welcome.get(network) ?? 0) > nowMs;
  }

  /** Temporarily exempts a network after one of its clients authenticates. */
  welcome(network: string): void {
    this.#welcome.delete(network);
    this.#welcome.set(network, this.#loop.nowMs() + welcomeMs);
    const [longestUnseen] = this.#welcome.keys();
    if (this.#welcome.size > welcomeNetworksMax && longestUnseen !== undefined) this.#welcome.delete(longestUnseen);
  }
}

function ownLoop(): Loop {
  let last = performance.eventLoopUtilization();
  return {
    nowMs: () => performance.now(),
    busyShare: () => {
      const now = performance.eventLoopUtilization();
      const { utilization } = performance.eventLoopUtilization(now, last);
      last = now;
      return utilization;
    },
  };
}
