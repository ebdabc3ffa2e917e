// Names the holder of a token for histories, leases and containments. No name is one that a token's creator chose,
// unless it starts with `token`.
import type { Alias, Entity } from '@lockstep/auth/identity/facts.generated';
import { findAliasByName, findEntityByName, readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { getTokenLineage, getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { hostGroupRolePrefix, parseServiceId, serviceAliasPrefix, spiffeAuthMount } from '@lockstep/service/names';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../scope.ts';

/** Maximum length of a name, in UTF-16 code units. Each version of a secret stores one. */
const nameLengthMax = 128;
/** The auth methods at which people log in. */
const personMethods: ReadonlySet<string> = new Set(['userpass', 'ldap', 'oidc', 'github']);
/** Matches a login name that could be read as that of a token, a machine or, through similar characters, a person. */
const misleadingNamePattern = /[^\w.@+-]|^(?:root$|token(?:-|$))/i;
const untrackedReason = 'a name only describes its holder, so a rename need not repeat the request';

type Reader = Pick<StateReader, 'state'>;

/**
 * Returns the name of a token's entity. A token without one is named by its display name and that of its oldest
 * ancestor, as in `token-ci (from root)`. A token of another namespace than `scope` has an empty name.
 */
export function nameTokenHolder(runtime: Reader, scope: Scope, token: Token): string {
  if (getTokenNamespace(token) !== scope.id) return '';
  const entity = token.entityId === '' ? undefined : readEntity(getIdentities(runtime, scope), token.entityId);
  const name = entity && findEntityName(runtime, scope, entity);
  if (name !== undefined) return name;
  if (token.parentId === '') return token.displayName;
  const lineage = getTokenLineage(ignoreConflicts(runtime.state(clusterMounts.token), untrackedReason), token);
  const oldest = lineage.findLast((ancestor) => getTokenNamespace(ancestor) === scope.id) ?? token;
  return oldest.displayName === token.displayName
    ? token.displayName
    : `${token.displayName} (from ${oldest.displayName})`;
}

/**
 * Returns an entity's name. A generated name gives way to that of the entity's login: `mia` for a person,
 * `service:NAME`, `host:NAME`, or `MOUNT/NAME` for another machine and for a person whose name is ambiguous.
 */
export function nameEntity(runtime: Reader, scope: Scope, entity: Entity): string {
  return findEntityName(runtime, scope, entity) ?? entity.name;
}

/** Reports whether a name has the form that a first login gives its entity. */
export function isGeneratedEntityName(name: string): boolean {
  return /^entity_[\da-f]+$/.test(name);
}

function findEntityName(runtime: Reader, scope: Scope, entity: Entity): string | undefined {
  const host = findMetadata(entity, 'lockstep_host');
  if (host !== undefined && entity.name === `host-${host}`) return `host:${host}`;
  const isLoginName = isGeneratedEntityName(entity.name) || isNamedByTeam(getIdentities(runtime, scope), entity);
  const name = isLoginName ? findLoginName(runtime, scope, entity) : entity.name;
  return name?.slice(0, nameLengthMax).toWellFormed();
}

/** Reports whether an entity still has the name that a team's lead, who is no administrator, chose for its login. */
function isNamedByTeam(identities: ReadableState, { teamOrigin, aliasIds, name }: Entity): boolean {
  return teamOrigin !== undefined && aliasIds.some((id) => readAlias(identities, id)?.name === name);
}

function findLoginName(runtime: Reader, scope: Scope, entity: Entity): string | undefined {
  const identities = getIdentities(runtime, scope);
  // The table omits the token mount, whose aliases a token's creator chooses.
  const { mounts } = readMountTable(getRoutingState(runtime, scope.mounts));
  for (const id of entity.aliasIds) {
    const alias = readAlias(identities, id);
    if (alias === undefined) continue;
    const { name } = alias;
    const mount = mounts.find(({ accessor }) => accessor === alias.mountAccessor);
    if (mount === undefined) continue;
    if (name.startsWith(serviceAliasPrefix)) return `service:${name.slice(serviceAliasPrefix.length)}`;
    const service = mount.path === spiffeAuthMount ? parseServiceId(name) : undefined;
    if (service !== undefined) return `service:${service}`;
    const folder = mount.path.slice('auth/'.length);
    if (mount.kind === 'approle') return nameAppRoleLogin(folder, alias);
    if (mount.kind === 'kubernetes') return folder + nameServiceAccount(alias);
    if (!personMethods.has(mount.kind)) return folder + name;
    const isAmbiguous =
      misleadingNamePattern.test(name) ||
      (findEntityByName(identities, name) ?? entity).id !== entity.id ||
      mounts.some((other) => {
        if (other === mount || getMountClass(other) !== 'auth' || !personMethods.has(other.kind)) return false;
        const namesake = findAliasByName(identities, { mountAccessor: other.accessor, name, isGroupAlias: false });
        return namesake !== undefined && namesake.ownerId !== entity.id;
      });
    return isAmbiguous ? folder + name : name;
  }
  return undefined;
}

/** Never returns a role ID, which can be a credential. */
function nameAppRoleLogin(folder: string, alias: Alias): string | undefined {
  const role = findMetadata(alias, 'role_name');
  if (role === undefined) return undefined;
  if (!alias.name.startsWith(`${role}/`)) return folder + role;
  return role.startsWith(hostGroupRolePrefix) ? `host:${alias.name.slice(role.length + 1)}` : folder + alias.name;
}

/** Accounts of different Kubernetes namespaces can have the same name. */
function nameServiceAccount(alias: Alias): string {
  const namespace = findMetadata(alias, 'service_account_namespace');
  const account = findMetadata(alias, 'service_account_name');
  return namespace === undefined || account === undefined ? alias.name : `${namespace}/${account}`;
}

function findMetadata({ metadata }: Alias | Entity, name: string): string | undefined {
  return metadata.find(({ key }) => key === name)?.value;
}

function getIdentities(runtime: Reader, scope: Scope): ReadableState {
  return ignoreConflicts(runtime.state(scope.mounts.identity), untrackedReason);
}
