import { type Call, type Route, createRouteFactory } from '@lockstep/contract/engine';
import type { LocatedPath } from '@lockstep/engine-system/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type Token, getTokenNamespace } from '@lockstep/auth/token/lookup';
import { filterYielding } from '@lockstep/contract/work-budget';
import {
  listChildNamespaces,
  listDescendantNamespaces,
  readNamespace,
} from '@lockstep/engine-system/namespaces/read-namespaces';
import { listDirectGroups } from '@lockstep/auth/identity/read-identity';
import { namespacesPerListMax } from '@lockstep/engine-system/namespaces/limits';
import type { Namespace, NamespaceFact } from '@lockstep/engine-system/namespaces/facts.generated';
import type { StateReader, TokenVerifier } from '../../../request/runtime-interfaces.ts';
import {
  type Scope,
  getCallScope,
  getRecordScope,
  isWithin,
  readScope,
  requireAvailableScope,
} from '../../../request/scope.ts';
import { descendByPath } from '../../../request/routing/resolve-scope.ts';
import {
  findValidToken,
  resolveCurrentPermissions,
  type Permissions,
} from '../../../request/authorize/authenticate.ts';

/** Maximum number of keys that `sys/internal/ui/namespaces` reads to find the caller's groups in descendants. */
const groupLookupsPerNamespaceListMax = 100_000;

const route = createRouteFactory<NamespaceFact>();
const truncationWarning = 'Not all namespaces were searched for your groups, so you may have access to others.';

interface NamespaceSearch {
  readonly namespaces: readonly Namespace[];
  readonly isTruncated: boolean;
}

/** Returns the route with which a user interface fills its namespace picker. It needs a token, but no policy. */
export function visibleNamespacesRoute(runtime: TokenVerifier): Route<NamespaceFact> {
  return route.harmless({
    operation: 'read',
    path: 'internal/ui/namespaces',
    summary: 'List the child namespaces in which the calling token has any access',
    isPublic: true,
    fields: {},
    handle: async (call) => {
      const token = findCallerToken(runtime, call);
      if (token === undefined) throw new LockstepError('denied', 'permission denied');
      const { namespaces, isTruncated } = await listVisibleChildren(runtime, call, token);
      const data = namespaces.length === 0 ? {} : { keys: namespaces.map(({ name }) => `${name}/`) };
      return { reply: isTruncated ? { data, warnings: [truncationWarning] } : { data } };
    },
  });
}

/** Resolves a path that starts with the name of a child namespace, for `sys/internal/ui/mounts/:path`. */
export function locateInDescendant(runtime: TokenVerifier, call: Call, path: string): LocatedPath | undefined {
  const { scope } = descendByPath(runtime, getCallScope(call), path);
  if (scope.id === call.namespace.id) return undefined;
  requireAvailableScope(runtime, scope);
  const acl = resolveCallerPermissions(runtime, call, scope)?.acl;
  return {
    prefix: scope.path.slice(call.namespace.path.length),
    state: runtime.state(scope.mounts.system),
    hasAccessUnder: (prefix) => acl?.grantsBelow(prefix) === true,
  };
}

/** Returns the permissions of the caller's token in `scope`, or undefined if the call has no token of this cluster. */
export function resolveCallerPermissions(runtime: TokenVerifier, call: Call, scope: Scope): Permissions | undefined {
  const token = findCallerToken(runtime, call);
  return token === undefined ? undefined : resolveCurrentPermissions(runtime, token, scope, call.now);
}

/**
 * Returns the caller's permissions in the namespace of its request.
 *
 * @throws {LockstepError} `denied` if the token is a source Vault's, or has been revoked since its admission.
 */
export function requireCallerPermissions(runtime: TokenVerifier, call: Call): Permissions {
  const permissions = resolveCallerPermissions(runtime, call, getCallScope(call));
  if (permissions === undefined) throw new LockstepError('denied', 'permission denied');
  return permissions;
}

function findCallerToken(runtime: TokenVerifier, { presentedToken, now }: Call): Token | undefined {
  return presentedToken === undefined ? undefined : findValidToken(runtime, presentedToken, now);
}

async function listVisibleChildren(runtime: TokenVerifier, call: Call, token: Token): Promise<NamespaceSearch> {
  const scope = getCallScope(call);
  const home = readScope(runtime, getTokenNamespace(token));
  const depth = scope.ancestors.length + 1;
  if (!isWithin(scope, home.id)) {
    // From above its own namespace, a token sees only the child that leads there.
    const id = isWithin(home, scope.id) ? (home.ancestors[depth] ?? home.id) : undefined;
    const child = id === undefined ? undefined : readNamespace(call.state, id);
    return { namespaces: child === undefined ? [] : [child], isTruncated: false };
  }
  const permissions = resolveCurrentPermissions(runtime, token, scope, call.now);
  if (permissions === undefined) return { namespaces: [], isTruncated: false };
  const { namespaces: granting, isTruncated } = await listNamespacesWithCallerGroups(runtime, call, permissions);
  const grantingChildren = new Set(granting.map(({ id, ancestorIds }) => ancestorIds[depth] ?? id));
  const namespaces = await filterYielding(
    await listChildNamespaces(call.state, scope.id),
    ({ id, name, deletion }) =>
      deletion === undefined && (grantingChildren.has(id) || permissions.acl.grantsBelow(`${name}/`)),
  );
  return { namespaces, isTruncated };
}

/** Lists the descendants with a group that contains the caller. The search is bounded, and starts with the children. */
async function listNamespacesWithCallerGroups(
  runtime: StateReader,
  call: Call,
  { identity, grants }: Permissions,
): Promise<NamespaceSearch> {
  if (identity === undefined) return { namespaces: [], isTruncated: false };
  const memberIds = [identity.entity, ...grants.flatMap((grant) => grant.identity?.groups ?? [])].map(({ id }) => id);
  const limit = Math.min(namespacesPerListMax, Math.floor(groupLookupsPerNamespaceListMax / memberIds.length));
  const descendants = await listDescendantNamespaces(call.state, call.namespace.id, limit);
  const namespaces = await filterYielding(descendants.slice(0, limit), (record) => {
    const state = runtime.state(getRecordScope(record).mounts.identity);
    return memberIds.some((id) => listDirectGroups(state, id).length > 0);
  });
  return { namespaces, isTruncated: descendants.length > limit };
}
