import type { LockstepError } from './errors.ts';
import type { EngineEvent } from './engine-event.ts';
import type { JsonObject } from './base/json.ts';
import type { DecisionLoginMembers, DecisionTrackingMembers, DecisionTransactionMembers } from './decision-members.ts';
import type { Reply } from './reply.ts';
import type { Call } from './call.ts';

/**
 * A handler's result: the facts to record, and the reply to send once they are applied. Most handlers return only
 * `facts` and `reply`. The interfaces that this one extends hold the optional members for special cases.
 */
export interface Decision<Fact>
  extends DecisionLoginMembers<Fact>,
    DecisionTransactionMembers,
    DecisionTrackingMembers {
  readonly facts?: readonly Fact[];
  /**
   * The reply, or a function that builds the reply from the `apply` result of each fact. The function must return
   * `results[0]` unchanged as `data`, because an idempotent retry is answered with `results[0]`.
   */
  readonly reply: Reply | ((results: readonly (JsonObject | undefined)[]) => Reply);
  /** Events sent to subscribers once the facts are applied; see `withEventOnSuccess`. */
  readonly events?: readonly EngineEvent[];
  /**
   * True if the reply contains a secret that is not written to the Raft log. The reply cannot be replayed, so a retry
   * with the same idempotency key is rejected.
   */
  readonly isSecret?: boolean;
  /** Requests a lease. The server creates it and adds it to the reply. */
  readonly lease?: LeaseGrant;
  /**
   * Callback that changes an external system, for example by creating a database user. It runs at most once, after the
   * facts and the lease (`call.lease`) are committed. The facts that it returns are committed too, and its reply goes
   * to the client. If it throws, the lease ends immediately.
   */
  readonly effect?: (call: Call) => Promise<EffectDecision<Fact>>;
  /** An error to return after the facts are recorded, such as a failed login that counts toward a lockout. */
  readonly refusal?: LockstepError;
}

/** The result of {@link Decision.effect}. */
export interface EffectDecision<Fact> extends Decision<Fact> {
  /**
   * Deletes the request's lease with the facts, without a revocation. Set it together with `refusal`, and only if it is
   * certain that the external system has not changed.
   */
  readonly cancelsLease?: true;
}

/** The terms of a lease that a handler requests for a credential. */
export interface LeaseGrant {
  /** Requested TTL; 0 uses the mount's default. */
  readonly ttlSeconds: number;
  /** The maximum lifetime, including renewals; 0 uses the mount's maximum. */
  readonly maxTtlSeconds: number;
  readonly isRenewable: boolean;
  /** True if only the request's effect uses the credential. The lease is then revoked, and is not in the reply. */
  readonly endsWithEffect?: true;
  /** The data that `renew` and `revoke` need to identify the credential. Stored encrypted. */
  readonly payload: Uint8Array;
}
