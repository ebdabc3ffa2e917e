import type { NodeId } from '@lockstep/contract/ids';

/** Maximum number of refused connections logged per second, so that unauthenticated clients cannot flood the log. */
const refusedConnectionLogsPerSecondMax = 10;

/** Log event of the peer transport. In a `refused` event, `node` is set if the certificate identified a known node. */
export type PeerLogEvent =
  | { readonly kind: 'connected'; readonly node: NodeId; readonly direction: 'sending' | 'receiving' }
  | {
      readonly kind: 'disconnected';
      readonly node: NodeId;
      readonly direction: 'sending' | 'receiving';
      readonly reason: string;
    }
  | {
      readonly kind: 'refused';
      readonly node: NodeId | undefined;
      readonly remote: string;
      readonly reason: string;
      /** Number of refusals suppressed by the rate limit since the last logged one. */
      readonly unlogged: number;
    }
  | { readonly kind: 'dropping'; readonly node: NodeId; readonly reason: string };

export type PeerLog = (event: PeerLogEvent) => void;

/** Logs refused connections and calls, with a per-second rate limit. */
export class RefusedConnectionLogger {
  readonly #log: PeerLog;
  readonly #now: () => number;
  #windowStartMs = Number.NEGATIVE_INFINITY;
  #loggedInWindow = 0;
  #unlogged = 0;

  constructor(log: PeerLog, now: () => number) {
    this.#log = log;
    this.#now = now;
  }

  refused(refusal: { readonly node?: NodeId | undefined; readonly remote: string; readonly reason: string }): void {
    const nowMs = this.#now();
    if (nowMs - this.#windowStartMs >= 1000) {
      this.#windowStartMs = nowMs;
      this.#loggedInWindow = 0;
    }
    if (this.#loggedInWindow >= refusedConnectionLogsPerSecondMax) {
      this.#unlogged++;
      return;
    }
    this.#loggedInWindow++;
    const { node, remote, reason } = refusal;
    this.#log({ kind: 'refused', node, remote, reason, unlogged: this.#unlogged });
    this.#unlogged = 0;
  }
}
