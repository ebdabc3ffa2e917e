// Whether a service may read a path depends only on its policies and its entity, so all of its hosts share the answer.
import { LockstepError } from '@lockstep/contract/errors';
import { getServicePath } from '@lockstep/service/names';
import { resolveCurrentPermissions } from '../../../request/authorize/authenticate.ts';
import { admitNestedRequest } from '../../../request/nested-requests.ts';
import type { ResolvedRoute } from '../../../request/resolution.ts';
import { resolveRoute } from '../../../request/routing/resolve-request.ts';
import type { ScopedRequest } from '../../../request/scope.ts';
import type { DeliveryContext } from './host-requests.ts';
import type { AllowedRead, ServiceLogin } from './caches.ts';

/**
 * Applies the pipeline's checks of the policies and the fields to a read by a service.
 *
 * @throws {LockstepError} The error with which the pipeline would refuse the request.
 */
export function authorizeRead(context: DeliveryContext, login: ServiceLogin, request: ScopedRequest): AllowedRead {
  const { scope, caches } = context;
  const { entityId, policies } = login.token;
  const key = JSON.stringify([scope.id, entityId, policies, login.isReusable, request.path, request.data]);
  return caches.reads.get(key, () => admitRead(context, login, request)).value;
}

function admitRead(
  { runtime, scope, call }: DeliveryContext,
  login: ServiceLogin,
  request: ScopedRequest,
): AllowedRead {
  const { token } = login;
  const permissions = resolveCurrentPermissions(runtime, token, scope, call.now);
  if (permissions === undefined) throw new LockstepError('denied', 'permission denied');
  const resolution = resolveRoute(runtime, request);
  const principal = { ...permissions, token, expects: [] };
  const { engine, capability, fields } = admitNestedRequest(runtime, { request, resolution }, call, principal);
  // The handler of another engine could create a lease, or depend on the caller.
  const isSecret = (engine.inventory?.secrets ?? engine.inventory?.versions) !== undefined;
  const isDefinitionOrSecret = isSecret || request.path.startsWith(getServicePath(''));
  if (resolution.kind !== 'route' || resolution.route.revalidate === undefined || !isDefinitionOrSecret)
    throw new LockstepError('unavailable', `the mount of ${request.path} has changed; try again`);
  // The entity may have received an access grant since the login was checked.
  const isReusable = login.isReusable && permissions.identity?.entity.accessGrantIds.length === 0;
  return { resolution: detachFromRequest(resolution), capability, fields, isReusable };
}

/** Replaces `parse`, which would keep the request and its connection in memory. */
function detachFromRequest(resolution: ResolvedRoute): ResolvedRoute {
  const parsed = resolution.parse();
  return { ...resolution, parse: () => parsed };
}
