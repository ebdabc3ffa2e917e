import type { EncodedDecision } from '@lockstep/contract/engine';
import { nameAuthor } from '@lockstep/contract/author';
import { hasHistory } from '../../../apply/history/record-history.ts';
import type { AdmittedRequest } from '../../admitted-request.ts';
import { buildEventFacts } from '../../../apply/event-facts.ts';
import { expectWithinQuotas } from '../../quotas/namespace-quotas.ts';
import { type IdempotencyRecord, buildIdempotencyWrite } from './idempotency.ts';
import { encodeTransaction, type FactRecord, type TransactionExpectation } from '../../../apply/transaction.ts';

export interface TransactionInput {
  readonly admitted: AdmittedRequest;
  readonly decision: EncodedDecision;
  readonly idempotency: IdempotencyRecord | undefined;
  /** The facts that the server adds to those of the engine, and the preconditions of both. */
  readonly hostChanges: {
    readonly facts: readonly FactRecord[];
    readonly expects: readonly TransactionExpectation[];
    /** Whether these facts change anything besides the token's use count. */
    readonly hasGrants: boolean;
    /** Whether the request fails after its facts are recorded. */
    readonly isRefused: boolean;
    /** See `LoginFacts.hasCheckedPasscode`. */
    readonly hasCheckedPasscode: boolean;
  };
}

/** Encodes the transaction of a request: the engine's facts and events, the server's facts, and the preconditions. */
export function buildTransaction(
  { admitted, decision, idempotency, hostChanges }: TransactionInput,
  unreserved: readonly TransactionExpectation[],
): Buffer {
  const mount = admitted.mount.view.id;
  const expects = [
    ...hostChanges.expects,
    ...unreserved,
    ...expectWithinQuotas(admitted.scope, {
      limitsStorage: !admitted.route.allowedWhenDiskFull || decision.addsData === true,
      isRefused: hostChanges.isRefused,
    }),
  ];
  const { factVersion, caller } = admitted.call;
  const facts = (decision.facts ?? []).map((fact): FactRecord => ({ mount, factVersion, fact }));
  const { parentFacts = [] } = decision;
  const eventRecords = buildEventFacts(admitted.mount.view, decision.events, factVersion);
  const hasFacts = facts.length + parentFacts.length > 0;
  const all = [...facts, ...eventRecords, ...parentFacts, ...hostChanges.facts];
  return encodeTransaction({
    expects,
    restoredIndex: admitted.restoredIndex,
    decidedMs: admitted.call.now,
    facts: all,
    author:
      caller !== undefined && all.some((fact) => hasHistory(fact.mount)) ? nameAuthor(caller, factVersion) : undefined,
    // Skip the idempotency record in two cases:
    // - The request changes nothing. It is safe to repeat, and its reply may contain a token.
    // - The request was rejected. Replaying its empty reply would report success.
    idempotency:
      idempotency === undefined || hostChanges.isRefused || (!hostChanges.hasGrants && !hasFacts)
        ? undefined
        : buildIdempotencyWrite(idempotency, { admitted, decision }),
  });
}
