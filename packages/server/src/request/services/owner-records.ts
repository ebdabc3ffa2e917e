// Compares the place of a service with the owner records.
//
// `sys/service-owners/NAME` lists the places of a group's services. Every write of a service must lie within it, even
// with `sudo`. Only a caller with `sudo` can write a service whose owner has no record.
//
// - A record is found by the group's ID, and otherwise by its name. So it binds a renamed group, and a new group of
//   that name.
// - A group without a record inherits those of its nearest ancestors, and each must allow the place.
// - Without `sudo`, a service can be created only if the policies of its owner, or of that group's parents, allow
//   `create` on its path. A member of two teams therefore cannot delete one team's service, and take its name and
//   SPIFFE ID to the other's places.
// - Each login of a service applies the `token_bound_cidrs` and `token_max_ttl` of all its owner's records. The login
//   role does not show them, because one transaction could not rewrite the roles of thousands of services.
// - A record's `policies` replace the owner's in the check of needs. A member then needs no access of her own, but her
//   `deny` rules apply. Any other caller must still have each need. A new group of the record's name does not get them.
// - Like a policy, an entry names an auth mount by its current path, and applies in its own namespace.
import { effectiveGroupsPerEntityMax, membershipsPerEntityMax } from '@lockstep/auth/identity/limits';
import {
  findGroupByName,
  listDirectGroups,
  readGroup,
  readStoredGroupIds,
} from '@lockstep/auth/identity/read-identity';
import type { JsonObject } from '@lockstep/contract/json';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import { getLoginMount, isPlaceAllowed } from '@lockstep/service/places';
import type { OwnerRecord } from '../../apply/services/facts.generated.ts';
import { findOwnerRecordByGroup, readOwnerRecord } from '../../apply/services/records.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import { findTeamOfGroup } from '../teams/find-team.ts';

type Reader = Pick<StateReader, 'state'>;

/** Returns the current name of a service's owner. A group with a record of its own is found after its renaming. */
export function resolveOwnerName(runtime: Reader, scope: Scope, owner: string): string {
  const identities = runtime.state(scope.mounts.identity);
  if (findGroupByName(identities, owner) !== undefined) return owner;
  const record = readOwnerRecord(runtime.state(scope.mounts.service), owner);
  return (record && readGroup(identities, record.groupId)?.name) ?? owner;
}

/**
 * Returns the group's record. A group without one inherits the records of its nearest ancestors, like their policies.
 */
export function listOwnerRecords(runtime: Reader, scope: Scope, owner: string): readonly OwnerRecord[] {
  const identities = runtime.state(scope.mounts.identity);
  const id = findGroupByName(identities, owner)?.id ?? '';
  const groups = new Map([[id, { id, name: owner }]]);
  const records: OwnerRecord[] = [];
  let membershipCount = 0;
  for (const group of groups.values()) {
    const record = findOwnerRecord(runtime, scope, group);
    if (record !== undefined) records.push(record);
    // A group with more ancestors cannot own a service.
    else if (groups.size <= effectiveGroupsPerEntityMax + 1 && membershipCount <= membershipsPerEntityMax) {
      const storedIds = readStoredGroupIds(identities, group.id);
      const newIds = storedIds.filter((one) => !groups.has(one));
      // A lead can add a group to her team, which must not change where that group's own services may run.
      for (const parent of listDirectGroups(identities, group.id, newIds))
        if (findTeamOfGroup(runtime, scope, parent.name) === undefined) groups.set(parent.id, parent);
      membershipCount += storedIds.length;
    }
  }
  return records;
}

/** Returns the records whose policies limit the needs of a group's services, in place of the group's own policies. */
export function listDelegatingRecords(runtime: Reader, scope: Scope, owner: string): readonly OwnerRecord[] {
  return listOwnerRecords(runtime, scope, owner).filter(({ policies }) => policies.length > 0);
}

/** The ID finds the record of a renamed group, and the name finds that of a group that was created again. */
function findOwnerRecord(
  runtime: Reader,
  scope: Scope,
  { id, name }: { readonly id: string; readonly name: string },
): OwnerRecord | undefined {
  const state = runtime.state(scope.mounts.service);
  return findOwnerRecordByGroup(state, id) ?? readOwnerRecord(state, name);
}

export function allowsPlace(
  record: OwnerRecord,
  place: ServicePlace,
  mountPath: string = getLoginMount(place),
): boolean {
  return isPlaceAllowed(JSON.parse(record.placesJson), place, mountPath);
}

export function formatOwnerRecord(record: OwnerRecord): JsonObject {
  return {
    runs_on: JSON.parse(record.placesJson),
    policies: record.policies,
    token_bound_cidrs: record.tokenBoundCidrs,
    token_max_ttl: record.tokenMaxTtlSeconds,
  };
}
