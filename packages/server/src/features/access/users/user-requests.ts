import type { Alias, Entity } from '@lockstep/auth/identity/facts.generated';
import { findAliasByName, readEntity } from '@lockstep/auth/identity/read-identity';
import type { Token } from '@lockstep/auth/token/lookup';
import type { Call, Engine, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Acl } from '@lockstep/policy/acl';
import { findEquivalentPathRefusal, listRequiredAclChecks } from '@lockstep/policy/policy-path';
import { resolvePermissions } from '../../../request/authorize/authenticate.ts';
import { findTarget, NestedRequests } from '../../../request/nested-requests.ts';
import { canonicalizePath } from '../../../request/routing/canonicalize.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';

/** What a namespace has under one username, and the means to change it on behalf of an author. */
export interface UserRequests {
  readonly name: string;
  /** The API path of the login. */
  readonly path: string;
  readonly mount: MountView;
  readonly engine: Engine;
  readonly alias: Alias | undefined;
  readonly entity: Entity | undefined;
  readonly requests: NestedRequests;
  /** The author's permissions, without access grants. */
  readonly acl: Acl;
}

/** @throws {LockstepError} `failed-precondition` if `auth/userpass` is not a built-in method with passwords. */
export function openUser(runtime: Runtime, call: Call, name: string, author: Token | undefined): UserRequests {
  const scope = getCallScope(call);
  const path = `auth/userpass/users/${name}`;
  const acl = author && resolvePermissions(runtime, author, scope)?.acl;
  if (acl === undefined) throw new LockstepError('denied', 'permission denied');
  const target = findTarget(runtime, scope, 'write', path);
  if (target?.route.fields['password'] === undefined)
    throw new LockstepError('failed-precondition', 'users log in at auth/userpass; run lockstep auth enable userpass');
  const { view: mount, engine } = target.mount;
  const alias = findAliasByName(call.state, { mountAccessor: mount.accessor, name, isGroupAlias: false });
  const entity = alias && readEntity(call.state, alias.ownerId);
  return { name, path, mount, engine, alias, entity, acl, requests: new NestedRequests(runtime, call) };
}

/**
 * Throws `denied` unless the author could send the ordinary request.
 * Without `data`, a rule with constraints refuses it.
 *
 * @param paths - The request's path, followed by the object's other paths, whose `deny` rules and constraints also
 *   apply.
 */
export function requireAuthority(
  { acl, requests: { runtime, scope } }: UserRequests,
  capability: 'create' | 'update' | 'delete',
  [path, ...others]: readonly [string, ...string[]],
  data?: JsonObject,
): void {
  const canonical = canonicalizePath(runtime, scope, path);
  const equivalentPaths = [...(canonical.equivalentPaths ?? []), ...others.map((other) => ({ path: other }))];
  const { route, parameters: pathParameters = {} } = findTarget(runtime, scope, 'write', path) ?? {};
  const body = { parameters: data ?? {}, hasUnknownParameters: data === undefined };
  const given = { ...body, fields: route?.fields ?? {}, pathParameters, wrapSeconds: undefined };
  if (
    !listRequiredAclChecks(acl, canonical).every((check) => check.acl.allows(check.path, capability, given)) ||
    findEquivalentPathRefusal(acl, { ...canonical, equivalentPaths }, { anyOf: [capability], given }) !== undefined
  )
    throw new LockstepError('denied', `permission denied: your policies do not allow this "${capability}" on ${path}`);
}

export function listIdentityPaths(
  kind: 'entity' | 'group',
  { name, id }: { readonly name: string; readonly id?: string },
): readonly [string, ...string[]] {
  return [`identity/${kind}/name/${name}`, ...(id === undefined ? [] : [`identity/${kind}/id/${id}`])];
}
