/** Wall-clock interval from request to response, in milliseconds. An acknowledged operation took effect within it. */
export interface RequestTimeSpan {
  readonly requestedMs: number;
  readonly respondedMs: number;
}

export type LifetimeVerdict = 'ok' | 'died early' | 'lives too long';

/**
 * Allowed difference between this machine's clock and the timestamps in the Raft log. The leader estimates the time
 * from the nodes' earlier clock reports, so it can lag and delay expiry.
 */
const clockToleranceMs = 1_000;
/** Maximum time after which an abandoned request can still be applied. Matches the node's request timeout. */
export const abandonedRequestApplyDelayMsMax = 30_000;

const never = Number.POSITIVE_INFINITY;

/**
 * Bounds on when a token or lease ends, as known to its holder: it must be valid before the earliest end and invalid
 * after the latest. Lost responses widen the interval.
 */
export class ExpectedLifetime {
  #expires: { readonly earliestEndMs: number; readonly latestEndMs: number };
  /** Latest expiry from a renewal with an unknown outcome, which may be applied after later renewals. */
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
    this.#maybeExpiresMs = Math.max(
      this.#maybeExpiresMs,
      answeredMs + abandonedRequestApplyDelayMsMax + ttlSeconds * 1_000,
    );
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

  /** Records that the parent was revoked without its children. */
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
  judge({ requestedMs, respondedMs: answeredMs }: RequestTimeSpan, isAlive: boolean): LifetimeVerdict {
    if (!isAlive) return answeredMs < this.earliestEndMs - clockToleranceMs ? 'died early' : 'ok';
    // Revocation is immediate, so no clock tolerance applies.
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
