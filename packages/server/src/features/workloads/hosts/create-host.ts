// What an invitation and an enrollment have in common: a host's entity, alias and secret ID.
import { formatMetadataAlias } from '@lockstep/auth/roles/role-name';
import type { IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import { countGroupHosts, findHostAlias } from '@lockstep/auth/identity/hosts/records';
import { toMetadataPairs } from '@lockstep/auth/identity/log-in-entity';
import { previewStateAfterFacts } from '@lockstep/auth/identity/preview-facts';
import { findEntityByName } from '@lockstep/auth/identity/read-identity';
import { deriveLoginPathPrincipal, deriveLoginPrincipal } from '@lockstep/auth/token/links';
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call, MountView } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { HostCredentials } from '@lockstep/reports/service-reports';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { generateUuid } from '@lockstep/contract/uuid';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { appRoleMount, getHostGroupRoleName } from '@lockstep/service/names';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';
import { requireRoomToRetire, requireUncontained } from '../../access/containment/retire.ts';
import type { GroupRequests } from './group-requests.ts';
import { describeIssuedSecretId } from './secret-ids.ts';

export interface NewHost extends Pick<StoredHost, 'group' | 'name'> {
  readonly requests: GroupRequests;
}

type HostEntry = Pick<StoredHost, 'name' | 'group' | 'entityId' | 'mountAccessor' | 'aliasName'>;

/**
 * Creates or repairs the objects of a host's group, and chooses the host's alias and the ID of a new entity.
 *
 * @throws {LockstepError} If the group has had too many hosts, lacks a mount, or the alias is contained.
 */
export async function prepareHost(
  runtime: StateReader,
  call: Call,
  { group, name, requests }: NewHost,
): Promise<{ readonly mount: MountView; readonly entry: HostEntry }> {
  const hosts = countGroupHosts(ignoreConflicts(call.state, 'hosts are added concurrently'), group);
  requireRoomToRetire(runtime, call, { kind: 'host group', name: group }, hosts);
  await requests.ensure();
  const mount = findMountByPath(runtime.state(getCallScope(call).mounts.system), appRoleMount)?.view;
  assert(mount !== undefined, 'a host group has an AppRole mount');
  const aliasName = formatMetadataAlias(getHostGroupRoleName(group), name);
  requireUncontained(runtime, `host "${name}"`, [
    deriveLoginPrincipal(mount, aliasName),
    deriveLoginPathPrincipal(mount, aliasName),
  ]);
  const entry = { name, group, aliasName, entityId: generateUuid(call.random), mountAccessor: mount.accessor };
  return { mount, entry };
}

/** Issues a secret ID of the group's role, and finishes `requests`. */
export async function issueSecretId(
  mount: MountView,
  { name, group, requests }: NewHost,
): Promise<{
  readonly credentials: HostCredentials;
  readonly secretId: Pick<StoredHost, 'mount' | 'roleUid' | 'secretIdAccessor' | 'links'>;
  readonly facts: readonly ParentFact[];
}> {
  const role = `${appRoleMount}role/${getHostGroupRoleName(group)}`;
  const { role_id } = (await requests.read(`${role}/role-id`)) ?? {};
  const { secret_id } = await requests.write(`${role}/secret-id`, { metadata: { host: name } });
  const facts = await requests.finish();
  assert(typeof role_id === 'string' && typeof secret_id === 'string', 'a secret ID was issued');
  return {
    credentials: { name, group, role_id, secret_id },
    secretId: describeIssuedSecretId(mount, facts),
    facts,
  };
}

/**
 * Creates the host's entity, and never adopts one. The name has a prefix, because a cluster file could later give
 * policies to an entity with the bare name.
 */
export function buildIdentity(
  call: Call,
  earlier: readonly IdentityFact[],
  stored: HostEntry,
): readonly IdentityFact[] {
  const state = previewStateAfterFacts(call.state, earlier);
  const { entityId, mountAccessor, aliasName } = stored;
  const name = `host-${stored.name}`;
  const taken = findEntityByName(state, name)
    ? `entity "${name}"`
    : findHostAlias(state, stored) && `entity alias "${aliasName}"`;
  if (taken !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `the ${taken} exists; delete it, or choose another name for the host`,
    );
  const times = { createdMs: call.now, updatedMs: call.now };
  const metadata = toMetadataPairs({ lockstep_host: stored.name, lockstep_host_group: stored.group });
  const alias = {
    name: aliasName,
    mountAccessor,
    ownerId: entityId,
    metadata: [],
    customMetadata: [],
    isGroupAlias: false,
  };
  return [
    {
      type: 'entityStored',
      id: entityId,
      name,
      metadata,
      policies: [],
      isDisabled: false,
      mergedIds: [],
      accessGrantIds: [],
      teamOrigin: undefined,
      aliasIds: [],
      ...times,
    },
    { type: 'aliasStored', id: generateUuid(call.random), ...alias, ...times },
  ];
}
