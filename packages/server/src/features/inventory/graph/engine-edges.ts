// Turns the declarations of engines into the edges that lead to roles, entities, groups and namespaces.
import { findAliasByName, readAlias, readEntity, readGroup } from '@lockstep/auth/identity/read-identity';
import { formatMetadataAlias } from '@lockstep/auth/roles/role-name';
import type { EngineRoute } from '@lockstep/contract/engine';
import type { EdgeRequest } from '@lockstep/contract/engine-edges';
import { matchesGlob } from '@lockstep/contract/glob';
import { getStringArrayField } from '@lockstep/contract/json';
import {
  type AccessEdge,
  type AccessNode,
  buildRequestEdge,
  type EdgeContext,
  type EdgeSupplier,
} from '../../../request/access-edges.ts';
import type { ResolvedMount } from '../../../request/resolution.ts';
import { listMountedEngines } from '../../../request/resolve-mount.ts';
import type { Scope } from '../../../request/scope.ts';
import { getScanState } from '../credentials.ts';
import { type Grant, readRoleIndex, type RoleIndex } from '../grants.ts';
import { iterateTrustEdges, readMounts } from './trust-edges.ts';

/** Leads from a user or AppRole to the entity that all of its logins have. */
export const roleEntityEdges: EdgeSupplier = {
  kinds: ['logs-in-as'],
  async *list(context, scope) {
    const { runtime, readOnce, pace } = context;
    const mounts = await readOnce(readMounts, scope);
    for (const { kind, mount, name, path, data } of (await readOnce(readRoleIndex, scope)).all) {
      await pace();
      const { findRoleAlias } = mounts.get(mount.accessor)?.engine.inventory ?? {};
      const login = kind === 'user' ? name : findRoleAlias?.(getScanState(runtime, mount.id), name);
      if (login === undefined || data['alias_from_metadata']) continue;
      const criteria = { mountAccessor: mount.accessor, name: login, isGroupAlias: false };
      const id = findAliasByName(getScanState(runtime, scope.mounts.identity), criteria)?.ownerId;
      if (id !== undefined)
        yield {
          kind: 'logs-in-as',
          from: { kind: 'role', scope, name: path },
          to: { kind: 'entity', scope, name: id },
        };
    }
  },
};

export const engineRequestEdges: EdgeSupplier = {
  kinds: ['can-issue', 'can-redefine'],
  listTo: (context, to) => {
    if (to.kind === 'role') return iterateRoleEdges(context, to);
    if (to.kind === 'entity') return iterateEntityEdges(context, to);
    if (to.kind === 'group') return iterateGroupEdges(context, to);
    return to.kind === 'namespace' ? iterateAdministrationEdges(context, to) : [];
  },
};

async function* iterateRoleEdges(context: EdgeContext, to: AccessNode): AsyncGenerator<AccessEdge> {
  const role = (await context.readOnce(readRoleIndex, to.scope)).byPath.get(to.name);
  const mount = role && (await context.readOnce(readMounts, to.scope)).get(role.mount.accessor);
  if (role === undefined || mount === undefined) return;
  yield* iterateTrustEdges(context, mount, role, to);
  for (const request of [...listRoleRequests(mount, role), ...(mount.engine.inventory?.edges?.trustSettings ?? [])])
    yield buildRequestEdge(request, to, mount.view.path);
}

function listRoleRequests({ engine, view }: ResolvedMount, role: Grant): readonly EdgeRequest[] {
  const condition = 'it can obtain a token with the new settings';
  return [
    ...(engine.inventory?.edges?.listRoleRequests?.(role.name, role.data) ?? []),
    { kind: 'can-redefine', path: role.path.slice(view.path.length), action: 'write', condition },
  ];
}

/** Yields the requests with which a client may choose the name of one of an entity's aliases. */
async function* iterateEntityEdges(context: EdgeContext, to: AccessNode): AsyncGenerator<AccessEdge> {
  const state = getScanState(context.runtime, to.scope.mounts.identity);
  const byMount = await context.readOnce(readAliasChoosers, to.scope);
  const condition = "it logs in with the name of the entity's alias";
  for (const alias of readEntity(state, to.name)?.aliasIds.flatMap((id) => readAlias(state, id) ?? []) ?? []) {
    const mount = (await context.readOnce(readMounts, to.scope)).get(alias.mountAccessor);
    if (mount === undefined) continue;
    yield* iterateTrustEdges(context, mount, alias.name, to);
    const choosesAlias = ({ name, data }: Grant): boolean =>
      data['alias_from_metadata']
        ? alias.name.startsWith(formatMetadataAlias(name, ''))
        : getStringArrayField(data, 'allowed_entity_aliases').some((glob) =>
            matchesGlob(glob, alias.name.toLowerCase()),
          );
    const roles = (byMount.get(mount.view.id) ?? []).filter(choosesAlias);
    for (const { conditionPath: _, ...request } of roles.flatMap((role) => listRoleRequests(mount, role)))
      yield buildRequestEdge({ ...request, condition }, to, mount.view.path);
    yield* listAliasEdges(mount, alias.name, to);
  }
}

function listAliasEdges({ engine, view }: ResolvedMount, alias: string, to: AccessNode): readonly AccessEdge[] {
  const { trustSettings = [], listAliasRequests } = engine.inventory?.edges ?? {};
  return [...trustSettings, ...(listAliasRequests?.(alias) ?? [])].map((one) => buildRequestEdge(one, to, view.path));
}

/** Returns the roles whose clients choose their alias, by mount ID. */
async function readAliasChoosers({ readOnce }: EdgeContext, scope: Scope): Promise<RoleIndex['byMount']> {
  const { all } = await readOnce(readRoleIndex, scope);
  return Map.groupBy(
    all.filter(({ data }) => data['alias_from_metadata'] || data['allowed_entity_aliases']),
    ({ mount }) => mount.id,
  );
}

/** Yields the requests that can give a group a new direct member. */
export async function* iterateGroupEdges(context: EdgeContext, to: AccessNode): AsyncGenerator<AccessEdge> {
  const state = getScanState(context.runtime, to.scope.mounts.identity);
  const { name, aliasId = '' } = readGroup(state, to.name) ?? {};
  // The credentials that an auth method accepts name the external groups of their holder.
  const alias = aliasId === '' ? undefined : readAlias(state, aliasId);
  const mount = alias && (await context.readOnce(readMounts, to.scope)).get(alias.mountAccessor);
  if (alias !== undefined && mount !== undefined) {
    yield* iterateTrustEdges(context, mount, '', to);
    yield* listAliasEdges(mount, alias.name, to);
  }
  const request = {
    kind: 'can-redefine',
    action: 'add members to',
    condition: 'it has an entity that can join the group',
    fields: ['member_entity_ids', 'member_group_ids'],
  } as const;
  yield* [`/name/${name}`, `/id/${to.name}`, ''].map((path) =>
    buildRequestEdge({ ...request, path }, to, 'identity/group'),
  );
}

async function* iterateAdministrationEdges(context: EdgeContext, to: AccessNode): AsyncGenerator<AccessEdge> {
  for (const { path, engine } of listMountedEngines(context.runtime, to.scope)) {
    await context.pace();
    const edges = engine.inventory?.edges;
    const isUnknownLogin = engine.class === 'auth' && edges === undefined;
    if (isUnknownLogin || engine.routes.some(({ exposes }) => exposes === undefined))
      context.unknownPaths.push({ kind: 'path', scope: to.scope, name: path });
    for (const request of [...(edges?.administration ?? []), ...engine.routes.flatMap(listPolicyAssignment)])
      yield buildRequestEdge(request, to, path);
    if (isUnknownLogin) yield buildRequestEdge(unknownLoginRequest, to, path);
  }
  // A token role with only a deny list allows every other policy.
  for (const { kind, name, policies, policyGlobs, data } of (await context.readOnce(readRoleIndex, to.scope)).all) {
    if (kind !== 'token-role' || policies.length + policyGlobs.length > 0) continue;
    const request = {
      kind: 'can-issue',
      action: 'create a token with any policy',
      condition: 'the role does not disallow it',
    } as const;
    if (
      ['disallowed_policies', 'disallowed_policies_glob'].some((field) => getStringArrayField(data, field).length > 0)
    )
      yield buildRequestEdge({ ...request, path: `auth/token/create/${name}` }, to);
  }
}

const unknownLoginRequest: EdgeRequest = {
  kind: 'can-redefine',
  path: '*',
  action: 'write to an auth method whose routes are unknown',
  condition: 'that request can assign policies',
};

/** A route that names policies can assign any of them. One for aliases or merges can select any entity or group. */
function listPolicyAssignment({ operation, path, fields, issues, isPublic }: EngineRoute): readonly EdgeRequest[] {
  if (operation !== 'write' || issues !== undefined || isPublic) return [];
  // The members of a group get only that group's access.
  const names = Object.keys(fields).filter((name) => fields[name]?.grantsPolicies && !name.startsWith('member_'));
  if (names.length === 0) return [];
  return [
    {
      kind: 'can-redefine',
      path: path.replace(/:\w+\*/, '*').replaceAll(/:\w+/g, '+'),
      action: 'assign policies',
      condition: 'it can log in as what it writes',
      fields: names,
    },
  ];
}
