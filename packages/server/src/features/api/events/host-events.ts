// A host receives the events of its services' paths.
//
// A host group's policy is not narrowed to what the owners still grant, because each request of a host would then
// depend on the owners of all its services. Instead, a host's subscription omits an event if every service of the group
// that watches the path has lost it. A host keeps its reports of trust bundles until the service's next write.
import { hostGroupRolePrefix } from '@lockstep/service/names';
import { readHostGroup, readServiceRecord } from '../../../apply/services/records.ts';
import type { PermissionSource } from '../../../request/authorize/authenticate.ts';
import type { Scope } from '../../../request/scope.ts';
import { findLostRule } from '../../../request/service-grants.ts';

/**
 * Reports whether `policy` is that of a host group whose services watch a path, but have all lost it. The policy cannot
 * omit such rules, because each request of a host would then depend on the owners of all its services.
 */
export function hasHostGroupLostPath(source: PermissionSource, scope: Scope, policy: string, path: string): boolean {
  if (!policy.startsWith(hostGroupRolePrefix)) return false;
  const group = policy.slice(hostGroupRolePrefix.length);
  const state = source.state(scope.mounts.service);
  let isWatched = false;
  for (const name of readHostGroup(state, group)?.services ?? []) {
    if (readServiceRecord(state, name)?.watched.some(({ apiPath }) => apiPath === path) !== true) continue;
    isWatched = true;
    const grant = source.acls.services.find(source, scope, name);
    if (grant === undefined || grant.lostGroups.some((lost) => lost.name === group)) continue;
    if (findLostRule(grant, path, ['subscribe']) === undefined) return false;
  }
  return isWatched;
}
