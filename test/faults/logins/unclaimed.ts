import { serverRequestTimeoutMs, type RequestTimeSpan } from './lifetime.ts';

/** A request whose response was lost. It may have created a token or lease that no client holds. */
export interface RequestWithLostResponse {
  readonly path: string;
  readonly span: RequestTimeSpan;
}

/** A token or lease that exists in the cluster but that no client holds. */
export interface UndeliveredCredential {
  readonly name: string;
  readonly path: string;
  readonly createdMs: number;
}

/** Tolerance for reported creation times, which come from the cluster's clock and are rounded to whole seconds. */
const clockToleranceMs = 2_000;

/**
 * Matches credentials to requests whose responses were lost, by path and time. Returns the credentials without a match.
 * Each request matches at most one credential.
 */
export function findUnaccountedCredentials(
  credentials: readonly UndeliveredCredential[],
  lost: readonly RequestWithLostResponse[],
): readonly UndeliveredCredential[] {
  const left = [...lost].sort((a, b) => a.span.respondedMs - b.span.respondedMs);
  return [...credentials]
    .sort((a, b) => a.createdMs - b.createdMs)
    .filter(({ path, createdMs: madeMs }) => {
      const at = left.findIndex(
        (one) =>
          one.path === path &&
          madeMs >= one.span.requestedMs - clockToleranceMs &&
          madeMs <= one.span.respondedMs + serverRequestTimeoutMs + clockToleranceMs,
      );
      if (at >= 0) left.splice(at, 1);
      return at < 0;
    });
}
