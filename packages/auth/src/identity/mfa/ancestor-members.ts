// An entity logs in to its own namespace, where the enforcements of descendants do not apply. It therefore never
// satisfies an enforcement on a descendant's group.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { rootNamespace } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import type { Group } from '../facts.generated.ts';
import { groupMembersPrefix } from '../keys.ts';
import { readEntity, readGroup, resolveDescendantGroups } from '../read-identity.ts';
import { readMfaConfig } from './records.ts';

/** Maximum direct and inherited members that one write reads to find a member of an ancestor namespace. */
const enforcedMembersCheckedMax = 1_000;

/**
 * Reports whether a login enforcement lists one of the groups.
 *
 * @param state - The identity store of the groups' namespace.
 */
export function isAnyGroupEnforced(state: Pick<ReadableState, 'get'>, groups: readonly Group[]): boolean {
  const ids = new Set(groups.map(({ id }) => id));
  return readMfaConfig(state).enforcements.some(({ groupIds }) => groupIds.some((id) => ids.has(id)));
}

/** Calls {@link rejectAncestorMembers} for a group's new members if an enforcement applies to the group. */
export async function validateEnforcedMembers(call: Call, group: Group, added: readonly string[]): Promise<void> {
  if (call.namespace.id === rootNamespace || added.length === 0) return;
  const parents = resolveDescendantGroups(call.state, [group.id]).groups;
  if (isAnyGroupEnforced(call.state, [group, ...parents])) await rejectAncestorMembers(call, added);
}

/**
 * Reports a configuration in which members of an ancestor namespace would lose their access. The search is bounded and
 * may miss a concurrent write. Security does not depend on it, because each request checks {@link isAnyGroupEnforced}.
 *
 * @param ids - Entities and groups to which an enforcement is about to apply.
 * @throws {LockstepError} `invalid-input` if one of them, or a direct or inherited member, belongs to an ancestor.
 */
export async function rejectAncestorMembers(call: Call, ids: readonly string[]): Promise<void> {
  if (call.namespace.id === rootNamespace) return;
  const members = new Set(ids);
  // The loop also visits the elements that it adds.
  for (const id of members) {
    if (readGroup(call.state, id) !== undefined) {
      const prefix = groupMembersPrefix(id);
      const limit = enforcedMembersCheckedMax - members.size;
      for (const key of limit > 0 ? await call.state.keys({ prefix, limit }) : [])
        members.add(key.slice(prefix.length));
    } else if (readEntity(call.state, id) === undefined && call.cluster.findAncestorIdentity(id) !== undefined)
      throw new LockstepError(
        'invalid-input',
        `a login enforcement of this namespace cannot apply to the member "${id}", which logs in to an ancestor namespace; use a separate group for it, and enforce MFA in the ancestor`,
      );
  }
}
