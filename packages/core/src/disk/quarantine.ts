import type { NodeId } from '@lockstep/contract/ids';
import { reportMs } from '../limits.ts';
import type { NodeOptions } from '../node-options.ts';

/**
 * Credibility of a peer's claim that the local disk was rolled back: `proven` if the peer has the cluster keys,
 * `refuted` if it contradicts the peer's earlier authenticated message, and `unproven` otherwise.
 */
export type Weight = 'proven' | 'unproven' | 'refuted';

export interface QuarantineOptions extends Pick<NodeOptions, 'clock' | 'log' | 'quarantine' | 'onQuarantine'> {
  readonly weigh: (accuser: NodeId) => Weight;
  readonly takeNoPart: () => void;
}

/**
 * Takes this node out of service if peers detect that its disk was rolled back, because it may have lost votes and
 * entries.
 *
 * A claim proven with the cluster keys persists across restarts. An unproven claim could come from a stolen disk and
 * must not disable the cluster permanently, so it takes effect after a short wait for proof and lasts until the next
 * restart. A refuted claim is ignored.
 */
export class Quarantine {
  /** Reason for the quarantine, or undefined if the node is not quarantined. */
  why: string | undefined;
  readonly #options: QuarantineOptions;
  #suspicion: { readonly why: string; readonly untilMs: number } | undefined;

  constructor(options: QuarantineOptions) {
    this.#options = options;
    this.why = options.quarantine;
  }

  /** Whether the node is barred from voting and acknowledging, temporarily or permanently. */
  get isSilenced(): boolean {
    return this.why !== undefined || this.#suspicion !== undefined;
  }

  rolledBack(why: string, by: NodeId): void {
    if (this.why !== undefined) return;
    const weight = this.#options.weigh(by);
    if (weight === 'proven') this.#begin(why, true);
    else if (weight === 'unproven') this.#suspicion ??= { why, untilMs: this.#options.clock.nowMs() + 2 * reportMs };
  }

  /** Starts the quarantine once an unproven claim's wait has expired. Call once per tick. */
  tick(): void {
    if (this.#suspicion === undefined || this.#suspicion.untilMs > this.#options.clock.nowMs()) return;
    this.#begin(this.#suspicion.why, false);
  }

  #begin(why: string, isKept: boolean): void {
    const { log, onQuarantine, takeNoPart } = this.#options;
    this.why = why;
    log('quarantined', { reason: why, isKept });
    if (isKept) onQuarantine?.(why);
    takeNoPart();
  }
}
