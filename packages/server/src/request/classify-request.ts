import { readHost } from '@lockstep/auth/identity/hosts/records';
import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { appRoleMount } from '@lockstep/service/names';
import type { ApiRequest } from './api-request.ts';
import { findValidToken } from './authorize/authenticate.ts';
import type { Runtime } from './runtime/runtime.ts';
import type { NodeRouteDescription } from './node-route.ts';
import { resolveRequestScope } from './routing/resolve-scope.ts';
import { resolveMount } from './routing/resolve-mount.ts';
import { getTenantId, readScope } from './scope.ts';
import { isPublicWrappingToken } from './wrapping/public-wrapping.ts';
import { type RequestClass, unauthenticatedShare } from './overload/request-class.ts';

/**
 * Classifies a request by its route and token. Without a valid token, only node-local routes have priority.
 *
 * @param runtime - Undefined if the state cannot be read.
 * @param nodeRoute - The request's node-local route, if it has one.
 */
export function classifyRequest(
  runtime: Runtime | undefined,
  request: ApiRequest,
  wallMs: number,
  nodeRoute?: NodeRouteDescription,
): RequestClass {
  const isPriority = nodeRoute?.isPriority === true;
  try {
    const token = runtime && request.token && findValidToken(runtime, request.token, runtime.estimateNowMs(wallMs));
    if (runtime !== undefined && token !== undefined && !isPublicWrappingToken(token)) {
      const home = readScope(runtime, getTokenNamespace(token));
      const kind = isPriority ? 'priority' : classifyRoute(runtime, request);
      const host = token.meta.find(({ key }) => key === 'host')?.value;
      const isHost =
        host !== undefined && readHost(runtime.state(home.mounts.identity), host)?.mount === token.loginMount;
      return {
        hostId: isHost ? token.entityId : undefined,
        kind,
        isProtected: kind !== 'ordinary',
        shareKeys: [`tenant ${getTenantId(home)}`, home.id, token.id],
      };
    }
  } catch (error) {
    // The pipeline reports the error, such as an unknown namespace.
    if (!(error instanceof LockstepError)) throw error;
  }
  // A fleet's logins come from a thousand addresses. A running host's read of a trust bundle must not wait behind them.
  const isHostLogin = request.path.endsWith(`${appRoleMount}login`) || request.path.endsWith('/enroll');
  const purpose = isHostLogin ? 'host-login' : 'other';
  return {
    kind: isPriority ? 'priority' : 'ordinary',
    isProtected: false,
    shareKeys: [unauthenticatedShare, purpose, getNetworkPrefix(request)],
  };
}

function classifyRoute(runtime: Runtime, request: ApiRequest): RequestClass['kind'] {
  const { scope, operation, path } = resolveRequestScope(runtime, request);
  const mount = resolveMount(runtime, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (found?.kind !== 'found') return 'ordinary';
  const { isPriority, exposes } = found.match.route;
  if (isPriority) return 'priority';
  // An SVID is renewed by minting another. It expires within minutes or hours, and its holder then stops working.
  return typeof exposes === 'object' && exposes.kind === 'x509-svid' ? 'renewal' : 'ordinary';
}
