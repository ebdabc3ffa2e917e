// What the reports need to know about the rules of temporary access (features/access/access-grants).
//
// Steps lead to a rule's group from its `requesters`, from `emergency` and from the rule's writers. A use does not
// record its access grant, so `unused` omits the policies that a rule adds, and `tighten` refuses them. A containment
// lists the principal's approvals and reviews.
import { groupMembersPrefix } from '@lockstep/auth/identity/keys';
import { readGroup } from '@lockstep/auth/identity/read-identity';
import { scanAccessRules } from '../../../../request/access-grants/access-rules.ts';
import type { Scope } from '../../../../request/scope.ts';
import { listLineage, type ReportContext } from './context.ts';
import { type Access, iterateRecords, resolveGroupAccess, type Subject } from './subjects.ts';
import { listAccessRequestIds, readAccessRequest } from '@lockstep/auth/identity/access-grants/records';

/**
 * Returns the IDs of a principal's groups, if it belongs to the accessed namespace.
 * Only then can it satisfy an access rule.
 */
export function listOwnGroupIds({ scope, grants: [home] }: Access): readonly string[] {
  return home?.scope.id === scope.id ? (home.groups ?? home.identity?.groups ?? []).map(({ id }) => id) : [];
}

/** Returns the IDs of the direct and inherited members of groups, together with `groupIds`. */
export async function listMemberIds(
  context: ReportContext,
  scope: Scope,
  groupIds: Iterable<string>,
): Promise<ReadonlySet<string>> {
  const mount = scope.mounts.identity;
  const ids = new Set(groupIds);
  // The loop also visits the entries that it adds.
  for (const id of ids) {
    await context.pace();
    if (readGroup(context.runtime.state(mount), id) === undefined) continue;
    for await (const member of iterateRecords(context, mount, groupMembersPrefix(id), (name) => name)) ids.add(member);
  }
  return ids;
}

/**
 * Returns a subject once for each group that its stored requests have granted. A use does not record its access grant.
 */
export function listGrantedVariants({ runtime }: ReportContext, subject: Subject): readonly Subject[] {
  const { id: namespace, mounts } = subject.scope;
  const state = runtime.state(mounts.identity);
  const requests = listAccessRequestIds(state, subject.entityId).flatMap((id) => readAccessRequest(state, id) ?? []);
  const byGroup = new Map(requests.filter(({ startedMs }) => startedMs > 0).map((one) => [one.groupId, one]));
  return [...byGroup.values()].map((one) => ({ ...subject, accessGrants: [{ ...one, namespace }] }));
}

/**
 * Lists the policies of a namespace that someone can gain through an access rule. They are needed even without a use.
 */
export async function listRequestablePolicies(context: ReportContext, scope: Scope): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  for (const home of listLineage(context, scope)) {
    const state = context.runtime.state(home.mounts.identity);
    const listPolicies = (groupId: string): ReadonlySet<string> => {
      const group = readGroup(state, groupId);
      return new Set(group && resolveGroupAccess(context, home, group, scope)?.grants.at(-1)?.policies);
    };
    for await (const { rule } of scanAccessRules(state))
      for (const { groupId } of [...rule.requesters, ...rule.emergency]) {
        await context.pace();
        const held = listPolicies(groupId);
        for (const name of listPolicies(rule.groupId)) if (!held.has(name)) found.add(name);
      }
  }
  return found;
}
