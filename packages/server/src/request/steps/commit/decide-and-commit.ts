import type { Reply, EncodedDecision } from '@lockstep/contract/engine';
import { isClientError, LockstepError } from '@lockstep/contract/errors';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import type { AdmittedRequest, Outcome } from '../../admitted-request.ts';
import type { Attempt } from '../../in-flight-request.ts';
import {
  hasIssuedCredentials,
  buildIssuedCredentialFacts,
  requireTokensReplaceableOnRetry,
  buildCredentialRevocationFacts,
  addCredentialsToReply,
  type IssuedCredentialFacts,
} from '../../credentials/issued-credentials.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { LogWriter } from '../../runtime-interfaces.ts';
import type { IdempotentOutcome } from '../../../apply/idempotency.ts';
import { createClientDisconnectedError } from '../../../offload/client-disconnected.ts';
import type { WriteOutcome } from '../../../apply/pending-writes.ts';
import { chargeIssuanceLimit, type IssuanceCharge } from '../../credentials/charge-issuance.ts';
import { isUnauthenticated } from '../../wrapping/public-wrapping.ts';
import { replayReply, findIdempotencyRecord, requireNewerAttempt, requireRevocable } from './idempotency.ts';
import { ConflictError } from '../../conflicts/conflict-error.ts';
import { buildDeclaredValuesDeletion } from './delete-declared-values.ts';
import { runEffects } from './run-effects.ts';
import {
  encodeTransaction,
  type FactRecord,
  type TransactionExpectation,
  type FactApplyResult,
} from '../../../apply/transaction.ts';
import { requireKeyReplicated } from '../../standby/await-standby.ts';
import { type TransactionInput, buildTransaction } from './build-transaction.ts';
import { describeLoginUse } from '../../inventory/request-use.ts';
import type { RecordOptions } from '../../replication/replicated-log.ts';
import { getTenantId, getTurnKey } from '../../scope.ts';
import { isPlainRead } from '@lockstep/contract/read-set';
import { checkPreconditions } from './check-preconditions.ts';
import { isAbsence, issueStateToken } from './state-token.ts';

/** Maximum size of a transaction for which `Decision.isCheapToApply` counts. */
const cheapTransactionBytesMax = 8_192;
/** Maximum expectations of such a transaction. Apply reads a key for each, and a caller in many groups has hundreds. */
const cheapTransactionExpectsMax = 64;

/** A handler's decision, with the credentials that the server issues for it. Nothing of it is recorded yet. */
interface Draft {
  readonly decision: EncodedDecision;
  /** The preconditions of the request's admission, and of the handler's reads. */
  readonly expects: readonly TransactionExpectation[];
  /** The token or lease that the decision grants. */
  readonly grants: IssuedCredentialFacts;
  /** The outcome of an earlier attempt with the same idempotency key, if one was applied. */
  readonly previous: IdempotentOutcome | undefined;
  /** The preconditions for replacing the tokens of that attempt. */
  readonly replaceable: readonly TransactionExpectation[];
}

/** What the server adds to the engine's facts. */
type HostChanges = TransactionInput['hostChanges'] & { readonly spendsTokenUse: boolean };

/**
 * Runs the route's handler, commits its decision with the credentials that it issues, and runs its effects. Returns
 * `retry` if the attempt changed nothing and the request must be admitted again, for example after a conflict.
 *
 * Every request runs this function. Its phases share one body, because an async function for each would allocate a
 * promise. `benchmarks/src/allocation` has the budgets.
 */
export async function decideAndCommit(runtime: Runtime, attempt: Attempt): Promise<Outcome> {
  const { request, admitted, inFlight } = attempt;
  const { call } = admitted;

  // 1. Replay. A repeated request gets the reply of the applied attempt, or prepares to replace its credentials.
  const idempotency = findIdempotencyRecord(runtime, request, admitted);
  inFlight.firstIdempotencyVersion ??= idempotency?.version;
  const previous = idempotency?.outcome;
  if (idempotency !== undefined && previous !== undefined) {
    if (isReplayable(admitted, previous))
      return { kind: 'completed', reply: await replayReply(runtime, previous, call.now) };
    await requireNewerAttempt(request, idempotency, inFlight.firstIdempotencyVersion);
    inFlight.progress.notePreconditionsMet();
  }
  const replaceable = requireTokensReplaceableOnRetry(runtime, previous?.results ?? [], call.now);

  // 2. Decide. The handler changes nothing. An applied attempt has already met the request's preconditions.
  if (inFlight.isConditional && !inFlight.progress.hasMetPreconditions) {
    try {
      inFlight.progress.notePreconditions(await checkPreconditions(runtime, attempt));
    } catch (error) {
      // The check may have seen the change of a concurrent attempt with the same idempotency key.
      if (findIdempotencyRecord(runtime, request, admitted)?.version !== idempotency?.version) return { kind: 'retry' };
      throw error;
    }
  }
  const decision = await runHandler(runtime, attempt, previous?.results);
  if ('conflict' in decision) return { kind: 'retry', conflict: decision.conflict };
  // Only the handler knows a login's role, so the quota of that role could not be charged earlier.
  if (decision.login !== undefined) await attempt.chargeRoleQuota(inFlight.login.role ?? '');
  inFlight.trace?.endStep('handle');
  if (inFlight.wantsStateToken && isPlainRead(decision))
    inFlight.stateToken = issueStateToken(runtime, attempt, { reply: resolveReply(decision, []) });
  if (idempotency !== undefined) requireRevocable(decision);
  requireTimeToRecord(attempt);

  // 3. Charge. The server builds the token or lease, and counts it against the issuance limit. It may refuse both.
  const expects = [...admitted.expects, ...admitted.reads.takeForDecision(call.mount.id, decision)];
  if (inFlight.progress.preconditions !== undefined) expects.push(...inFlight.progress.preconditions);
  const grants = buildIssuedCredentialFacts(runtime, {
    request,
    admitted,
    decision,
    login: inFlight.login,
    expects,
    previous: previous?.results ?? [],
  });
  const draft: Draft = { decision, expects, grants, previous, replaceable };
  const charged = chargeIssuanceLimit(runtime, admitted, draft);
  // The issuance limit precedes the MFA check: its error does not depend on the passcode, and so spends none.
  if (charged.refusal !== undefined)
    return await refuseGrant(runtime, attempt, draft, { error: charged.refusal, bookkeeping: [] });
  if (grants.refusal !== undefined)
    return await refuseGrant(runtime, attempt, draft, { error: grants.refusal, bookkeeping: grants.bookkeeping });
  const hostChanges = buildHostChanges(runtime, admitted, draft, charged);

  // 4. Record. One transaction holds all facts. A request that has none only checks its preconditions.
  const isEmpty = countFacts(decision, hostChanges) === 0;
  if (!isEmpty && attempt.audited.flushRequest !== undefined) await attempt.audited.flushRequest();
  const needsLog = !isEmpty || isGuessableLogin(admitted, decision);
  if (!needsLog && inFlight.prerequisites.unconfirmedTerm !== undefined) await inFlight.prerequisites.confirmState();
  const outcome = needsLog
    ? toOutcome(await recordDecision(runtime, attempt, { decision, idempotency, hostChanges }), decision)
    : completeWithoutWrite(runtime, admitted, decision, expects);
  inFlight.trace?.endStep('record');
  if (outcome.kind === 'over-quota')
    return await refuseGrant(runtime, attempt, draft, { error: outcome.error, bookkeeping: grants.bookkeeping });
  if (outcome.kind === 'retry') return outcome;
  markCommitted(runtime, attempt, hostChanges);
  if (hasOwnFacts(decision) || hostChanges.hasGrants) inFlight.progress.notePreconditionsMet();
  // A handler's refusal has facts too, such as the count of a failed login. It is thrown once they are recorded.
  if (decision.refusal !== undefined) throw decision.refusal;
  recordLoginUse(runtime, admitted, draft);
  if (decision.hasKeyFact === true) await requireKeyReplicated(runtime, call.now);

  // 5. Run effects. They change other systems, so they start only after the lease that undoes them is recorded.
  if (decision.effect === undefined) return buildCompletion(draft, outcome.reply);
  await inFlight.prerequisites.wait();
  return await runEffects(runtime, { ...attempt, decision, lease: grants.lease }).then(
    (reply) => buildCompletion(draft, reply),
    (error: unknown) => toEffectRetry(error, isEmpty),
  );
}

/** Reports whether a repeated request gets the earlier reply. The reply with a token or lease is never stored. */
function isReplayable({ route }: AdmittedRequest, previous: IdempotentOutcome): boolean {
  return route.onRepeat === 'replay' && !hasIssuedCredentials(previous.results);
}

/** A write proposed after the deadline would have an unknown outcome, and no client would be waiting for it. */
function requireTimeToRecord({ deadline }: Attempt): void {
  if (performance.now() > deadline)
    throw new LockstepError('deadline-exceeded', 'the node was too busy to decide this in time; nothing was changed');
}

/**
 * Collects the server's facts, and the preconditions of the whole transaction. The facts revoke the credentials of an
 * earlier attempt, delete the declared values of a deleted object, store the new credentials, and count the token's
 * use and the issuance.
 */
function buildHostChanges(
  runtime: Runtime,
  admitted: AdmittedRequest,
  { decision, expects, grants, previous, replaceable }: Draft,
  charged: IssuanceCharge,
): HostChanges {
  const { route } = admitted;
  const isRefused = decision.refusal !== undefined;
  // Public routes don't count against a token's use limit.
  const use = runtime.buildTokenUse(route.isPublic ? undefined : admitted.token);
  const superseded =
    previous !== undefined && route.onRepeat === 'replay' && !isRefused
      ? buildCredentialRevocationFacts(runtime, admitted.scope, previous.results)
      : [];
  const forgotten = isRefused ? [] : buildDeclaredValuesDeletion(runtime, admitted);
  return {
    facts: [...superseded, ...forgotten, ...grants.facts, ...use.facts, ...charged.facts],
    expects: [...expects, ...replaceable, ...grants.expects, ...use.expects, ...charged.expects],
    hasGrants: grants.facts.length > 0,
    isRefused,
    hasCheckedPasscode: grants.hasCheckedPasscode,
    spendsTokenUse: use.facts.length > 0,
  };
}

function countFacts({ facts, parentFacts }: EncodedDecision, hostChanges: HostChanges): number {
  return (facts?.length ?? 0) + (parentFacts?.length ?? 0) + hostChanges.facts.length;
}

function hasOwnFacts({ facts, parentFacts }: EncodedDecision): boolean {
  return (facts?.length ?? 0) + (parentFacts?.length ?? 0) > 0;
}

/** Ends the request's turn among conflicting ones, and notes the commit for the later steps. */
function markCommitted(runtime: Runtime, { request, admitted, inFlight }: Attempt, hostChanges: HostChanges): void {
  inFlight.retrier.endTurn();
  runtime.deferredResponses.markCommitted(admitted.reads);
  if (hostChanges.spendsTokenUse) runtime.chargedRequests.add(request);
}

/** Adds a login that has issued a token to the access inventory. */
function recordLoginUse(runtime: Runtime, admitted: AdmittedRequest, { decision, grants }: Draft): void {
  const token = grants.login?.issued;
  if (token === undefined) return;
  const use = describeLoginUse(runtime, admitted, decision, token);
  if (use !== undefined) runtime.uses.record(use);
}

function buildCompletion({ decision, grants }: Draft, reply: Reply): Outcome {
  const delivered = decision.lease?.endsWithEffect === true ? { ...grants, lease: undefined } : grants;
  return {
    kind: 'completed',
    leased: delivered.lease,
    revision: decision.revision,
    reply: addCredentialsToReply(reply, delivered),
  };
}

/**
 * An effect without initial facts continues from the stored state, so a request whose step has a conflict can run
 * again.
 */
function toEffectRetry(error: unknown, isEmpty: boolean): Outcome {
  const conflict = isEmpty && error instanceof ConflictError ? error.conflict : undefined;
  if (conflict === undefined || !('key' in conflict)) throw error;
  return { kind: 'retry', conflict };
}

/**
 * Reports whether a lockout protects the login. Such a login goes through the log even if it stores nothing.
 * Otherwise a right guess would succeed while wrong ones cannot be counted, as on a full disk.
 */
function isGuessableLogin({ engine, call }: AdmittedRequest, { login }: EncodedDecision): boolean {
  return login !== undefined && engine.buildUnlockFact !== undefined && call.mount.lockout?.isOff !== true;
}

/**
 * Returns the handler's decision, or a conflict if it refuses a write after a key that it read has changed. A handler
 * that yields can see a part of another request's changes, and its error would then describe a state that never
 * existed.
 */
async function runHandler(
  runtime: Runtime,
  attempt: Attempt,
  supersedes: IdempotentOutcome['results'] | undefined,
): Promise<EncodedDecision | { readonly conflict: TransactionExpectation }> {
  const { request, admitted, inFlight } = attempt;
  const { route, call, reads, fields } = admitted;
  const { noteLogin, progress, prerequisites } = inFlight;
  const key = getTurnKey(admitted.scope, admitted.token?.id);
  const turns = { key, wait: (): Promise<void> => runtime.scheduler.waitForTurn(key) };
  const handle = (): ReturnType<typeof route.handle> =>
    route.handle({ ...call, noteLogin, supersedes }, fields as never);
  const signal = route.isPriority ? undefined : request.signal;
  const waitForPrerequisites = async (): Promise<void> => {
    await prerequisites.wait();
    if (signal?.aborted === true && !progress.hasWritten) throw createClientDisconnectedError();
  };
  const decide = (): Promise<EncodedDecision> =>
    runtime.trackReadsAsync(reads, () => withWorkBudget(handle, turns), { progress, waitForPrerequisites });
  const kind = isUnauthenticated(admitted) ? 'unauthenticated' : 'authenticated';
  try {
    return await runtime.scheduler.run(kind, getNetworkPrefix(request), signal, decide);
  } catch (error) {
    if (inFlight.wantsStateToken && isAbsence(error))
      inFlight.stateToken = issueStateToken(runtime, attempt, { error });
    // The handler's own transaction has lost a race. The next attempt reports whether the named state has changed.
    const unmet =
      error instanceof ConflictError && runtime.findUnmetExpectation(progress.preconditions ?? [], call.now);
    if (unmet) return { conflict: unmet };
    // A repeated login would count twice toward the lockout of an external directory.
    const isWrite = route.operation !== 'read' && route.operation !== 'list' && !route.isPublic;
    if (!isWrite || progress.hasWritten || !isClientError(error)) throw error;
    const versions = reads.take<never>([]).filter((expect) => expect.kind === 'unchanged');
    const conflict = runtime.findUnmetExpectation([...versions, ...(progress.preconditions ?? [])], call.now);
    if (conflict === undefined) throw error;
    return { conflict };
  }
}

/** Proposes a decision's transaction, unless its client has disconnected and would never receive the result. */
async function recordDecision(
  runtime: LogWriter,
  { request, admitted, deadline, inFlight: { retrier, progress, prerequisites } }: Attempt,
  input: Omit<TransactionInput, 'admitted'>,
): Promise<WriteOutcome> {
  await prerequisites.requestLine;
  const { isPriority, allowedWhenDiskFull } = admitted.route;
  // The facts of a refusal, such as a failed login, must count in any case.
  if (request.signal.aborted && !isPriority && !input.hostChanges.isRefused) throw createClientDisconnectedError();
  if (admitted.implied !== undefined) await admitted.implied.audit();
  // No reservation delays a revocation, a deletion or the count of a failed login.
  const unreserved = input.decision.ignoresConflicts === undefined ? retrier.expectUnreserved() : [];
  const transaction = buildTransaction({ ...input, admitted }, unreserved);
  // A revocation must not wait for a write of each token in its namespace.
  const tenant = `${isPriority ? 'priority/' : ''}${getTenantId(admitted.scope)}`;
  const onlyInTerm = prerequisites.unconfirmedTerm;
  const options: RecordOptions =
    isGuess(admitted, input) || isCheapToApply(input, transaction.length, request.items?.length ?? 1)
      ? { allowedWhenDiskFull, onlyInTerm, skipsProposalWindow: true }
      : { allowedWhenDiskFull, onlyInTerm, shareKeys: [tenant, admitted.token?.id ?? ''] };
  const recorded = await runtime.record(transaction, deadline, options);
  if (recorded.kind !== 'applied') return recorded;
  // If another leader had committed anything before the request arrived, this entry could not have committed.
  prerequisites.noteConfirmed();
  progress.advance(getStageAfterCommit(input.decision));
  return recorded;
}

/**
 * A committed decision is only a part of its request if an effect must follow, or a lease must be delivered. The facts
 * of a refusal, such as the count of failed logins, are not what the client asked for.
 */
function getStageAfterCommit({ refusal, effect, lease }: EncodedDecision): 'partial' | 'applied' {
  return refusal === undefined && effect === undefined && lease === undefined ? 'applied' : 'partial';
}

/**
 * Reports whether the transaction records the check of a password or passcode. If a wrong guess waited, a right one
 * could overtake its count. If a right one waited, its delay would identify it despite the lockout.
 */
function isGuess(admitted: AdmittedRequest, { decision, hostChanges }: Omit<TransactionInput, 'admitted'>): boolean {
  const { isRefused, hasCheckedPasscode } = hostChanges;
  return decision.isGuess === true || isRefused || hasCheckedPasscode || isGuessableLogin(admitted, decision);
}

function isCheapToApply(
  { decision, hostChanges }: Omit<TransactionInput, 'admitted'>,
  bytes: number,
  items: number,
): boolean {
  const isPlainLogin = decision.login !== undefined && (decision.facts?.length ?? 0) === 0;
  const isSmall =
    bytes <= items * cheapTransactionBytesMax && hostChanges.expects.length <= items * cheapTransactionExpectsMax;
  return (decision.isCheapToApply ?? isPlainLogin) && isSmall;
}

/** The server's refusal of a decision that the handler has accepted. */
interface GrantRefusal {
  readonly error: LockstepError;
  /** The server's part of a login's bookkeeping. */
  readonly bookkeeping: readonly FactRecord[];
}

/**
 * Throws the refusal. A login first commits its bookkeeping, and any other request writes nothing. The error of a login
 * shows that its password is correct, so its preconditions go through the log even without facts. Otherwise concurrent
 * guesses would bypass the lockout.
 */
async function refuseGrant(
  runtime: LogWriter,
  { admitted, deadline, inFlight }: Attempt,
  draft: Draft,
  { error, bookkeeping }: GrantRefusal,
): Promise<Outcome> {
  const { decision } = draft;
  if (decision.login === undefined) throw error;
  await inFlight.prerequisites.wait();
  const { restoredIndex, route, call } = admitted;
  // Clients repeat these logins by themselves, later or without the key, and need their credential for that.
  const isRepeated =
    error.code === 'rate-limited' || error.subcode === 'clock-step' || error.field === 'idempotency-key';
  const spent = isRepeated ? [] : (decision.facts ?? []);
  const facts = [
    ...spent.map((fact) => ({ mount: call.mount.id, factVersion: call.factVersion, fact })),
    ...bookkeeping,
  ];
  const expects = [...draft.expects, ...draft.grants.expects];
  const transaction = encodeTransaction({ expects, facts, idempotency: undefined, restoredIndex, decidedMs: call.now });
  const options = { allowedWhenDiskFull: route.allowedWhenDiskFull, skipsProposalWindow: true };
  const recorded = await runtime.record(transaction, deadline, options);
  const outcome = toOutcome(recorded, decision);
  if (outcome.kind === 'retry') return outcome;
  throw error;
}

/**
 * Completes a request that writes nothing. Its preconditions are checked here, because it never goes through the Raft
 * log.
 */
function completeWithoutWrite(
  runtime: Pick<Runtime, 'restoredIndex' | 'findUnmetExpectation'>,
  admitted: AdmittedRequest,
  decision: EncodedDecision,
  expects: readonly TransactionExpectation[],
): Outcome {
  if (admitted.restoredIndex !== runtime.restoredIndex) return { kind: 'retry' };
  const conflict = runtime.findUnmetExpectation(expects, admitted.call.now);
  if (conflict !== undefined) return { kind: 'retry', conflict };
  return { kind: 'completed', reply: resolveReply(decision, []) };
}

function toOutcome(
  recorded: WriteOutcome,
  decision: EncodedDecision,
): Outcome | { readonly kind: 'over-quota'; readonly error: LockstepError } {
  switch (recorded.kind) {
    case 'applied':
      return { kind: 'completed', reply: resolveReply(decision, recorded.results) };
    case 'conflict':
      if (recorded.expect.kind === 'quota-exceeded')
        return { kind: 'over-quota', error: new LockstepError('rate-limited', recorded.expect.message) };
      return { kind: 'retry', conflict: recorded.expect };
    case 'not-appended':
      return { kind: 'retry' };
    case 'failed':
      throw new LockstepError('internal', `mount ${recorded.mount} could not apply the change; nothing was changed`, {
        cause: recorded.cause,
      });
    case 'unknown':
      throw new LockstepError(
        'outcome-unknown',
        `the outcome of this write is unknown: ${recorded.reason}; read before writing again, or repeat it with the same idempotency key`,
      );
    default:
      return recorded satisfies never;
  }
}

function resolveReply(decision: EncodedDecision, results: readonly FactApplyResult[]): Reply {
  return typeof decision.reply === 'function' ? decision.reply(results) : decision.reply;
}
