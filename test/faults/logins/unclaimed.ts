import { lostForMs, type Span } from './lifetime.ts';

/** A request whose response was lost. It may have created a token or lease that no client holds. */
export interface Lost {
  readonly path: string;
  readonly span: Span;
}

/** A token or lease that exists in the cluster but that no client holds. */
export interface Made {
  readonly name: string;
  readonly path: string;
  readonly madeMs: number;
}

/** Tolerance for creation times, which are whole seconds of log time. */
const clockMs = 2_000;

/**
 * Returns the credentials that no lost request explains. Each request explains at most one, and the candidate that ends
 * first is matched first.
 */
export function unclaimed(made: readonly Made[], lost: readonly Lost[]): readonly Made[] {
  const left = [...lost].sort((a, b) => a.span.answeredMs - b.span.answeredMs);
  return [...made]
    .sort((a, b) => a.madeMs - b.madeMs)
    .filter(({ path, madeMs }) => {
      const at = left.findIndex(
        (one) =>
          one.path === path &&
          madeMs >= one.span.askedMs - clockMs &&
          madeMs <= one.span.answeredMs + lostForMs + clockMs,
      );
      if (at >= 0) left.splice(at, 1);
      return at < 0;
    });
}
