// The optional members of `Decision` (decision.ts) that few handlers return, grouped by purpose.
import type { ParentFact } from './delegation.ts';
import type { LoginGrant } from './login-grant.ts';
import type { Expectation } from './expectation.ts';
import type { SecretRevision } from './secret-revision.ts';

/** The members of a `Decision` with which an auth method logs a client in, or an engine checks a guess. */
export interface DecisionLoginMembers<Fact> {
  /** The identity that a login authenticated. The server issues a token for it and returns the token to the client. */
  readonly login?: LoginGrant;
  /**
   * Facts that are recorded only when `login` is complete, such as the reset of a lockout counter. The `facts` of a
   * login are its bookkeeping, such as the use of a secret ID, and are recorded even if a later step refuses the login.
   */
  readonly completionFacts?: readonly Fact[];
  /**
   * True if the `completionFacts` replace the user's password. The login then ends the earlier logins of its alias. It
   * fails if the facts become outdated while it awaits MFA; those of another login are dropped.
   */
  readonly changesPassword?: boolean;
  /**
   * True if the facts record a right or wrong guess under a lockout. They then never wait behind other writes, where
   * the two could fail differently without being counted. A login does not need it.
   */
  readonly isGuess?: boolean;
}

/** The members of a `Decision` that change what its transaction holds, or how the server admits it. */
export interface DecisionTransactionMembers {
  /**
   * Preconditions that the reads do not imply, such as a counter's bound. The server adds an `unchanged` expectation
   * for every other key that the handler read.
   */
  readonly expects?: readonly Expectation[];
  /** The reason why the facts are recorded even if a key that the handler read has changed. `expects` still applies. */
  readonly ignoresConflicts?: string;
  /** Facts of other mounts that are recorded with `facts`. See `Call.delegation`. */
  readonly parentFacts?: readonly ParentFact[];
  /**
   * Applies a namespace's storage quota although the route is `allowedWhenDiskFull`, because the facts store new data.
   */
  readonly addsData?: boolean;
  /**
   * Skips the dry run in which the server measures the cost of applying the facts. Set it only on a frequent request
   * whose facts touch a few small records, whatever the state holds. See docs/design/apply-cost.md.
   */
  readonly isCheapToApply?: boolean;
}

/** The members of a `Decision` that say how the secret or credential in its reply is tracked. */
export interface DecisionTrackingMembers {
  /** The version of a stored secret that the reply holds. The access inventory records it. */
  readonly revision?: SecretRevision;
  /**
   * True if the server keeps no record of the issued credential, as with a batch token. Such requests may not use an
   * idempotency key, because a retry could not find the original credential.
   */
  readonly isUntracked?: boolean;
}
