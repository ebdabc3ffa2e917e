export interface LeaderLeaseOptions {
  /**
   * Monotonic clock, in milliseconds. Leases are unsafe if it can pause, for example while the machine is suspended.
   */
  readonly nowMs: () => number;
  /**
   * Lease duration, measured from the heartbeat's send time. The lease must expire before any member can vote again. It
   * must therefore be shorter than `electionTicks - 1` ticks on the fastest member's clock.
   */
  readonly lengthMs: number;
}

interface SentHeartbeat {
  readonly position: number;
  readonly sentMs: number;
}

/**
 * A leader lease (Raft thesis §6.4.1). While it is held, no other leader can exist, so reads need no quorum. The lease
 * starts at the send time of the latest heartbeat that a quorum acknowledged.
 *
 * All members must enable leases. A member then refuses to vote for one election timeout after it starts or hears from
 * any leader.
 *
 * In a leadership transfer, members vote without that wait, and the transfer request may arrive late. A transfer
 * therefore disables the lease for the rest of the term.
 */
export class LeaderLease {
  readonly #options: LeaderLeaseOptions;
  /** Send times of recent unacknowledged heartbeats. At most one is recorded per millisecond. */
  #sent: SentHeartbeat[] = [];
  #expiresMs = Number.NEGATIVE_INFINITY;
  #isRelinquished = false;

  constructor(options: LeaderLeaseOptions) {
    this.#options = options;
  }

  get isHeld(): boolean {
    return !this.#isRelinquished && this.#options.nowMs() < this.#expiresMs;
  }

  /** Records the send time of the heartbeats with sequence number `position`. */
  recordHeartbeat(position: number): void {
    const sentMs = this.#options.nowMs();
    const last = this.#sent.at(-1);
    // Heartbeats sent within 1 ms of the previous ones share their timestamp.
    if (last !== undefined && sentMs - last.sentMs < 1) return;
    const isFresh = (sent: SentHeartbeat): boolean => sent.sentMs + this.#options.lengthMs > sentMs;
    const stale = this.#sent.findIndex(isFresh);
    this.#sent.splice(0, stale < 0 ? this.#sent.length : stale);
    this.#sent.push({ position, sentMs });
  }

  /** Extends the lease after a quorum has acknowledged a heartbeat with sequence number `position` or higher. */
  recordQuorumAck(position: number): void {
    const at = this.#sent.findLastIndex((sent) => sent.position <= position);
    const sent = this.#sent[at];
    if (sent === undefined) return;
    this.#expiresMs = Math.max(this.#expiresMs, sent.sentMs + this.#options.lengthMs);
    this.#sent.splice(0, at + 1);
  }

  /** Ends the current lease and discards pending heartbeats. Called when the voters change. */
  invalidate(): void {
    this.#sent = [];
    this.#expiresMs = Number.NEGATIVE_INFINITY;
  }

  /** Disables the lease for the rest of the term. */
  relinquish(): void {
    this.#isRelinquished = true;
  }

  /** Resets the lease for a new term or role. */
  reset(): void {
    this.invalidate();
    this.#isRelinquished = false;
  }
}
