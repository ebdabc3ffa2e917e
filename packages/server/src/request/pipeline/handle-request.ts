import { errorTable, LockstepError } from '@lockstep/contract/errors';
import type { AdmittedRequest, Attempt, Outcome } from '../admitted-request.ts';
import { admitPluginRequest, admitRequest } from './3-admit/admit-request.ts';
import type { ApiResponse, ApiRequest } from '../api-request.ts';
import { findValidToken } from '../authenticate.ts';
import type { Runtime } from '../runtime.ts';
import type { RuntimeFeatures } from '../runtime-features.ts';
import { ConflictError } from '../conflicts/conflict-error.ts';
import { ConflictRetrier } from '../conflicts/conflict-retrier.ts';
import { chargeRateLimitQuota, createRoleQuotaCharger, prepareItemCharges } from './2-limit/charge-quota.ts';
import { requireWrappable } from '../wrapping/wrapping-token.ts';
import { finalizeResponse } from './5-respond/finalize-response.ts';
import { warnOfUnknownFields } from './5-respond/response-format.ts';
import { admitCombinedRequest, createDeclinedError } from './combined-request.ts';
import {
  consumeTokenUseOnFailure,
  isClientError,
  type RequestProgressAtFailure,
  requireSpendableUse,
} from './4-commit/token-uses.ts';
import type { RequestTrace } from '../../telemetry/tracing/request-trace.ts';
import { getRequestDeadline } from '../../apply/wait.ts';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import type { RequestAuditWriter } from '../audit/request-auditor.ts';
import { isReadOperation } from '@lockstep/contract/operation';
import type { TimeMs } from '@lockstep/contract/ids';
import { describeLoginFailure, isLoginRoute } from '../login/login-failures.ts';
import { type ScopedRequest, getTenantId, getTurnKey, rootScope } from '../scope.ts';
import { recordFailure } from './5-respond/record-failure.ts';
import { resolveRequest, resolveRoute } from './1-resolve/resolve-request.ts';
import { decideAndCommit } from './4-commit/decide-and-commit.ts';
import type { Resolution } from '../resolution.ts';
import { recordFailedRequestUse } from '../inventory/request-use.ts';

/** What the pipeline finds out about a request for the metrics. */
export interface RequestMeasurements {
  isLogin?: boolean;
  /** Time to check the token, its policies and the fields. Absent for a public route. */
  tokenCheckMs?: number;
}

/**
 * Handles a request that needs the replicated state. Each step has a numbered folder:
 * 1. Wait until the local state is up to date, and resolve the namespace, the route and its parameters.
 * 2. Charge the rate limit quotas.
 * 3. Check the token and its policies, and audit the request.
 * 4. Run the handler and commit its decision.
 * 5. Audit the response.
 *
 * Never throws: errors are returned as replies, and are audited when auditing is available.
 */
export async function handleRequest(
  runtime: Runtime,
  received: ApiRequest,
  trace?: RequestTrace,
  measured: RequestMeasurements = {},
): Promise<ApiResponse> {
  const deadline = getRequestDeadline(received, performance.now());
  const retrier = new ConflictRetrier(runtime.conflicts);
  const first = {};
  let begun: BegunRequest | undefined;
  let progress: RequestProgressAtFailure | undefined;
  let admitted: AdmittedRequest | undefined;
  let subject: LoginRoleAndUser = {};
  const noteLogin = (noted: LoginRoleAndUser): void => {
    subject = { ...subject, ...noted };
  };
  let isApplied = false;
  const noteApplied = (): void => {
    isApplied = true;
  };
  try {
    for (let attempt = 1; ; attempt++) {
      const startMs = performance.now();
      const now = await runtime.confirmRead(deadline);
      trace?.endStep('confirm-read');
      begun ??= beginRequest(runtime, received, now);
      const { request, audited, chargeRoleQuota } = begun;
      const resolution = attempt === 1 ? begun.resolution : resolveRoute(runtime, request);
      progress = { now, deadline, isPublic: resolution.kind === 'route' && resolution.route.isPublic };
      const early =
        attempt === 1
          ? await chargeAndForward(runtime, request, resolution, { now, deadline, audited, noteApplied })
          : undefined;
      if (early !== undefined) return early;
      const admission = admitInTurn(runtime, request, resolution, { now, deadline, measured });
      admitted = admission instanceof Promise ? await admission : admission;
      trace?.admitted(admitted.mount);
      progress = { now, deadline, isPublic: admitted.route.isPublic, token: admitted.token };
      if (attempt === 1) await audited.request();
      trace?.endStep('audit');
      requireWrappable(runtime, request, admitted);
      requireSpendableUse(request.path, admitted.token);
      const chargeLogin = (): Promise<void> => chargeRoleQuota(subject.role ?? '');
      const hooks = { trace, noteLogin, noteApplied, chargeLogin, getSubject: () => subject };
      const outcome = await commit(runtime, { request, admitted, deadline, retrier, first, ...hooks });
      if (outcome.kind === 'retry') continue;
      if (admitted.reads.hasWritten && outcome.leased === undefined) noteApplied();
      const result = { ...outcome, reply: warnOfUnknownFields(outcome.reply, admitted.unknownFields, request.data) };
      const reply = await finalizeResponse(runtime, { request, admitted, deadline, audited, startMs, subject }, result);
      trace?.endStep('respond');
      const sent = runtime.features.attachSessionCookie({ request, admitted, deadline }, reply);
      return { kind: 'reply', requestId: request.requestId, ...sent };
    }
  } catch (error) {
    retrier.endTurn();
    const request = begun?.request ?? { ...received, scope: rootScope };
    const audited = begun?.audited ?? runtime.audit.begin(request);
    return await respondWithError(runtime, { request, audited, admitted, progress, subject, isApplied }, error);
  }
}

interface FailedRequest extends Pick<BegunRequest, 'request' | 'audited'> {
  readonly admitted: AdmittedRequest | undefined;
  readonly progress: RequestProgressAtFailure | undefined;
  readonly subject: LoginRoleAndUser;
  /** True if the request took its whole effect before it failed. */
  readonly isApplied: boolean;
}

/** Counts and audits a failed request, and returns its response. */
async function respondWithError(runtime: Runtime, failed: FailedRequest, thrown: unknown): Promise<ApiResponse> {
  const { request, audited, admitted, progress, subject, isApplied } = failed;
  const error = toUnknownOutcome(failed, thrown);
  const failure = progress === undefined ? error : await consumeTokenUseOnFailure(runtime, request, progress, error);
  if (admitted !== undefined) recordFailedRequestUse(runtime, admitted, error);
  const refusal = runtime.toErrorResponse(failure, request);
  const login = admitted === undefined ? undefined : describeLoginFailure(request, admitted, subject, error);
  const mayBeApplied = isApplied || !errorTable[refusal.code].refused;
  // Fail closed: if the error can't be audited, return only the audit failure.
  const deferred = admitted && runtime.deferredResponses.write(admitted.reads, error);
  const response = await Promise.all([deferred, audited.refusal(refusal, login)]).then(
    () => refusal,
    (cause: unknown) =>
      runtime.toErrorResponse(toUnknownOutcome({ ...failed, isApplied: mayBeApplied }, cause), request),
  );
  // Log the failed login after responding, so that the response time does not reveal whether the role or user exists.
  if (progress !== undefined) setImmediate(recordFailure, runtime, request, { error, login, nowMs: progress.now });
  return response;
}

/**
 * Converts an error that follows a write, such as `sealed` or `no-leader`.
 * Its code would state that nothing has changed, and the client would send the write again.
 */
function toUnknownOutcome({ request, admitted, isApplied }: FailedRequest, cause: unknown): unknown {
  if (!(cause instanceof LockstepError) || !errorTable[cause.code].refused || isClientError(cause)) return cause;
  // A sealed node can neither revoke a new lease nor run the remaining steps, so a partial effect stays.
  const hasEffect = isApplied || (cause.code === 'sealed' && admitted?.reads.hasWritten === true);
  // The limit on wrapping refuses a public request after its commit only if it is a login that has not yet passed MFA.
  const isWrappingLimit = cause.code === 'rate-limited' && admitted?.route.isPublic === true;
  if (!hasEffect || isWrappingLimit || isReadOperation(request.operation)) return cause;
  return new LockstepError(
    'outcome-unknown',
    `this write may have taken effect, but the node could not complete its response (${cause.code}); read before writing again, or repeat it with the same idempotency key`,
    { cause, hint: cause.message },
  );
}

interface AdmissionTimes {
  readonly now: TimeMs;
  readonly deadline: number;
  readonly measured: RequestMeasurements;
}

/**
 * Charges the quotas for each item of a combined request, or declines it.
 * The client then sends the items singly, so a declined request must spend no quota and no use of its token.
 */
async function acceptCombinedRequest(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: Resolution,
  times: AdmissionTimes,
): Promise<undefined> {
  const chargeItems = await prepareItemCharges(runtime, request, times.now, resolution);
  try {
    await admitInTurn(runtime, request, resolution, times);
  } catch (error) {
    throw error instanceof LockstepError ? createDeclinedError() : error;
  }
  await chargeItems();
}

/**
 * Admits a request at once, unless others have used up this turn.
 * Each item of a batch can spend a whole work budget here.
 */
function admitInTurn(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: Resolution,
  times: AdmissionTimes,
): AdmittedRequest | Promise<AdmittedRequest> {
  if (runtime.scheduler.hasAuthorizationTime) return admit(runtime, request, resolution, times);
  const token = request.token && findValidToken(runtime, request.token, times.now);
  return runtime.scheduler.waitForTurn(getTurnKey(request.scope, token?.id)).then(() => {
    if (performance.now() > times.deadline)
      throw new LockstepError(
        'deadline-exceeded',
        'the node was too busy to start this request in time; nothing was changed',
      );
    return admit(runtime, request, resolveRoute(runtime, request), times);
  });
}

/** Returns a promise only for a plugin, so that any other request is admitted in the turn in which it was resolved. */
function admit(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: Resolution,
  times: AdmissionTimes,
): AdmittedRequest | Promise<AdmittedRequest> {
  const startMs = performance.now();
  let admitted: AdmittedRequest;
  try {
    admitted = admitRequest(runtime, request, resolution, times);
  } finally {
    const elapsedMs = performance.now() - startMs;
    runtime.scheduler.recordAuthorization(elapsedMs);
    if (resolution.kind !== 'route' || !resolution.route.isPublic) times.measured.tokenCheckMs = elapsedMs;
    else times.measured.isLogin = isLoginRoute({ engine: resolution.mount.engine, route: resolution.route });
  }
  runtime.features.worker?.requireSupported(admitted);
  if (request.items !== undefined) return admitCombinedRequest(runtime, request, request.items, admitted);
  if (resolution.kind !== 'route' || resolution.mount.pluginName === undefined) return admitted;
  return admitPluginRequest(runtime, { request, admitted, deadline: times.deadline }, resolution);
}

/** Runs one attempt. After a conflict, waits until the next one should start. */
async function commit(runtime: Runtime, attempt: Attempt): Promise<Outcome> {
  const { request, admitted, deadline, retrier } = attempt;
  const isPlugin = admitted.mount.pluginName !== undefined;
  const outcome = await (isPlugin
    ? runtime.features.plugins.decideAndCommit(attempt)
    : decideAndCommit(runtime, attempt));
  if (outcome.kind === 'retry') {
    await runtime.deferredResponses.write(admitted.reads, new ConflictError(outcome.conflict));
    const { operation, path, isPriority, lockExemption } = admitted.route;
    const isRevocation = operation === 'delete' || lockExemption === 'revocation';
    const queue = { tenant: getTenantId(admitted.scope), route: `${operation} ${path}` };
    const { releaseSlot, signal } = request;
    await retrier.waitForRetry(outcome.conflict, { ...queue, deadline, isPriority, isRevocation, releaseSlot, signal });
  } else retrier.endTurn();
  return outcome;
}

/** A resolved request, with the resolution for its first attempt and the writer of its audit lines. */
interface BegunRequest {
  readonly request: ScopedRequest;
  readonly resolution: Resolution;
  readonly audited: RequestAuditWriter;
  readonly chargeRoleQuota: (role: string) => Promise<void>;
}

function beginRequest(runtime: Runtime, received: ApiRequest, now: TimeMs): BegunRequest {
  const { request, resolution } = resolveRequest(runtime, received, now);
  const chargeRoleQuota = createRoleQuotaCharger(runtime, request, resolution);
  return { request, resolution, audited: runtime.audit.begin(request, resolution), chargeRoleQuota };
}

/** Charges the request's rate limit quotas. Returns a response if the request is not to be handled here. */
function chargeAndForward(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: Resolution,
  context: Parameters<RuntimeFeatures['forward']>[1],
): Promise<ApiResponse | undefined> {
  if (request.isProbe === true) return Promise.resolve(undefined);
  if (request.items !== undefined)
    return acceptCombinedRequest(runtime, request, resolution, { ...context, measured: {} });
  const { worker, forward } = runtime.features;
  if (worker !== undefined) return worker.accept(request, resolution, context.now);
  chargeRateLimitQuota(runtime, request, context.now, resolution);
  return forward(request, context);
}
