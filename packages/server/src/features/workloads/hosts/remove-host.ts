import type { IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import {
  countGroupHosts,
  findHostAlias,
  findHostEntityId,
  readHost,
  isUnreported,
} from '@lockstep/auth/identity/hosts/records';
import { decodeHostStage, isSelfEnrolled } from '@lockstep/auth/identity/hosts/stage';
import { readEntity } from '@lockstep/auth/identity/read-identity';
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { MountId } from '@lockstep/contract/ids';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { findEngine } from '../../../apply/mount-engines.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope, getRoutingState } from '../../../request/scope.ts';
import { buildRetirement, requireUncontained } from '../../access/containment/retire.ts';
import { buildBar } from './enrollment/barred-hosts.ts';
import type { OpenGroup } from './group-requests.ts';
import { listHostPrincipals } from './read-hosts.ts';
import { buildSecretIdDeletion } from './secret-ids.ts';

/** Maximum reports of a trust bundle that a host's removal deletes in each mount. An agent has one. Others expire. */
const bundleReportsPerHostMax = 4;

export interface Removal {
  readonly facts: readonly IdentityFact[];
  readonly parentFacts: readonly ParentFact[];
}

export async function removeHost(
  runtime: StateReader,
  call: Call,
  { group, name }: Pick<StoredHost, 'group' | 'name'>,
  openGroup: OpenGroup,
): Promise<Decision<IdentityFact>> {
  const stored = readHost(call.state, name);
  if (stored?.group !== group)
    throw new LockstepError('not-found', `host group "${group}" has no host "${name}"; see lockstep host list`);
  // The entry of a contained, invited host stays until the release. Otherwise its name could return in another group.
  // A host that has enrolled itself needs its bar before the release, after which its machine would return at once.
  if (!isSelfEnrolled(stored))
    requireUncontained(runtime, `host "${name}"`, listHostPrincipals(runtime, getCallScope(call), stored));
  const data = { name, group, entity_id: findHostEntityId(call.state, stored) };
  const deletions = await buildBundleReportDeletions(runtime, call, [stored]);
  const removal = await leaveGroup(runtime, call, stored, openGroup);
  const bar = buildBar(runtime, call, stored);
  return {
    facts: [...removal.facts, ...bar.facts],
    parentFacts: [...removal.parentFacts, ...bar.parentFacts, ...deletions],
    reply: { data: bar.facts.length === 0 ? data : { ...data, barred: true } },
  };
}

/**
 * Revokes the login of a host that has not reported before its invitation ended. The host is removed unless someone has
 * logged in, who may be a thief.
 */
export async function expireInvitation(
  runtime: StateReader,
  call: Call,
  name: string,
  openGroup: OpenGroup,
): Promise<Removal> {
  const stored = readHost(call.state, name);
  if (stored === undefined || decodeHostStage(stored).kind !== 'invited') return { facts: [], parentFacts: [] };
  if (!isUnreported(call.state, stored)) return await leaveGroup(runtime, call, stored, openGroup);
  // A report without a contact leads to the stage `expired`, and ends the invitation's timer.
  const ended = { type: 'hostReported', name, contactMs: 0, nextReportMs: 0, reportJson: '' } as const;
  return { ...buildRemoval(runtime, call, stored), facts: [ended] };
}

/** Like {@link buildRemoval}, and releases the group with its last host. */
async function leaveGroup(
  runtime: StateReader,
  call: Call,
  stored: StoredHost,
  openGroup: OpenGroup,
): Promise<Removal> {
  const { facts, parentFacts } = buildRemoval(runtime, call, stored);
  const untracked = ignoreConflicts(call.state, 'the hosts of a large group are removed concurrently');
  // The second read is tracked, so that a concurrent invitation keeps its role.
  if (countGroupHosts(untracked, stored.group) > 1 || countGroupHosts(call.state, stored.group) > 1)
    return { facts, parentFacts };
  return { facts, parentFacts: [...parentFacts, ...(await releaseGroup(call, stored.group, openGroup))] };
}

/** Releases a group whose last hosts were removed concurrently, so that no removal saw itself as the last. */
export async function releaseEmptyGroup(
  call: Call,
  group: string,
  openGroup: OpenGroup,
): Promise<readonly ParentFact[]> {
  return countGroupHosts(call.state, group) > 0 ? [] : await releaseGroup(call, group, openGroup);
}

async function releaseGroup(call: Call, group: string, openGroup: OpenGroup): Promise<readonly ParentFact[]> {
  const requests = openGroup(call, group);
  await requests.release();
  return await requests.finish();
}

/** Deletes a host's record, identity and secret ID, and blocks everything that derives from the secret ID. */
export function buildRemoval(runtime: StateReader, call: Call, stored: StoredHost): Removal {
  const { principal = '', timeMs: createdMs = 0 } = stored.links.at(-1) ?? {};
  const team = { kind: 'host group', name: stored.group } as const;
  return {
    facts: [{ type: 'hostRemoved', name: stored.name }, ...buildIdentityRemoval(call, stored)],
    parentFacts: [
      buildRetirement(runtime, call, { principal, team, createdMs, allowsLaterLinks: false }),
      ...buildSecretIdDeletion(runtime, call, stored),
    ],
  };
}

/** Forgets which trust bundles the hosts hold. A CA rotation would otherwise wait up to a day for them. */
export async function buildBundleReportDeletions(
  runtime: StateReader,
  call: Call,
  hosts: readonly StoredHost[],
): Promise<readonly ParentFact[]> {
  const deletions: ParentFact[] = [];
  const entityIds = hosts.map((host) => findHostEntityId(call.state, host));
  for (const record of readMountTable(getRoutingState(runtime, getCallScope(call).mounts)).mounts) {
    const build = findEngine({ class: getMountClass(record), kind: record.kind })?.buildReportDeletions;
    if (build === undefined || record.isClosing) continue;
    const mount = MountId(record.id);
    for (const entityId of entityIds)
      for (const fact of await build(getScanState(runtime, mount), entityId, bundleReportsPerHostMax))
        deletions.push({ mount, factVersion: call.factVersion, fact });
  }
  return deletions;
}

/** Keeps an entity that an operator has given other logins. */
function buildIdentityRemoval({ state }: Call, stored: StoredHost): readonly IdentityFact[] {
  const { entityId } = stored;
  const alias = findHostAlias(state, stored);
  const isOwnEntity = readEntity(state, entityId)?.aliasIds.every((id) => id === alias?.id) === true;
  return [
    ...(alias === undefined ? [] : [{ type: 'aliasRemoved', id: alias.id } as const]),
    ...(isOwnEntity ? [{ type: 'entityRemoved', id: entityId } as const] : []),
  ];
}
