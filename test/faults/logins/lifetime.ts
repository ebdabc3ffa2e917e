/** Wall-clock interval from request to response, in milliseconds. An acknowledged operation took effect within it. */
export interface RequestTimeSpan {
  readonly requestedMs: number;
  readonly respondedMs: number;
}

export type LifetimeCheckResult = 'ok' | 'died early' | 'lives too long';

/**
 * Allowed difference between this machine's clock and the cluster's clock. The cluster's clock can lag, because the
 * leader derives it from times that the nodes reported earlier.
 */
const clockToleranceMs = 1_000;
/** Maximum time after which an abandoned request can still be applied. Matches the node's request timeout. */
export const serverRequestTimeoutMs = 30_000;

const never = Number.POSITIVE_INFINITY;

/**
 * Tracks the earliest and latest time at which a token or lease may become invalid. The range grows when the response
 * to a renewal or revocation is lost.
 */
export class ExpectedLifetime {
  #expires: { readonly earliestEndMs: number; readonly latestEndMs: number };
  /**
   * Latest expiry time that an unacknowledged renewal could set. Such a renewal may still take effect after newer
   * renewals.
   */
  #maybeExpiresMs = 0;
  #revoked = { fromMs: never, byMs: never };
  #parent: ExpectedLifetime | undefined;
  #isParentSure = true;

  /** If `parent` is given, this lifetime ends no later than the parent's. */
  constructor(span: RequestTimeSpan, ttlSeconds: number, parent?: ExpectedLifetime) {
    this.#expires = computeExpiry(span, ttlSeconds);
    this.#parent = parent;
  }

  /** Time until which the token or lease must be valid. */
  get earliestEndMs(): number {
    return Math.min(this.#expires.earliestEndMs, this.#revoked.fromMs, this.#parent?.earliestEndMs ?? never);
  }

  /** Time from which the token or lease must be invalid. */
  get latestEndMs(): number {
    const withParent = this.#isParentSure ? (this.#parent?.latestEndMs ?? never) : never;
    return Math.min(Math.max(this.#expires.latestEndMs, this.#maybeExpiresMs), this.#revoked.byMs, withParent);
  }

  renewed(span: RequestTimeSpan, ttlSeconds: number): void {
    this.#expires = computeExpiry(span, ttlSeconds);
  }

  /** Records a renewal for up to `ttlSeconds` whose outcome is unknown. */
  maybeRenewed({ respondedMs: answeredMs }: RequestTimeSpan, ttlSeconds: number): void {
    this.#maybeExpiresMs = Math.max(this.#maybeExpiresMs, answeredMs + serverRequestTimeoutMs + ttlSeconds * 1_000);
  }

  revoked({ requestedMs, respondedMs: answeredMs }: RequestTimeSpan): void {
    this.#revoked = {
      fromMs: Math.min(this.#revoked.fromMs, requestedMs),
      byMs: Math.min(this.#revoked.byMs, answeredMs),
    };
  }

  maybeRevoked({ requestedMs }: RequestTimeSpan): void {
    this.#revoked = { ...this.#revoked, fromMs: Math.min(this.#revoked.fromMs, requestedMs) };
  }

  /** Records that this token became an orphan. Its parent no longer limits its lifetime. */
  orphaned(): void {
    this.#parent = undefined;
  }

  maybeOrphaned(): void {
    this.#isParentSure = false;
  }

  /** Returns whether an expiry time reported by the cluster is within the expected bounds. */
  mayExpireAt(expiresMs: number): boolean {
    const { earliestEndMs: leastMs, latestEndMs: mostMs } = this.#expires;
    return (
      expiresMs >= leastMs - clockToleranceMs && expiresMs <= Math.max(mostMs, this.#maybeExpiresMs) + clockToleranceMs
    );
  }

  /** Compares an observed state with the expected lifetime. */
  judge({ requestedMs, respondedMs: answeredMs }: RequestTimeSpan, isAlive: boolean): LifetimeCheckResult {
    if (!isAlive) return answeredMs < this.earliestEndMs - clockToleranceMs ? 'died early' : 'ok';
    // Apply no clock tolerance after a revocation, because it takes effect immediately.
    const slack = this.#isRevokedAt(requestedMs) ? 0 : clockToleranceMs;
    return requestedMs > this.latestEndMs + slack ? 'lives too long' : 'ok';
  }

  #isRevokedAt(atMs: number): boolean {
    return (
      this.#revoked.byMs < atMs || (this.#isParentSure && this.#parent !== undefined && this.#parent.#isRevokedAt(atMs))
    );
  }
}

function computeExpiry(
  { requestedMs, respondedMs: answeredMs }: RequestTimeSpan,
  ttlSeconds: number,
): { earliestEndMs: number; latestEndMs: number } {
  return { earliestEndMs: requestedMs + ttlSeconds * 1_000, latestEndMs: answeredMs + ttlSeconds * 1_000 };
}
