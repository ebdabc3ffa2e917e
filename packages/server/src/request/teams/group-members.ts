import type { Group } from '@lockstep/auth/identity/facts.generated';
import { groupMembersPrefix } from '@lockstep/auth/identity/keys';
import { isCurrentGroupMember, readGroup } from '@lockstep/auth/identity/read-identity';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';

/** Returns the IDs of the entities and groups that a group lists. */
export async function listDirectMemberIds(state: ReadableState, group: Group): Promise<readonly string[]> {
  const prefix = groupMembersPrefix(group.id);
  const ids: string[] = [];
  for await (const key of scanKeys(state, prefix))
    if (isCurrentGroupMember(state, group, key.slice(prefix.length))) ids.push(key.slice(prefix.length));
  return ids;
}

/** Returns the entities of a group and of its subgroups. Any other ID stands for itself. */
export async function listEntityIds(state: ReadableState, id: string): Promise<ReadonlySet<string>> {
  const isGroup = (one: string): boolean => readGroup(state, one) !== undefined;
  if (!isGroup(id)) return new Set([id]);
  const groupIds = new Set([id]);
  const entityIds = new Set<string>();
  // The loop also visits the entries that it adds.
  for (const groupId of groupIds) {
    const group = readGroup(state, groupId);
    const members = group === undefined ? [] : await listDirectMemberIds(state, group);
    await mapYielding(members, (member) => (isGroup(member) ? groupIds : entityIds).add(member));
  }
  return entityIds;
}
