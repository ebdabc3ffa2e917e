import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseFields, requireKnownFields } from '@lockstep/contract/fields';
import { rootNamespace } from '@lockstep/contract/ids';
import type { RouteMatch } from '@lockstep/contract/route-table';
import type { ApiResponse, ApiRequest, RejectedRequestHandler, RejectedRequest } from '../request/api-request.ts';
import type { TokenChecker } from '../listeners/connection-tracker.ts';
import { requestDeadlineMs, requestsInFlightMax } from '../limits.ts';
import { canServeReads, type NodeContext, requireNodeCanServeReads } from './node-context.ts';
import { getRequestDeadline } from '../apply/wait.ts';
import type { NodeCall, NodeReply, NodeRoute } from '../request/node-route.ts';
import { authorizeNodeRequest } from './routes/authorize-node-request.ts';
import { isDraining } from './health/node-health.ts';
import { matchNodeRoute } from './routes/node-routes.ts';
import { authenticatesConnection } from '../request/authorize/authenticate.ts';
import { classifyRequest } from '../request/classify-request.ts';
import { LoadShedder } from '../request/overload/load-shedder.ts';
import type { RequestMeasurements } from '../request/in-flight-request.ts';
import { handleRequest } from '../request/handle-request.ts';
import { tooManyRequests } from '../request/response-format.ts';
import type { RequestTrace } from '../telemetry/tracing/request-trace.ts';
import { LogRateLimiter } from '../telemetry/log-rate-limiter.ts';
import { getTurnKey, createRootOnlyError, type MaybeScopedRequest, rootScope } from '../request/scope.ts';
import { parseWrapTtl } from '../request/credentials/wrapping-token.ts';
import { chargeNodeRequest, mayBeNamespacedNodeRequest, resolveNodeRequestScope } from './routes/scope-node-request.ts';
import { warnUnlessReplicated } from '../request/standby/await-standby.ts';
import { rejectPreconditions } from '../request/preconditions/precondition-headers.ts';

/** Maximum number of requests logged per second at debug level, so that clients cannot flood the log. */
const requestsLoggedPerSecondMax = 100;

/** Creates the request handler that the HTTP and gRPC listeners share. */
export function createRequestHandler(
  node: NodeContext,
  onCompleted: (request: CompletedRequest) => void,
): (request: ApiRequest) => Promise<ApiResponse> {
  let inFlight = 0;
  return async (request) => {
    const started = performance.now();
    const isOverLimit = inFlight >= requestsInFlightMax;
    inFlight += 1;
    node.metrics.requestStarted();
    const trace = node.traces?.begin(request);
    const measured: RequestMeasurements = {};
    try {
      const reply = isOverLimit
        ? await auditRejection(node, request, tooManyRequests)
        : await dispatch(node, request, trace, measured);
      const code = reply.kind === 'error' ? reply.code : 'ok';
      if (trace !== undefined) node.traces?.end(trace, code);
      const { requestId, operation, transport, remoteAddress } = request;
      const durationMs = performance.now() - started;
      onCompleted({ requestId, operation, transport, remoteAddress, code, durationMs, measured });
      return reply;
    } finally {
      inFlight -= 1;
      node.metrics.requestEnded();
    }
  };
}

/** Creates the main thread's load shedder. It also queues the requests that workers relay. */
export function createLoadShedder(node: NodeContext, threadCount: number): LoadShedder {
  return new LoadShedder({
    threadCount,
    scheduler: node.runtime.scheduler,
    isDraining: () => isDraining(node),
    classify: (request) =>
      classifyRequest(
        canServeReads(node) ? node.runtime : undefined,
        request,
        node.wallMs(),
        matchNodeRoute(request)?.route,
      ),
    onRefused: createRejectedRequestHandler(node),
  });
}

/** The outcome of a request. It omits the path, which may contain a token or password. */
export interface CompletedRequest extends Pick<ApiRequest, 'requestId' | 'operation' | 'transport' | 'remoteAddress'> {
  readonly code: string;
  readonly durationMs: number;
  readonly measured: RequestMeasurements;
}

/** Returns a function that counts a completed request in the metrics, and logs it at debug level. */
export function createCompletionRecorder(node: NodeContext): (request: CompletedRequest) => void {
  const log = node.log.named('request');
  const limiter = new LogRateLimiter(requestsLoggedPerSecondMax, 1_000);
  return ({ requestId: request, operation, transport, remoteAddress: client, code, durationMs, measured }) => {
    if (code === 'internal') node.pipelineMonitor.requestProbe();
    if (measured.isLogin === true) node.metrics.recordLogin(durationMs);
    if (measured.tokenCheckMs !== undefined) node.metrics.recordTokenCheck(measured.tokenCheckMs);
    node.metrics.recordResponse({ operation, transport, code, seconds: durationMs / 1000 });
    const admitted = log.isEnabled('debug') ? limiter.admit(performance.now()) : undefined;
    if (admitted === undefined) return;
    const fields = { request, operation, transport, client, code, duration_ms: Math.round(durationMs) };
    log.debug('request-completed', { ...fields, ...admitted });
  };
}

/**
 * Creates the token checker for the listeners' resource limits. It grants no access: each request is authorized
 * separately.
 */
export function createTokenChecker(node: NodeContext): TokenChecker {
  const { runtime } = node;
  return {
    isAlive: (token) => {
      try {
        requireNodeCanServeReads(node);
        const nowMs = runtime.estimateNowMs(node.wallMs());
        return authenticatesConnection(runtime, token, nowMs) || runtime.features.externalTokens.wasValid(token);
      } catch (error) {
        if (error instanceof LockstepError) return false;
        throw error;
      }
    },
    catchUp: async (token, remoteAddress) => {
      requireNodeCanServeReads(node);
      const now = await runtime.confirmRead(performance.now() + requestDeadlineMs);
      const signal = AbortSignal.timeout(requestDeadlineMs);
      await runtime.features.externalTokens.find({ token, signal, remoteAddress }, now);
    },
  };
}

/** Creates the callback that audits and counts the requests that a listener rejects. */
export function createRejectedRequestHandler(node: NodeContext): RejectedRequestHandler {
  return async (refused) => {
    const { operation = 'unknown', transport, refusal: rejection } = refused;
    node.metrics.recordRejection({ operation, transport, code: rejection.code });
    if (rejection.code === 'internal') node.pipelineMonitor.requestProbe();
    if (rejection.subcode === 'overloaded') node.metrics.recordShedRequest();
    return await auditOrFail(node, refused, rejection, () => node.runtime.audit.recordListenerRejection(refused));
  };
}

async function auditRejection(
  node: NodeContext,
  request: ApiRequest,
  rejection: RejectedRequest['refusal'],
): Promise<RejectedRequest['refusal']> {
  const { audit } = node.runtime;
  return await auditOrFail(node, request, rejection, () =>
    (audit.getLocalWriter(request) ?? audit.begin(request)).writeError(rejection),
  );
}

/**
 * Audits a rejection and returns it. Fails closed by returning the audit error if the write fails. A sealed node has no
 * audit key, so it skips auditing.
 */
async function auditOrFail(
  node: NodeContext,
  request: Pick<ApiRequest, 'requestId'>,
  rejection: RejectedRequest['refusal'],
  write: () => Promise<void>,
): Promise<RejectedRequest['refusal']> {
  if (node.sealController.isSealed) return rejection;
  try {
    await write();
    return rejection;
  } catch (error) {
    return node.runtime.toErrorResponse(error, request);
  }
}

async function dispatch(
  node: NodeContext,
  received: ApiRequest,
  trace: RequestTrace | undefined,
  measured: RequestMeasurements,
): Promise<ApiResponse> {
  let request: MaybeScopedRequest = received;
  try {
    if (node.config.onlyTokens?.some((token) => request.token?.equals(token) === true) === false)
      throw new LockstepError('denied', 'permission denied');
    if (mayBeNamespacedNodeRequest(request)) request = await resolveNodeRequestScope(node, request);
    const local = matchNodeRoute(request);
    if (local !== undefined) return await handleNodeRequest(node, request, local);
    // A node that is installing a forced restore has the new keys but not yet the new state. Wait until it has both.
    if (node.sealController.isSealed && node.sealController.hasKeys)
      await node.runtime.confirmRead(getRequestDeadline(request, performance.now()));
    requireNodeCanServeReads(node);
    return await handleRequest(node.runtime, request, trace, measured);
  } catch (error) {
    return await auditRejection(node, request, node.runtime.toErrorResponse(error, request));
  }
}

/** Serves a node-local route. As for engine routes, only an authorized client learns that its fields are invalid. */
async function handleNodeRequest(
  node: NodeContext,
  request: MaybeScopedRequest,
  match: RouteMatch<NodeRoute<NodeContext>>,
): Promise<ApiResponse> {
  const { route, parameters } = match;
  const { scope = rootScope, requestId } = request;
  if (scope.id !== rootNamespace && route.namespaces === undefined) throw createRootOnlyError();
  // An operator must be able to remove a quota that blocks all requests.
  if (route.access !== 'break-glass' && route.access !== 'data-directory') await chargeNodeRequest(node, request);
  const authorizedAt = await authorizeNodeRequest(node, request, match);
  // As in OpenBao, public routes ignore the header. The others can return key shares, which must not leave unwrapped.
  if (route.access !== 'public' && parseWrapTtl(request) !== undefined)
    throw new LockstepError('invalid-input', 'the response of this path cannot be wrapped; omit X-Vault-Wrap-TTL');
  rejectPreconditions(request, 'each node serves its path by itself');
  if (request.rawBody !== undefined) throw new LockstepError('unsupported-media-type', 'this path takes JSON');
  const { values, unknown } = parseFields(route.fields, request.data, parameters);
  if (route.rejectsUnknownFields === true) requireKnownFields(route.fields, unknown);
  const call: NodeCall = { request, authorizedAt, unknownFields: unknown };
  const deadline = getRequestDeadline(request, performance.now());
  // One audit write resumes all items of a batch. Public routes are cheap, and health checks must not wait.
  if (route.access !== 'public')
    await node.runtime.scheduler.waitForTurn(getTurnKey(scope, node.runtime.audit.findCallerToken(request)?.id));
  let reply = await route.handle(node, values as never, call as never);
  if (route.waitsForStandby === true) reply = await addStandbyWarning(node, reply, deadline);
  const response: ApiResponse = 'kind' in reply ? reply : { kind: 'reply', requestId, reply };
  const audited = toAuditReply(response);
  // Key shares are verified only when there are enough of them.
  const provesCredential = route.access === 'generate-root' && audited.data?.['complete'] === true;
  await node.runtime.audit.getLocalWriter(request)?.writeResponse(audited, undefined, provesCredential);
  return response;
}

async function addStandbyWarning({ runtime }: NodeContext, reply: NodeReply, deadline: number): Promise<NodeReply> {
  if (!('kind' in reply)) return await warnUnlessReplicated(runtime, reply, deadline);
  return reply.kind === 'flat' ? { ...reply, body: await warnUnlessReplicated(runtime, reply.body, deadline) } : reply;
}

function toAuditReply(reply: ApiResponse): Reply {
  if (reply.kind === 'reply') return reply.reply;
  if (reply.kind === 'stream') return reply.fileName === undefined ? {} : { data: { file: reply.fileName } };
  if (reply.kind === 'events') return { data: { after: reply.subscription.position() } };
  return reply.kind === 'flat' ? { data: reply.body } : {};
}
