import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { DoorReply, DoorRequest, OnRefused, RefusedRequest } from '../request/door.ts';
import type { Callers } from '../listeners/visitors.ts';
import { requestDeadlineMs, requestsUnderWayMax } from '../limits.ts';
import { type NodeContext, requireState } from './node-context.ts';
import { nodeRoute } from './node-routes.ts';
import { takeFromQuotas } from '../request/asked-role.ts';
import { tokenPresented } from '../request/gate.ts';
import { handleRequest } from '../request/request.ts';
import type { RequestTrace } from '../telemetry/tracing/request-trace.ts';
import { wrapSecondsOf } from '../features/wrapping/wrap-reply.ts';

/** Creates the request handler that the HTTP and gRPC listeners share. */
export function nodeHandle(node: NodeContext): (request: DoorRequest) => Promise<DoorReply> {
  let underWay = 0;
  return async (request) => {
    const started = performance.now();
    const isOneTooMany = underWay >= requestsUnderWayMax;
    underWay += 1;
    node.metrics.requestBegan();
    const trace = node.traces?.begin(request);
    try {
      const reply = isOneTooMany ? await audited(node, request, tooMany) : await answer(node, request, trace);
      const code = reply.kind === 'error' ? reply.code : 'ok';
      if (trace !== undefined) node.traces?.end(trace, code);
      node.metrics.requestAnswered({
        operation: request.operation,
        door: request.door,
        code,
        seconds: (performance.now() - started) / 1000,
      });
      return reply;
    } finally {
      underWay -= 1;
      node.metrics.requestEnded();
    }
  };
}

const tooMany: RefusedRequest['refusal'] = {
  kind: 'error',
  code: 'rate-limited',
  messages: [`more than ${requestsUnderWayMax} requests are in flight`],
  retryAfterSeconds: 1,
};

/**
 * Creates the token checker for the listeners' resource limits. It grants no access: each request is authorized
 * separately.
 */
export function nodeCallers(node: NodeContext): Callers {
  const { host } = node;
  return {
    isAlive: (token) => {
      try {
        requireState(node);
        return tokenPresented(host, token, node.wallMs()) !== undefined || host.features.externalTokens.wasValid(token);
      } catch (error) {
        if (error instanceof LockstepError) return false;
        throw error;
      }
    },
    catchUp: async (token, remoteAddress) => {
      requireState(node);
      const now = await host.confirmRead(performance.now() + requestDeadlineMs);
      const signal = AbortSignal.timeout(requestDeadlineMs);
      await host.features.externalTokens.find({ token, signal, remoteAddress }, now);
    },
  };
}

/** Creates the callback that audits and counts the requests that a listener rejects. */
export function nodeRefused(node: NodeContext): OnRefused {
  return async (refused) => {
    const { operation = 'unknown', door, refusal } = refused;
    node.metrics.requestRefused({ operation, door, code: refusal.code });
    return await inAudit(node, refused, refusal, () => node.host.audit.refusedAtDoor(refused));
  };
}

async function audited(
  node: NodeContext,
  request: DoorRequest,
  refusal: RefusedRequest['refusal'],
): Promise<RefusedRequest['refusal']> {
  const { audit } = node.host;
  return await inAudit(node, request, refusal, () => (audit.begun(request) ?? audit.begin(request)).refusal(refusal));
}

/**
 * Audits a rejection and returns it. Fails closed by returning the audit error if the write fails. A sealed node has no
 * audit key, so it skips auditing.
 */
async function inAudit(
  node: NodeContext,
  request: Pick<DoorRequest, 'requestId'>,
  refusal: RefusedRequest['refusal'],
  write: () => Promise<void>,
): Promise<RefusedRequest['refusal']> {
  if (node.keeper.isSealed) return refusal;
  try {
    await write();
    return refusal;
  } catch (error) {
    return node.host.refusalOf(error, request);
  }
}

async function answer(node: NodeContext, request: DoorRequest, trace: RequestTrace | undefined): Promise<DoorReply> {
  try {
    if (node.config.onlyTokens?.some((token) => request.token?.equals(token) === true) === false)
      throw new LockstepError('denied', 'permission denied');
    refuseUnknownOptions(request);
    const local = nodeRoute(request);
    if (local !== undefined) {
      // Quotas need a readable state, but routes such as unseal must work without one.
      if (!node.keeper.isSealed && node.stateDamage() === undefined) takeFromQuotas(node.host, request);
      const reply = await local(node, request);
      await node.host.audit.begun(request)?.response(repliedBy(reply));
      return reply;
    }
    requireState(node);
    return await handleRequest(node.host, request, trace);
  } catch (error) {
    return await audited(node, request, node.host.refusalOf(error, request));
  }
}

function repliedBy(reply: DoorReply): Reply {
  if (reply.kind === 'reply') return reply.reply;
  if (reply.kind === 'stream') return { data: { file: reply.fileName, bytes: reply.bytes } };
  if (reply.kind === 'events') return { data: { after: reply.subscription.position() } };
  return reply.kind === 'flat' ? { data: reply.body } : {};
}

function refuseUnknownOptions(request: DoorRequest): void {
  if (
    request.namespace !== undefined &&
    request.namespace !== '' &&
    request.namespace !== 'root' &&
    request.namespace !== '/'
  ) {
    throw new LockstepError(
      'not-found',
      `namespace "${request.namespace}" does not exist: there is only the root namespace`,
    );
  }
  if (request.path === 'sys/wrapping/wrap' && wrapSecondsOf(request) === undefined)
    throw new LockstepError('invalid-input', 'endpoint requires response wrapping to be used: send X-Vault-Wrap-TTL');
}
