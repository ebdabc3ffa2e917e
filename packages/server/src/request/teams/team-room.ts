// Keeps the groups and policies of each person within their limits, although leads can add her to teams and enlarge
// those. An identity provider can still exceed them; `readPolicies` then omits the teams' policies that do not fit.
import type { Entity } from '@lockstep/auth/identity/facts.generated';
import { effectiveGroupsPerEntityMax, groupsPerMemberMax } from '@lockstep/auth/identity/limits';
import { listDirectGroups, readEntity, resolveDescendantGroups } from '@lockstep/auth/identity/read-identity';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { filterYielding } from '@lockstep/contract/work-budget';
import { aclSizeMax } from '@lockstep/policy/limits';
import { readPolicy } from '@lockstep/policy/read-policy';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import { listEntityIds } from './group-members.ts';

type Reader = Pick<StateReader, 'state'>;

/** The share of each limit at which a person joins no further team. The largest team fits in the next quarter. */
const joiningShareMax = 0.5;
/** The share to which her teams may grow. The rest is for what others assign. */
const growthShareMax = 0.75;

/** Reports whether an entity or group can join one more team. */
export function hasRoomForTeam(runtime: Reader, scope: Scope, memberId: string): boolean {
  if (listDirectGroups(runtime.state(scope.mounts.identity), memberId).length >= groupsPerMemberMax) return false;
  return measureShare(runtime, scope, memberId) < joiningShareMax;
}

/** Returns an entity of a group, or of its subgroups, that cannot join one more team. */
export function findPersonWithoutRoom(runtime: Reader, scope: Scope, groupId: string): Promise<Entity | undefined> {
  return findPersonAbove(runtime, scope, groupId, joiningShareMax);
}

/** Returns an entity of a group, or of its subgroups, whose policies cannot grow by `bytes`. */
export function findPersonWithoutRoomToGrow(
  runtime: Reader,
  scope: Scope,
  groupId: string,
  bytes: number,
): Promise<Entity | undefined> {
  return findPersonAbove(runtime, scope, groupId, growthShareMax - bytes / aclSizeMax);
}

async function findPersonAbove(
  runtime: Reader,
  scope: Scope,
  groupId: string,
  share: number,
): Promise<Entity | undefined> {
  const reader: Reader = {
    state: (mount): ReadableState => ignoreConflicts(runtime.state(mount), 'the shares leave room for a race'),
  };
  const identities = reader.state(scope.mounts.identity);
  const ids = [...(await listEntityIds(identities, groupId))];
  const [id] = await filterYielding(ids, (one) => measureShare(reader, scope, one) >= share);
  return id === undefined ? undefined : readEntity(identities, id);
}

/** Returns the share of the limit on groups, or on their policies, that a member uses, whichever is larger. */
function measureShare(runtime: Reader, { mounts }: Scope, memberId: string): number {
  const { groups } = resolveDescendantGroups(runtime.state(mounts.identity), [memberId]);
  const names = [...new Set(groups.flatMap(({ policies }) => policies))];
  const size = names.reduce((sum, name) => sum + (readPolicy(runtime.state(mounts.policy), name)?.size ?? 0), 0);
  return Math.max(groups.length / effectiveGroupsPerEntityMax, size / aclSizeMax);
}
