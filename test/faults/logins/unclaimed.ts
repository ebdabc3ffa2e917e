import { lostForMs, type Span } from './lifetime.ts';

/** A request for a token or a lease whose answer was lost: there may be one that nobody holds. */
export interface Lost {
  readonly path: string;
  readonly span: Span;
}

/** What nobody holds, as the cluster tells of it. */
export interface Made {
  readonly name: string;
  readonly path: string;
  readonly madeMs: number;
}

/** Times are told in whole seconds, by another clock. */
const clockMs = 2_000;

/** What no lost request can have made: each made one at most. Of those that may have made it, the one that ends first takes it. */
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
