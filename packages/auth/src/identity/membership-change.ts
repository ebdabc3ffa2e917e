import type { Group, IdentityFact } from './facts.generated.ts';

/**
 * Builds the facts that add members to an internal group, or remove them. The group gets a new revision, so concurrent
 * changes of its members conflict.
 */
export function buildMembershipChange(
  group: Group,
  { added = [], removed = [] }: { readonly added?: readonly string[]; readonly removed?: readonly string[] },
  nowMs: number,
): readonly IdentityFact[] {
  return [
    { type: 'groupStored', ...group, revision: group.revision + 1, updatedMs: nowMs },
    { type: 'membersChanged', groupId: group.id, added, removed },
  ];
}
