/** Wall-clock interval from request to response, in milliseconds. An acknowledged operation took effect within it. */
export interface Span {
  readonly askedMs: number;
  readonly answeredMs: number;
}

export type Verdict = 'right' | 'died early' | 'lives too long';

/**
 * Tolerance for log time. All nodes share this machine's clock, but the leader estimates their median from past
 * reports, and a lagging estimate delays expiry.
 */
const clockMs = 1_000;
/** Maximum time after which an abandoned request can still be applied. Matches the node's request timeout. */
export const lostForMs = 30_000;

const never = Number.POSITIVE_INFINITY;

/**
 * Bounds on when a token or lease ends, as known to its holder: it must be valid before the earliest end and invalid
 * after the latest. Lost responses widen the interval.
 */
export class Lifetime {
  #expires: { readonly leastMs: number; readonly mostMs: number };
  /** Latest expiry from a renewal with an unknown outcome, which may be applied after later renewals. */
  #maybeExpiresMs = 0;
  #taken = { fromMs: never, byMs: never };
  #parent: Lifetime | undefined;
  #isParentSure = true;

  /** If `parent` is given, this lifetime ends no later than the parent's. */
  constructor(span: Span, ttlSeconds: number, parent?: Lifetime) {
    this.#expires = expiry(span, ttlSeconds);
    this.#parent = parent;
  }

  /** Time until which the token or lease must be valid. */
  get leastMs(): number {
    return Math.min(this.#expires.leastMs, this.#taken.fromMs, this.#parent?.leastMs ?? never);
  }

  /** Time from which the token or lease must be invalid. */
  get mostMs(): number {
    const withParent = this.#isParentSure ? (this.#parent?.mostMs ?? never) : never;
    return Math.min(Math.max(this.#expires.mostMs, this.#maybeExpiresMs), this.#taken.byMs, withParent);
  }

  renewed(span: Span, ttlSeconds: number): void {
    this.#expires = expiry(span, ttlSeconds);
  }

  /** Records a renewal for up to `ttlSeconds` whose outcome is unknown. */
  maybeRenewed({ answeredMs }: Span, ttlSeconds: number): void {
    this.#maybeExpiresMs = Math.max(this.#maybeExpiresMs, answeredMs + lostForMs + ttlSeconds * 1_000);
  }

  revoked({ askedMs, answeredMs }: Span): void {
    this.#taken = { fromMs: Math.min(this.#taken.fromMs, askedMs), byMs: Math.min(this.#taken.byMs, answeredMs) };
  }

  maybeRevoked({ askedMs }: Span): void {
    this.#taken = { ...this.#taken, fromMs: Math.min(this.#taken.fromMs, askedMs) };
  }

  /** Records that the parent was revoked without its children. */
  released(): void {
    this.#parent = undefined;
  }

  maybeReleased(): void {
    this.#isParentSure = false;
  }

  /** Returns whether an expiry time reported by the cluster is within the expected bounds. */
  mayExpireAt(expiresMs: number): boolean {
    const { leastMs, mostMs } = this.#expires;
    return expiresMs >= leastMs - clockMs && expiresMs <= Math.max(mostMs, this.#maybeExpiresMs) + clockMs;
  }

  /** Compares an observed state with the expected lifetime. */
  judge({ askedMs, answeredMs }: Span, isAlive: boolean): Verdict {
    if (!isAlive) return answeredMs < this.leastMs - clockMs ? 'died early' : 'right';
    // Revocation is immediate, so no clock tolerance applies.
    const slack = this.#isTakenAt(askedMs) ? 0 : clockMs;
    return askedMs > this.mostMs + slack ? 'lives too long' : 'right';
  }

  #isTakenAt(atMs: number): boolean {
    return (
      this.#taken.byMs < atMs || (this.#isParentSure && this.#parent !== undefined && this.#parent.#isTakenAt(atMs))
    );
  }
}

function expiry({ askedMs, answeredMs }: Span, ttlSeconds: number): { leastMs: number; mostMs: number } {
  return { leastMs: askedMs + ttlSeconds * 1_000, mostMs: answeredMs + ttlSeconds * 1_000 };
}
