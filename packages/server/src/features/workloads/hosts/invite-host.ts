import { formatMetadataAlias } from '@lockstep/auth/roles/role-name';
import type { IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import { countGroupHosts, findHostAlias, isUnreported, readHost } from '@lockstep/auth/identity/hosts/records';
import { toMetadataPairs } from '@lockstep/auth/identity/log-in-entity';
import { previewStateAfterFacts } from '@lockstep/auth/identity/preview-facts';
import { findEntityByName } from '@lockstep/auth/identity/read-identity';
import { deriveLoginPathPrincipal, deriveLoginPrincipal } from '@lockstep/auth/token/links';
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call, Decision, MountView } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { HostCredentials, HostInvitation } from '@lockstep/reports/service-reports';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { generateUuid } from '@lockstep/contract/uuid';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { appRoleMount, getHostGroupRoleName } from '@lockstep/service/names';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { requireRoomForWrapping } from '../../../request/quotas/namespace-quotas.ts';
import { getCallScope } from '../../../request/scope.ts';
import { buildWrappingToken } from '../../../request/credentials/wrapping-token.ts';
import { requireRoomToRetire, requireUncontained } from '../../access/containment/retire.ts';
import type { GroupRequests } from './group-requests.ts';
import { enrollmentGraceMs, invitationTtlSeconds } from './limits.ts';
import { listHostPrincipals } from './read-hosts.ts';
import { buildRemoval } from './remove-host.ts';
import { describeIssuedSecretId } from './secret-ids.ts';

export interface InviteOptions extends Pick<StoredHost, 'group' | 'name'> {
  readonly requests: GroupRequests;
  readonly members: HostInvitation['members'];
}

/**
 * Creates a host with its entity and secret ID, and wraps the secret ID.
 * It replaces an invitation that is still pending.
 */
export async function inviteHost(
  runtime: Runtime,
  call: Call,
  options: InviteOptions,
): Promise<Decision<IdentityFact>> {
  const { group, name, requests } = options;
  const scope = getCallScope(call);
  const replaced = buildReplacement(runtime, call, options);
  requireRoomForWrapping(runtime, scope);
  const hosts = countGroupHosts(ignoreConflicts(call.state, 'hosts are invited concurrently'), group);
  requireRoomToRetire(runtime, call, { kind: 'host group', name: group }, hosts);
  await requests.ensure();
  const mount = findMountByPath(runtime.state(scope.mounts.system), appRoleMount)?.view;
  assert(mount !== undefined, 'a host group has an AppRole mount');
  const aliasName = formatMetadataAlias(getHostGroupRoleName(group), name);
  requireUncontained(runtime, `host "${name}"`, [
    deriveLoginPrincipal(mount, aliasName),
    deriveLoginPathPrincipal(mount, aliasName),
  ]);
  const entry = { name, group, aliasName, entityId: generateUuid(call.random), mountAccessor: mount.accessor };
  const identityFacts = buildIdentity(call, replaced.facts, entry);
  const { credentials, secretId, facts } = await issueSecretId(mount, options);
  const terms = { path: `sys/hosts/groups/${group}/invite`, ttlSeconds: invitationTtlSeconds, isPublic: false };
  const wrapping = buildWrappingToken(
    runtime,
    { call, scope, caller: call.caller, token: undefined },
    { data: credentials },
    terms,
  );
  const expiresMs = call.now + 1_000 * invitationTtlSeconds;
  const times = { expiresMs: expiresMs + enrollmentGraceMs, contactMs: 0, nextReportMs: 0 };
  const data: HostInvitation = {
    name,
    group,
    wrapping_token: wrapping.wrapped.token,
    expire_time: new Date(expiresMs).toISOString(),
    members: options.members,
  };
  return {
    facts: [...replaced.facts, ...identityFacts, { type: 'hostStored', ...entry, ...secretId, ...times }],
    parentFacts: [...replaced.parentFacts, ...facts, ...wrapping.facts],
    reply: { data },
    isSecret: true,
  };
}

/** Issues a secret ID of the group's role, and finishes `requests`. */
async function issueSecretId(
  mount: MountView,
  { name, group, requests }: InviteOptions,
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

function buildReplacement(
  runtime: Runtime,
  call: Call,
  { group, name }: InviteOptions,
): ReturnType<typeof buildRemoval> {
  const before = readHost(call.state, name);
  if (before === undefined) return { facts: [], parentFacts: [] };
  requireUncontained(runtime, `host "${name}"`, listHostPrincipals(runtime, getCallScope(call), before));
  if (isUnreported(call.state, before))
    throw new LockstepError(
      'failed-precondition',
      `someone has logged in with the invitation of host "${name}"; if it was not your host, run lockstep contain host:${name}, and otherwise lockstep host remove ${name}`,
    );
  if (before.expiresMs > 0 && before.group === group) return buildRemoval(runtime, call, before);
  throw new LockstepError(
    'failed-precondition',
    `host "${name}" already belongs to the group "${before.group}"; choose another name, or first run lockstep host remove ${name}`,
  );
}

/**
 * Creates the host's entity, and never adopts one. The name has a prefix, because a cluster file could later give
 * policies to an entity with the bare name.
 */
function buildIdentity(
  call: Call,
  earlier: readonly IdentityFact[],
  stored: Pick<StoredHost, 'name' | 'group' | 'entityId' | 'mountAccessor' | 'aliasName'>,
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
      aliasIds: [],
      ...times,
    },
    { type: 'aliasStored', id: generateUuid(call.random), ...alias, ...times },
  ];
}
