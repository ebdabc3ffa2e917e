import { effectiveGroupsPerEntityMax, groupsPerMemberMax } from '@lockstep/auth/identity/limits';
import { listDirectGroups, resolveDescendantGroups } from '@lockstep/auth/identity/read-identity';
import { aclSizeMax } from '@lockstep/policy/limits';
import { readPolicy } from '@lockstep/policy/read-policy';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

/**
 * Reports whether an entity or group can join one more team. With too many groups or policies, it would be denied every
 * request. Half of each limit is therefore left for that team, for new environments, and for what others assign.
 */
export function hasRoomForTeam(runtime: Pick<StateReader, 'state'>, { mounts }: Scope, memberId: string): boolean {
  const identities = runtime.state(mounts.identity);
  const { groups } = resolveDescendantGroups(identities, [memberId]);
  if (groups.length >= effectiveGroupsPerEntityMax / 2) return false;
  if (listDirectGroups(identities, memberId).length >= groupsPerMemberMax) return false;
  const names = [...new Set(groups.flatMap(({ policies }) => policies))];
  const size = names.reduce((sum, name) => sum + (readPolicy(runtime.state(mounts.policy), name)?.size ?? 0), 0);
  return size < aclSizeMax / 2;
}
