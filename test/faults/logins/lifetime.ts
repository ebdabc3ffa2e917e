/** From when something was asked until it was answered: somewhere in between the log did it. Wall clock, in milliseconds. */
export interface Span {
  readonly askedMs: number;
  readonly answeredMs: number;
}

export type Verdict = 'right' | 'died early' | 'lives too long';

/**
 * The log's time is the median of the nodes' clocks, which a leader estimates from what it last heard; here all have this process's clock.
 * An estimate that lags behind lets something live longer by as much.
 */
const clockMs = 1_000;
/** A request that nobody waits for any more is carried out within this time, or never: a node gives it as long. */
export const lostForMs = 30_000;

const never = Number.POSITIVE_INFINITY;

/**
 * When a token or a lease ends, as far as its holder can know: it lives for certain until one moment, and is gone for certain from another
 * one on. Answers that were lost widen what lies in between, and nothing else does.
 */
export class Lifetime {
  #expires: { readonly leastMs: number; readonly mostMs: number };
  /** By a renewal whose answer was lost, and which may still come after others. */
  #maybeExpiresMs = 0;
  #taken = { fromMs: never, byMs: never };
  #parent: Lifetime | undefined;
  #isParentSure = true;

  /** It also ends with its parent, if it has one. */
  constructor(span: Span, ttlSeconds: number, parent?: Lifetime) {
    this.#expires = expiry(span, ttlSeconds);
    this.#parent = parent;
  }

  /** Until then it must live. */
  get leastMs(): number {
    return Math.min(this.#expires.leastMs, this.#taken.fromMs, this.#parent?.leastMs ?? never);
  }

  /** From then on it must be gone. */
  get mostMs(): number {
    const withParent = this.#isParentSure ? (this.#parent?.mostMs ?? never) : never;
    return Math.min(Math.max(this.#expires.mostMs, this.#maybeExpiresMs), this.#taken.byMs, withParent);
  }

  renewed(span: Span, ttlSeconds: number): void {
    this.#expires = expiry(span, ttlSeconds);
  }

  /** The answer was lost: it may have been renewed, for at most this long. */
  maybeRenewed({ answeredMs }: Span, ttlSeconds: number): void {
    this.#maybeExpiresMs = Math.max(this.#maybeExpiresMs, answeredMs + lostForMs + ttlSeconds * 1_000);
  }

  revoked({ askedMs, answeredMs }: Span): void {
    this.#taken = { fromMs: Math.min(this.#taken.fromMs, askedMs), byMs: Math.min(this.#taken.byMs, answeredMs) };
  }

  maybeRevoked({ askedMs }: Span): void {
    this.#taken = { ...this.#taken, fromMs: Math.min(this.#taken.fromMs, askedMs) };
  }

  /** Its parent was revoked alone. */
  released(): void {
    this.#parent = undefined;
  }

  maybeReleased(): void {
    this.#isParentSure = false;
  }

  /** Whether the end that it tells of itself can be right, by the log's clock. */
  mayExpireAt(expiresMs: number): boolean {
    const { leastMs, mostMs } = this.#expires;
    return expiresMs >= leastMs - clockMs && expiresMs <= Math.max(mostMs, this.#maybeExpiresMs) + clockMs;
  }

  /** Holds an answer about it against what must be. */
  judge({ askedMs, answeredMs }: Span, isAlive: boolean): Verdict {
    if (!isAlive) return answeredMs < this.leastMs - clockMs ? 'died early' : 'right';
    // What was taken back is gone at once, whatever the clocks say.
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
