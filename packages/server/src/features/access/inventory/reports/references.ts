// Names objects in a report. Each function returns null for an object that the client may not see.
import type { Alias, Entity, Group } from '@lockstep/auth/identity/facts.generated';
import { listDirectGroups, readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import type { ObjectReference, PolicyAssignment } from '@lockstep/reports/access-reports';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Scope } from '../../../../request/scope.ts';
import type { Grant } from '../grants.ts';
import { isGeneratedEntityName } from '../../../../request/authorize/holder-names.ts';
import type { ReportContext } from './context.ts';
import type { Access, TokenSubject } from './subjects.ts';
import { getServicePath } from '@lockstep/service/names';
import { readHostGroup } from '../../../../apply/services/records.ts';
import { findDerivationSource } from './derivation.ts';

type Reference = ObjectReference | null;

export function referToPolicy({ visibility }: ReportContext, scope: Scope, name: string): Reference {
  return visibility.reveal(scope, { kind: 'policy', name, path: `sys/policies/acl/${name}` });
}

/** The definition of a service names its login role and its host group, so its readers see both roles. */
export function referToRole(context: ReportContext, scope: Scope, role: Grant | undefined): Reference {
  if (role === undefined) return null;
  const source = findDerivationSource(context, scope, role.path);
  const group =
    source?.kind === 'host group' ? readHostGroup(context.runtime.state(scope.mounts.service), source.name) : undefined;
  const services = group?.services ?? (source === undefined ? [] : [source.name]);
  const object = { kind: 'role', name: role.name || role.path, path: role.path } as const;
  const reference = context.visibility.reveal(scope, object, services.map(getServicePath));
  return reference && source ? { ...reference, derived_from: source } : reference;
}

export function referToGroup({ visibility }: ReportContext, scope: Scope, { id, name }: Group): Reference {
  return visibility.reveal(scope, { kind: 'group', name, path: `identity/group/id/${id}` });
}

export function referToToken(
  { visibility }: ReportContext,
  scope: Scope,
  { accessor, displayName }: Pick<TokenSubject, 'accessor' | 'displayName'>,
): Reference {
  return visibility.reveal(scope, { kind: 'token', name: displayName, path: `auth/token/accessors/${accessor}` });
}

/** Returns a reference to an entity. A deleted entity is named by its ID. */
export function referToEntity(context: ReportContext, scope: Scope, id: string): Reference {
  if (id === '') return null;
  const entity = readEntity(context.runtime.state(scope.mounts.identity), id);
  const name = entity?.name ?? id;
  const reference = context.visibility.reveal(scope, { kind: 'entity', name, path: `identity/entity/id/${id}` });
  if (reference === null || !isGeneratedEntityName(name)) return reference;
  let loginName: string | undefined;
  return {
    ...reference,
    // Most references are only counted, so the alias is read on demand.
    get login_name() {
      loginName ??= listLogins(context, scope, entity)[0]?.name ?? name;
      return loginName;
    },
  };
}

/**
 * Lists an entity's aliases on enabled mounts. An AppRole's alias is its role ID, a credential, so `name` is the role's
 * name.
 */
export function listLogins(
  { runtime }: ReportContext,
  scope: Scope,
  entity: Entity | undefined,
): readonly {
  readonly mountId: string;
  readonly mountPath: string;
  readonly isAppRole: boolean;
  readonly name: string;
  readonly alias: Alias;
}[] {
  const { mounts } = readMountTable(runtime.state(scope.mounts.system));
  return (entity?.aliasIds ?? []).flatMap((id) => {
    const alias = readAlias(runtime.state(scope.mounts.identity), id);
    const mount = mounts.find(({ accessor }) => accessor === alias?.mountAccessor);
    if (alias === undefined || mount === undefined) return [];
    const roleName = alias.metadata.find(({ key }) => key === 'role_name')?.value ?? entity?.name ?? '';
    const isAppRole = mount.kind === 'approle';
    return { mountId: mount.id, mountPath: mount.path, isAppRole, name: isAppRole ? roleName : alias.name, alias };
  });
}

/** A principal with the sources of its policies: its token or role, and its entity or group. */
export interface Holder {
  readonly access: Access;
  /** The ID of its entity or group, or empty. */
  readonly memberId: string;
  readonly tokenPolicies: readonly string[];
  /** The source of `tokenPolicies`, unless that is the principal itself. */
  readonly role?: Grant | undefined;
}

/** A group to which a holder belongs, with the shortest chain of nested groups from the holder to that group. */
export interface Membership {
  readonly scope: Scope;
  readonly group: Group;
  /** Omits the groups that the client may not see. */
  readonly chain: readonly ObjectReference[];
  readonly isExternal: boolean;
}

export function listMemberships(context: ReportContext, { access, memberId }: Holder): readonly Membership[] {
  const reached = new Map<string, Membership | undefined>([[memberId, undefined]]);
  for (const { scope, identity, groups = identity?.groups ?? [] } of access.grants) {
    const effective = new Set(groups.map(({ id }) => id));
    if (effective.size === 0) continue;
    const granted = groups.filter(({ id }) => access.accessGrants?.some(({ groupId }) => groupId === id));
    // The loop also visits the entries that it adds.
    for (const [id, from] of reached)
      for (const group of [...listDirectGroups(context.runtime.state(scope.mounts.identity), id), ...granted]) {
        if (reached.has(group.id) || !effective.has(group.id)) continue;
        const chain = [...(from?.chain ?? []), referToGroup(context, scope, group)].filter((one) => one !== null);
        reached.set(group.id, { scope, group, chain, isExternal: from?.isExternal ?? group.isExternal });
      }
  }
  return [...reached.values()].filter((one) => one !== undefined);
}

export interface Assignment {
  readonly scope: Scope;
  readonly reported: PolicyAssignment;
  readonly isExternal: boolean;
}

/** Lists a holder's visible policies, once for each token, role, entity or group that assigns them. */
export function listAssignments(context: ReportContext, holder: Holder): readonly Assignment[] {
  const [home] = holder.access.grants;
  if (home === undefined) return [];
  const own = { scope: home.scope, role: null, chain: [], isExternal: false };
  return [
    { ...own, policies: holder.tokenPolicies, role: referToRole(context, home.scope, holder.role) },
    { ...own, policies: (home.identity?.entity ?? home.groups?.[0])?.policies ?? [] },
    ...listMemberships(context, holder).map((one) => ({ ...one, role: null, policies: one.group.policies })),
  ].flatMap(({ scope, policies, role, chain, isExternal }) =>
    policies
      .flatMap((name) => referToPolicy(context, scope, name) ?? [])
      .map((policy) => ({ scope, isExternal, reported: { policy, role, groups: chain } })),
  );
}
