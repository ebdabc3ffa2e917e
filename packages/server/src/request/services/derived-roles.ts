// Protects the objects that services and host groups derive.
//
// Admission refuses a client's write or deletion of one, even with a root token. The check uses the request's canonical
// and equivalent paths, so it also covers `sys/policy` and the routes for one field of an AppRole. An administrator can
// still manage a host group's secret IDs, but cannot import any.
import type { Caller } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isListOperation } from '@lockstep/contract/operation';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { getHostGroupRoleName, getServicePolicyName, serviceRolePrefix } from '@lockstep/service/names';
import { readHostGroup, readServiceRecord } from '../../apply/services/records.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { ResolvedRoute } from '../resolution.ts';
import type { Scope } from '../scope.ts';

/**
 * Reserves a derived PKI or SPIFFE role for its service or host group. A team creates such roles, so a rule such as
 * `pki/issue/*` would otherwise reach the copy of a role that the same policy denies.
 *
 * @throws {LockstepError} `denied` if the request issues from such a role, without its derived policy or `sudo`.
 */
export function requireOwnDerivedRole(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  resolution: ResolvedRoute,
  caller: Caller | undefined,
): void {
  const { pathParameters } = resolution.target;
  const policy = findReservingPolicy(runtime, scope, resolution, pathParameters);
  if (policy === undefined) return;
  if (caller && ((caller.isFromOtherNamespace !== true && caller.policies.includes(policy)) || caller.hasSudo)) return;
  throw new LockstepError(
    'denied',
    `permission denied: role "${findIssuingRole(resolution, pathParameters)}" is reserved for tokens with the policy "${policy}"`,
  );
}

type MountedRoute = Pick<ResolvedRoute, 'mount' | 'route'>;
type PathParameters = ResolvedRoute['target']['pathParameters'];

/** Returns the policy for whose tokens a request's role is reserved, or undefined if the role is not derived. */
export function findReservingPolicy(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  route: MountedRoute,
  parameters: PathParameters,
): string | undefined {
  const [, prefix, name] = /^(service-|hosts-)(.+)$/.exec(findIssuingRole(route, parameters) ?? '') ?? [];
  if (name === undefined) return undefined;
  const isService = prefix === serviceRolePrefix;
  const state = ignoreConflicts(runtime.state(scope.mounts.service), 'a role is derived for as long as it exists');
  const record = isService ? readServiceRecord(state, name) : readHostGroup(state, name);
  if (record?.derived.some(({ mount }) => mount === route.mount.view.id) !== true) return undefined;
  return isService ? getServicePolicyName(name) : getHostGroupRoleName(name);
}

function findIssuingRole({ mount: { engine }, route }: MountedRoute, parameters: PathParameters): string | undefined {
  if (engine.kind === 'pki') return parameters['role'];
  return engine.kind === 'spiffe' && route.path.startsWith('role/:name/mint') ? parameters['name'] : undefined;
}

/**
 * Reserves the changes of a derived policy or role for the server, whose nested requests are not admitted. The
 * equivalent paths cover the routes that change the same object, such as `sys/policy/NAME` and those for one field of
 * an AppRole.
 *
 * @throws {LockstepError} `failed-precondition` if the request writes or deletes such an object.
 */
export function requireUnderivedObject(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  { mount: { view }, route, target }: ResolvedRoute,
): void {
  if (route.operation === 'read' || isListOperation(route.operation)) return;
  for (const { path: apiPath } of [{ path: target.storedPath }, ...(target.equivalentPaths ?? [])]) {
    // An import of secret IDs also stores their HMAC key in the role.
    const path = apiPath.slice(view.path.length).replace(/^import\/secret-ids\//, 'role/');
    const [, prefix, name] = /^(?:roles?|policies\/acl)\/(service[/-]|hosts-)([^/]+)$/.exec(path) ?? [];
    if (name === undefined) continue;
    const state = runtime.state(scope.mounts.service);
    const isGroup = prefix === 'hosts-';
    const record = isGroup ? readHostGroup(state, name) : readServiceRecord(state, name);
    if (record?.derived.some((one) => one.mount === view.id && one.path === path) !== true) continue;
    const [source, remedy] = isGroup
      ? ['host group', "the group's services or hosts"]
      : ['service', 'the service or its owner record'];
    throw new LockstepError(
      'failed-precondition',
      `${view.path}${path} is derived from the ${source} "${name}", so only the server writes it; change ${remedy} instead`,
    );
  }
}
