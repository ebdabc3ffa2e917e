import { setTimeout } from 'node:timers/promises';
import { mfaHeader } from '@lockstep/auth/identity/mfa/parse-passcodes';
import { readSalt } from '@lockstep/auth/token/token-id';
import type { Decision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isEmptyValue } from '@lockstep/contract/unsupported-field';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import type { AdmittedRequest } from '../admitted-request.ts';
import { admitRequest } from './3-admit/admit-request.ts';
import type { FactApplyResult } from '../../apply/apply-transaction.ts';
import type { ApiResponse, ApiRequest } from '../api-request.ts';
import {
  hasIssuedCredentials,
  buildIssuedCredentialFacts,
  requireTokensReplaceableOnRetry,
  buildCredentialRevocationFacts,
  addCredentialsToReply,
} from './4-commit/issued-credentials.ts';
import type { Host } from '../host.ts';
import type { LogWriter, StateReader } from '../host-interfaces.ts';
import type { HostFeatures } from '../host-features.ts';
import { type IdempotentOutcome, readIdempotencyRecord, idempotencyRecordStorageKey } from '../../apply/idempotency.ts';
import { transactionAttemptsMax, idempotencyReplyBytesMax, clientDisconnectCheckDelayMs } from '../../limits.ts';
import { internalMountId, clusterMounts } from '@lockstep/storage/mounts';
import { createClientDisconnectedError } from '../../offload/handler-queue.ts';
import type { WriteOutcome } from '../../apply/pending-writes.ts';
import { buildEventFacts } from '../../apply/event-facts.ts';
import { chargeIssuanceLimit } from './4-commit/charge-issuance.ts';
import { chargeRateLimitQuota, createRoleQuotaCharger } from './2-limit/charge-quota.ts';
import { expectWithinQuotas } from '../namespace-quotas.ts';
import { isUnauthenticated } from '../wrapping/public-wrapping.ts';
import { requireWrappable } from '../wrapping/wrapping-token.ts';
import { replayReply } from './4-commit/replay-reply.ts';
import { runEffects } from './4-commit/run-effects.ts';
import { finalizeResponse } from './5-respond/finalize-response.ts';
import { consumeTokenUseOnFailure, type RequestProgressAtFailure } from './4-commit/token-uses.ts';
import { encodeTransaction, type FactRecord, type TransactionExpectation } from '../../apply/transaction.ts';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import type { IdempotencyRequest } from '@lockstep/contract/log.generated';
import type { RequestTrace } from '../../telemetry/tracing/request-trace.ts';
import { getRequestDeadline } from '../../apply/wait.ts';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import type { RequestAuditWriter } from '../audit/request-auditor.ts';
import { encodeNamespaceId, type TimeMs } from '@lockstep/contract/ids';
import { describeLoginFailure } from '../login/login-failures.ts';
import { type ScopedRequest, rootScope } from '../scope.ts';
import { type Resolution, resolveRequest, resolveRoute } from './1-resolve/resolve-request.ts';
import { requireKeyReplicated } from '../standby/await-standby.ts';

/**
 * Handles a request that needs the replicated state. The steps are:
 * 1. Wait until the local state is up to date, and resolve the namespace, the route and its parameters.
 * 2. Check the token and its policies, and audit the request.
 * 3. Run the handler and commit its writes.
 * 4. Audit the response.
 *
 * Never throws: errors are returned as replies, and are audited when auditing is available.
 */
export async function handleRequest(host: Host, received: ApiRequest, trace?: RequestTrace): Promise<ApiResponse> {
  const deadline = getRequestDeadline(received, performance.now());
  let begun: BegunRequest | undefined;
  let progress: RequestProgressAtFailure | undefined;
  let admitted: AdmittedRequest | undefined;
  let subject: LoginRoleAndUser = {};
  const noteLogin = (noted: LoginRoleAndUser): void => {
    subject = { ...subject, ...noted };
  };
  try {
    for (let attempt = 1; attempt <= transactionAttemptsMax; attempt++) {
      const startMs = performance.now();
      const now = await host.confirmRead(deadline);
      trace?.endStep('confirm-read');
      begun ??= beginRequest(host, received, now);
      const { request, audited, chargeRoleQuota } = begun;
      const resolution = attempt === 1 ? begun.resolution : resolveRoute(host, request);
      progress = { now, deadline, isPublic: resolution.kind === 'route' && resolution.route.isPublic };
      const early =
        attempt === 1 ? await chargeAndForward(host, request, resolution, { now, deadline, audited }) : undefined;
      if (early !== undefined) return early;
      admitted = admitRequest(host, request, resolution, { now, deadline });
      host.features.worker?.requireSupported(admitted);
      trace?.admitted(admitted.mount);
      progress = { now, deadline, isPublic: admitted.route.isPublic, token: admitted.token };
      if (attempt === 1) await audited.request();
      trace?.endStep('audit');
      requireWrappable(host, request, admitted);
      const hooks = { trace, noteLogin, chargeLogin: () => chargeRoleQuota(subject.role ?? '') };
      const outcome = await decideAndRecord(host, { request, admitted, deadline, number: attempt, ...hooks });
      if (outcome.kind === 'retry') continue;
      const result = { reply: withWarnings(outcome.reply, admitted, request), leased: outcome.leased };
      const reply = await finalizeResponse(host, { request, admitted, deadline, audited, startMs, subject }, result);
      trace?.endStep('respond');
      const sent = host.features.attachSessionCookie({ request, admitted, deadline }, reply);
      return { kind: 'reply', requestId: request.requestId, ...sent };
    }
    throw new LockstepError(
      'contended',
      `the state changed under this request ${transactionAttemptsMax} times; nothing was changed, try again`,
    );
  } catch (error) {
    const request = begun?.request ?? { ...received, scope: rootScope };
    const audited = begun?.audited ?? host.audit.begin(request);
    const failure = progress === undefined ? error : await consumeTokenUseOnFailure(host, request, progress, error);
    const refusal = host.toErrorResponse(failure, request);
    const login = admitted === undefined ? undefined : describeLoginFailure(request, admitted, subject, error);
    // Fail closed: if the error can't be audited, return only the audit failure.
    const response = await audited.refusal(refusal, login).then(
      () => refusal,
      (cause: unknown) => host.toErrorResponse(cause, request),
    );
    // Log the failed login after responding, so that the response time does not reveal whether the role or user exists.
    if (login !== undefined) setImmediate(() => host.loginFailures.record(login));
    return response;
  }
}

/** A resolved request, with the resolution for its first attempt and the writer of its audit lines. */
interface BegunRequest {
  readonly request: ScopedRequest;
  readonly resolution: Resolution;
  readonly audited: RequestAuditWriter;
  readonly chargeRoleQuota: (role: string) => Promise<void>;
}

function beginRequest(host: Host, received: ApiRequest, now: TimeMs): BegunRequest {
  const { request, resolution } = resolveRequest(host, received, now);
  const chargeRoleQuota = createRoleQuotaCharger(host, request, resolution);
  return { request, resolution, audited: host.audit.begin(request, resolution), chargeRoleQuota };
}

/** Charges the request's rate limit quotas. Returns a response if the request is not to be handled here. */
function chargeAndForward(
  host: Host,
  request: ScopedRequest,
  resolution: Resolution,
  context: Parameters<HostFeatures['forward']>[1],
): Promise<ApiResponse | undefined> {
  const { worker, forward } = host.features;
  if (worker !== undefined) return worker.accept(request, resolution, context.now);
  chargeRateLimitQuota(host, request, context.now, resolution);
  return forward(request, context);
}

type Outcome =
  | { readonly kind: 'completed'; readonly reply: Reply; readonly leased?: Lease | undefined }
  | { readonly kind: 'retry' };

interface Attempt {
  readonly request: ApiRequest;
  readonly admitted: AdmittedRequest;
  readonly deadline: number;
  /** Attempt number, starting at 1. */
  readonly number: number;
  readonly trace: RequestTrace | undefined;
  readonly noteLogin: (subject: LoginRoleAndUser) => void;
  /** Counts a verified login against the quota of the role that the handler noted. */
  readonly chargeLogin: () => Promise<void>;
}

async function decideAndRecord(host: Host, attempt: Attempt): Promise<Outcome> {
  const { request, admitted, deadline, trace } = attempt;
  const { route, call, reads } = admitted;
  const idempotency = findIdempotencyRecord(host, request, admitted);
  const previous = idempotency?.outcome;
  const mayReplay = route.onRepeat === 'replay' && !hasIssuedCredentials(previous?.results ?? []);
  if (previous !== undefined && mayReplay)
    return { kind: 'completed', reply: await replayReply(host, previous, call.now) };
  if (previous !== undefined) await requireLiveRetry(attempt);
  const replaceable = requireTokensReplaceableOnRetry(host, previous?.results ?? [], call.now);
  const decision = await runHandler(host, attempt, previous?.results);
  if (decision.login !== undefined) await attempt.chargeLogin();
  trace?.endStep('handle');
  if (idempotency !== undefined) requireRevocable(decision);
  // A write proposed after the deadline would have an unknown outcome, and no client would be waiting for it.
  if (performance.now() > deadline)
    throw new LockstepError('deadline-exceeded', 'the node was too busy to decide this in time; nothing was changed');
  const expects = [...admitted.expects, ...reads.takeForDecision(call.mount.id, decision)];
  const results = previous?.results ?? [];
  const grants = buildIssuedCredentialFacts(host, { request, admitted, decision, expects, previous: results });
  const charged = chargeIssuanceLimit(host, admitted, { decision, grants });
  const refuse = (error: LockstepError, bookkeeping: readonly FactRecord[]): Promise<Outcome> =>
    refuseGrant(host, attempt, { decision, error, bookkeeping, expects: [...expects, ...grants.expects] });
  // The issuance limit precedes the MFA check: its error does not depend on the passcode, and so spends none.
  if (charged.refusal !== undefined) return await refuse(charged.refusal, []);
  if (grants.refusal !== undefined) return await refuse(grants.refusal, grants.bookkeeping);
  const { refusal } = decision;
  // Public routes don't count against a token's use limit.
  const use = host.buildTokenUse(route.isPublic ? undefined : admitted.token);
  const superseded =
    previous !== undefined && route.onRepeat === 'replay' && refusal === undefined
      ? buildCredentialRevocationFacts(host, admitted.scope, results)
      : [];
  const hostChanges = {
    facts: [...superseded, ...grants.facts, ...use.facts, ...charged.facts],
    expects: [...expects, ...replaceable, ...grants.expects, ...use.expects, ...charged.expects],
    hasGrants: grants.facts.length > 0,
    isRefused: refusal !== undefined,
  };
  const outcome =
    (decision.facts ?? []).length + hostChanges.facts.length === 0 && !isGuessableLogin(admitted, decision)
      ? completeWithoutWrite(host, admitted, decision, expects)
      : toOutcome(await recordDecision(host, attempt, { decision, idempotency, hostChanges }), decision);
  trace?.endStep('record');
  if (outcome.kind === 'over-quota') return await refuse(outcome.error, grants.bookkeeping);
  if (outcome.kind === 'retry') return outcome;
  if (use.facts.length > 0) host.chargedRequests.add(request);
  if (refusal !== undefined) throw refusal;
  if (decision.hasKeyFact === true) await requireKeyReplicated(host, call.now);
  const reply =
    decision.effect === undefined
      ? outcome.reply
      : await runEffects(host, { request, admitted, decision, deadline, lease: grants.lease });
  return { kind: 'completed', reply: addCredentialsToReply(reply, grants), leased: grants.lease };
}

/**
 * Reports whether a lockout protects the login. Such a login goes through the log even if it stores nothing. Otherwise a
 * right guess would succeed while wrong ones cannot be counted, as on a full disk.
 */
function isGuessableLogin({ engine, call }: AdmittedRequest, { login }: Decision<Uint8Array>): boolean {
  return login !== undefined && engine.buildUnlockFact !== undefined && call.mount.lockout?.isOff !== true;
}

function runHandler(
  host: Host,
  { request, admitted, noteLogin }: Attempt,
  supersedes: IdempotentOutcome['results'] | undefined,
): Promise<Decision<Uint8Array>> {
  const { route, call, reads, fields } = admitted;
  const decide = (): Promise<Decision<Uint8Array>> =>
    host.trackReadsAsync(reads, () =>
      withWorkBudget(() => route.handle({ ...call, noteLogin, supersedes }, fields as never)),
    );
  const queue = isUnauthenticated(admitted) ? host.unauthenticatedQueue : host.authenticatedQueue;
  return queue.run(request.remoteAddress, route.isPriority ? undefined : request.signal, decide);
}

/** Proposes a decision's transaction, unless its client has disconnected and would never receive the result. */
async function recordDecision(
  host: LogWriter,
  { request, admitted, deadline }: Attempt,
  input: Omit<TransactionInput, 'admitted'>,
): Promise<WriteOutcome> {
  const { isPriority, allowedWhenDiskFull } = admitted.route;
  // The facts of a refusal, such as a failed login, must count in any case.
  if (request.signal.aborted && !isPriority && !input.hostChanges.isRefused) throw createClientDisconnectedError();
  return await host.record(buildTransaction({ ...input, admitted }), deadline, { allowedWhenDiskFull });
}

/** A decision that the server refuses after the handler has accepted it. */
interface RefusedGrant {
  readonly decision: Decision<Uint8Array>;
  readonly error: LockstepError;
  /** The server's part of a login's bookkeeping. */
  readonly bookkeeping: readonly FactRecord[];
  readonly expects: readonly TransactionExpectation[];
}

/**
 * Throws the refusal. A login first commits its bookkeeping, and any other request writes nothing. The error of a login
 * shows that its password is correct, so its preconditions go through the log even without facts. Otherwise concurrent
 * guesses would bypass the lockout.
 */
async function refuseGrant(
  host: LogWriter,
  { admitted, deadline }: Attempt,
  { decision, error, bookkeeping, expects }: RefusedGrant,
): Promise<Outcome> {
  if (decision.login === undefined) throw error;
  const { restoredIndex, route, call } = admitted;
  // Clients repeat these logins by themselves, later or without the key, and need their credential for that.
  const isRepeated = error.code === 'rate-limited' || error.field === 'idempotency-key';
  const spent = isRepeated ? [] : (decision.facts ?? []);
  const facts = [
    ...spent.map((fact) => ({ mount: call.mount.id, factVersion: call.factVersion, fact })),
    ...bookkeeping,
  ];
  const transaction = encodeTransaction({ expects, facts, idempotency: undefined, restoredIndex, decidedMs: call.now });
  const recorded = await host.record(transaction, deadline, { allowedWhenDiskFull: route.allowedWhenDiskFull });
  if (toOutcome(recorded, decision).kind === 'retry') return { kind: 'retry' };
  throw error;
}

/**
 * Completes a request that writes nothing. Its preconditions are checked here, because it never goes through the Raft
 * log.
 */
function completeWithoutWrite(
  host: StateReader,
  admitted: AdmittedRequest,
  decision: Decision<Uint8Array>,
  expects: readonly TransactionExpectation[],
): Outcome {
  if (admitted.restoredIndex !== host.restoredIndex || !host.areExpectationsMet(expects, admitted.call.now))
    return { kind: 'retry' };
  return { kind: 'completed', reply: resolveReply(decision, []) };
}

/**
 * Checks that a retry may replace a previously issued credential. The client must still be connected, and the retry
 * must have started after the credential was issued. This stops an abandoned request from revoking a credential that is
 * in use.
 */
async function requireLiveRetry({ request, number }: Attempt): Promise<void> {
  if (number > 1)
    throw new LockstepError(
      'contended',
      'a request with this idempotency key was applied concurrently; nothing was changed by this one, retry to replace the earlier result',
    );
  // Wait for any pending disconnect event. A busy node may read a request before noticing that the client is gone.
  await setTimeout(clientDisconnectCheckDelayMs);
  if (request.signal.aborted) throw createClientDisconnectedError();
}

/**
 * Rejects an idempotent request that issues an untracked credential. A retry must revoke the first credential, which is
 * possible only if it was stored.
 */
function requireRevocable(decision: Decision<Uint8Array>): void {
  if (decision.isUntracked === true)
    throw new LockstepError(
      'invalid-input',
      'an idempotency key cannot be honoured here: the issued credential is not stored, so a retry could not revoke it; leave the key out',
      { field: 'idempotency-key' },
    );
}

function toOutcome(
  recorded: WriteOutcome,
  decision: Decision<Uint8Array>,
): Outcome | { readonly kind: 'over-quota'; readonly error: LockstepError } {
  switch (recorded.kind) {
    case 'applied':
      return { kind: 'completed', reply: resolveReply(decision, recorded.results) };
    case 'conflict':
      if (recorded.expect.kind === 'quota-exceeded')
        return { kind: 'over-quota', error: new LockstepError('rate-limited', recorded.expect.message) };
      return { kind: 'retry' };
    case 'not-appended':
      return { kind: 'retry' };
    case 'failed':
      throw new LockstepError('internal', `mount ${recorded.mount} could not apply the change; nothing was changed`, {
        cause: recorded.cause,
      });
    case 'unknown':
      throw new LockstepError(
        'outcome-unknown',
        `the outcome of this write is unknown: ${recorded.reason}. read before writing again, or repeat it with the same idempotency key`,
      );
    default:
      return recorded satisfies never;
  }
}

function resolveReply(decision: Decision<Uint8Array>, results: readonly FactApplyResult[]): Reply {
  return typeof decision.reply === 'function' ? decision.reply(results) : decision.reply;
}

/** The stored outcome for a request's idempotency key, with its storage key and version. */
interface IdempotencyRecord {
  readonly key: string;
  readonly version: number;
  readonly outcome: IdempotentOutcome | undefined;
}

function findIdempotencyRecord(
  host: StateReader,
  request: ApiRequest,
  admitted: AdmittedRequest,
): IdempotencyRecord | undefined {
  if (request.idempotencyKey === undefined) return undefined;
  const key = idempotencyRecordStorageKey({
    salt: readSalt(host.state(clusterMounts.token)),
    idempotencyKey: request.idempotencyKey,
    tokenId: admitted.caller?.tokenId ?? '',
    path: `${encodeNamespaceId(admitted.scope.id)}${request.operation} ${admitted.storedPath}`,
    // A retry may repeat a used MFA passcode, so the passcode must be the same.
    body: [
      JSON.stringify(request.readExactData?.() ?? request.data),
      ...(request.headerValues?.(mfaHeader) ?? []),
      ...listOtherInputs(request, admitted).map((bytes) => Buffer.from(bytes).toString('base64')),
    ].join('\n'),
  });
  return { key, ...readIdempotencyRecord(host.state(internalMountId), key, admitted.call.now) };
}

/** Returns a request's raw body, and the client certificate and bearer token if the route may identify the client by them. */
function listOtherInputs(
  { rawBody, clientCertificate }: ApiRequest,
  { route, caller, call }: AdmittedRequest,
): readonly Uint8Array[] {
  const bearerToken = caller === undefined ? call.from?.bearerToken?.reveal() : undefined;
  return [rawBody, route.isPublic ? clientCertificate?.() : undefined, bearerToken].filter(
    (bytes) => bytes !== undefined,
  );
}

interface TransactionInput {
  readonly admitted: AdmittedRequest;
  readonly decision: Decision<Uint8Array>;
  readonly idempotency: IdempotencyRecord | undefined;
  /** The facts that the server adds to those of the engine, and the preconditions of both. */
  readonly hostChanges: {
    readonly facts: readonly FactRecord[];
    readonly expects: readonly TransactionExpectation[];
    /** Whether these facts change anything besides the token's use count. */
    readonly hasGrants: boolean;
    /** Whether the request fails after its facts are recorded. */
    readonly isRefused: boolean;
  };
}

function buildTransaction({ admitted, decision, idempotency, hostChanges }: TransactionInput): Buffer {
  const mount = admitted.mount.view.id;
  const expects = [
    ...hostChanges.expects,
    ...expectWithinQuotas(admitted.scope, {
      limitsStorage: !admitted.route.allowedWhenDiskFull || decision.addsData === true,
      isRefused: hostChanges.isRefused,
    }),
  ];
  const { factVersion } = admitted.call;
  const facts = (decision.facts ?? []).map((fact): FactRecord => ({ mount, factVersion, fact }));
  const eventRecords = buildEventFacts(admitted.mount.view, decision.events, factVersion);
  return encodeTransaction({
    expects,
    restoredIndex: admitted.restoredIndex,
    decidedMs: admitted.call.now,
    facts: [...facts, ...eventRecords, ...(decision.parentFacts ?? []), ...hostChanges.facts],
    // Skip the idempotency record in two cases:
    // - The request changes nothing. It is safe to repeat, and its reply may contain a token.
    // - The request was rejected. Replaying its empty reply would report success.
    idempotency:
      idempotency === undefined || hostChanges.isRefused || (!hostChanges.hasGrants && facts.length === 0)
        ? undefined
        : buildIdempotencyWrite(idempotency, { admitted, decision }),
  });
}

/**
 * Builds the idempotency record. The reply is omitted if it contains a secret or is only known after the transaction is
 * applied.
 */
function buildIdempotencyWrite(
  idempotency: IdempotencyRecord,
  input: { readonly admitted: AdmittedRequest; readonly decision: Decision<Uint8Array> },
): IdempotencyRequest {
  const { admitted, decision } = input;
  const isStorable =
    admitted.route.onRepeat === 'replay' &&
    decision.isSecret !== true &&
    decision.login === undefined &&
    decision.lease === undefined &&
    decision.effect === undefined &&
    typeof decision.reply !== 'function' &&
    decision.reply.auth === undefined &&
    decision.reply.raw === undefined;
  const reply = isStorable ? JSON.stringify({ ...decision.reply, hasKeyFact: decision.hasKeyFact }) : undefined;
  if (reply !== undefined && reply.length > idempotencyReplyBytesMax) {
    throw new LockstepError(
      'too-large',
      `the reply to this request is too large to store under an idempotency key (at most ${idempotencyReplyBytesMax} bytes)`,
    );
  }
  return {
    key: idempotency.key,
    reply,
    isFromResult: typeof decision.reply === 'function',
    supersedesVersion: idempotency.version,
  };
}

function withWarnings(reply: Reply, admitted: AdmittedRequest, { data }: ApiRequest): Reply {
  if (admitted.unknownFields.length === 0) return reply;
  // A warning turns an empty 204 reply into a 200, where Vault would return 204. Add the warning to an empty reply only
  // if an unknown field had a non-empty value.
  const hasBody = reply.data !== undefined || reply.auth !== undefined;
  if (!hasBody && admitted.unknownFields.every((name) => isEmptyValue(data[name]))) return reply;
  const warning = `Endpoint ignored these unrecognized parameters: [${[...admitted.unknownFields].sort().join(' ')}]`;
  return { ...reply, warnings: [...(reply.warnings ?? []), warning] };
}
