/** Records every acknowledged certificate for later verification. */
export class CertificateLedger {
  /** Certificate (PEM) by serial number. */
  readonly certificates: Map<string, string> = new Map();
  refused: number = 0;
  unknown: number = 0;
  /** Number of certificates acknowledged since the last kill. */
  sinceKill: number = 0;
  /** Time (`performance.now()`) at which the newest acknowledged request was sent, or 0 if unknown. */
  latestSentMs: number = 0;
  #lastAcknowledgedMs = performance.now();
  #longestGapMs = 0;

  recordAcknowledged(serial: string, certificate: string, sentMs: number = 0): void {
    this.latestSentMs = Math.max(this.latestSentMs, sentMs);
    this.certificates.set(serial, certificate);
    this.sinceKill += 1;
    const now = performance.now();
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#lastAcknowledgedMs);
    this.#lastAcknowledgedMs = now;
  }

  /**
   * Resets the time since the last acknowledgement. Idle time before the workload starts must not count as an outage.
   */
  resetGapTimer(): void {
    this.#lastAcknowledgedMs = performance.now();
  }

  get longestGapMs(): number {
    return this.#longestGapMs;
  }

  get msSinceAcknowledged(): number {
    return performance.now() - this.#lastAcknowledgedMs;
  }
}
