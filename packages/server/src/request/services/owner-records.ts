// Compares the place of a service with the owner records. See "Owner records" in docs/design/services.md.
import { effectiveGroupsPerEntityMax, membershipsPerEntityMax } from '@lockstep/auth/identity/limits';
import { findGroupByName, listDirectGroups, readStoredGroupIds } from '@lockstep/auth/identity/read-identity';
import type { ServiceDefinition, ServicePlace } from '@lockstep/reports/service-reports';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { getLoginMount, isPlaceAllowed } from '@lockstep/service/places';
import type { OwnerRecord } from '../../apply/services/facts.generated.ts';
import { findOwnerRecordByGroup, readOwnerRecord } from '../../apply/services/records.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

type Reader = Pick<StateReader, 'state'>;

/** Reports whether a stored service's owner has a record, and its place lies within that record. */
export function isWithinOwnerRecord(
  runtime: Reader,
  scope: Scope,
  { definition, loginMount }: { readonly definition: ServiceDefinition; readonly loginMount: string },
): boolean {
  const records = listOwnerRecords(runtime, scope, definition.owner);
  // The definition keeps the old path of a mount that has moved.
  const mountPath = readMountTable(runtime.state(scope.mounts.system)).byId.get(loginMount)?.path;
  return records.length > 0 && records.every((record) => allowsPlace(record, definition.runs_on, mountPath));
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
      for (const parent of listDirectGroups(identities, group.id, newIds)) groups.set(parent.id, parent);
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
