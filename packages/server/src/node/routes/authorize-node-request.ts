import { createHash, timingSafeEqual } from 'node:crypto';
import type { Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { TimeMs } from '@lockstep/contract/ids';
import type { RouteMatch } from '@lockstep/contract/route-table';
import { getRequestDeadline } from '../../apply/wait.ts';
import { breakGlassFields, consumeBreakGlassProof } from '../../features/cluster/seals/break-glass.ts';
import type { ApiRequest } from '../../request/api-request.ts';
import { findValidToken } from '../../request/authorize/authenticate.ts';
import { authorizeCaller } from '../../request/authorize/authorize-caller.ts';
import { canonicalizeNodeRequestTarget } from '../../request/routing/canonicalize.ts';
import { type NodeRouteDescription, needsSudo } from '../../request/node-route.ts';
import { getTurnKey, type MaybeScopedRequest, rootScope } from '../../request/scope.ts';
import { consumeTokenUse, consumeTokenUseOnFailure } from '../../request/credentials/token-uses.ts';
import { type NodeContext, requireInitialized } from '../node-context.ts';

/**
 * Maximum unauthenticated generate-root requests per address and minute. Each is audited, so a flood could fill the
 * disk.
 */
export const generateRootRequestsPerMinute = 100;

type Match = RouteMatch<NodeRouteDescription>;

/**
 * Enforces the access rule of a node-local route, and writes the request's audit line if the rule has one.
 *
 * @returns The cluster time, or undefined if the rule admits the client without a token or proof.
 * @throws {LockstepError} `denied` unless the rule allows the request; `sealed` if it needs an unsealed node.
 */
export async function authorizeNodeRequest(
  node: NodeContext,
  request: MaybeScopedRequest,
  match: Match,
): Promise<TimeMs | undefined> {
  const { access } = match.route;
  switch (access) {
    case 'public':
      return undefined;
    case 'token':
    case 'sudo':
      return await authorizeToken(node, request, match);
    case 'metrics':
      return hasMetricsToken(node, request) ? undefined : await authorizeToken(node, request, match);
    case 'generate-root':
      return await authorizeGenerateRoot(node, request, match);
    case 'break-glass':
    case 'data-directory':
      return await authorizeProofFile(node, request, access);
    default:
      return access satisfies never;
  }
}

/** Checks the token's policies, and consumes one use of a limited-use token. */
async function authorizeToken(
  { runtime, sealController }: NodeContext,
  request: MaybeScopedRequest,
  { route }: Match,
): Promise<TimeMs> {
  if (!sealController.hasKeys) throw new LockstepError('sealed', 'Vault is sealed');
  if (request.token === undefined)
    throw new LockstepError('denied', 'missing client token', { subcode: 'missing-token' });
  const deadline = getRequestDeadline(request, performance.now());
  const now = await runtime.confirmRead(deadline);
  const { scope = rootScope } = request;
  // Each item of a batch can spend a whole work budget on its policies.
  if (!runtime.scheduler.hasAuthorizationTime)
    await runtime.scheduler.waitForTurn(getTurnKey(scope, findValidToken(runtime, request.token, now)?.id));

  const capability = route.operation === 'write' ? 'update' : route.operation;
  const target = canonicalizeNodeRequestTarget(runtime, request);
  const usedSudo = needsSudo(route);
  const needs = {
    policyCheck: 'capability',
    target,
    anyOf: [capability],
    needsSudo: usedSudo,
    canWrap: false,
  } as const;
  const startMs = performance.now();
  const recordTime = (): void => runtime.scheduler.recordAuthorization(performance.now() - startMs);
  let token: Token;
  try {
    token = authorizeCaller(runtime, request, { scope, now }, () => ({ needs })).principal.token;
    recordTime();
  } catch (error) {
    recordTime();
    throw await consumeTokenUseOnFailure(runtime, request, { now, deadline }, error);
  }

  await runtime.audit.beginLocal(request);
  // The use precedes the handler, which may stream for days or seal the node.
  await consumeTokenUse(runtime, token, deadline);
  runtime.uses.record({ token, scope, target, capability, nowMs: now, address: request.remoteAddress, usedSudo });
  return now;
}

function hasMetricsToken({ config: { metricsTokenHash } }: NodeContext, { token }: ApiRequest): boolean {
  if (metricsTokenHash === undefined || token === undefined) return false;
  return timingSafeEqual(createHash('sha256').update(token.reveal()).digest(), Buffer.from(metricsTokenHash, 'hex'));
}

/** On a listener that allows it, generate-root needs no token, because the key shares authorize it. */
async function authorizeGenerateRoot(
  node: NodeContext,
  request: MaybeScopedRequest,
  match: Match,
): Promise<TimeMs | undefined> {
  const { config, runtime, sealController } = node;
  const needsToken = config[request.transport].allowsUnauthenticatedGenerateRoot !== true;
  // A cancellation with a token can end any attempt, so that token is checked on every listener.
  if (request.token !== undefined && (needsToken || request.operation === 'delete'))
    return await authorizeToken(node, request, match);
  if (needsToken)
    throw new LockstepError(
      'denied',
      'missing client token; if no token is left, restart a node with http.disable_unauthed_generate_root_endpoints set to false, or run lockstep break-glass if the cluster has no key shares',
    );
  requireInitialized(node);
  if (sealController.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
  if (request.operation === 'read') return undefined;
  const milliRate = generateRootRequestsPerMinute * 1_000;
  runtime.rateLimits.count({ name: '', milliRate, intervalSeconds: 60, blockSeconds: 0 }, request);
  await runtime.audit.beginLocal(request);
  return undefined;
}

async function authorizeProofFile(
  { config, runtime, sealController }: NodeContext,
  request: ApiRequest,
  access: 'break-glass' | 'data-directory',
): Promise<TimeMs | undefined> {
  if (sealController.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
  await consumeBreakGlassProof(config.dataDirectory, parseFields(breakGlassFields, request.data).values.key);
  const now =
    access === 'break-glass' ? await runtime.confirmRead(getRequestDeadline(request, performance.now())) : undefined;
  await runtime.audit.beginLocal(request, { isAuthenticated: true });
  return now;
}
