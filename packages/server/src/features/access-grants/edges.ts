import { readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import { readGroup } from '@lockstep/auth/identity/read-identity';
import { buildRequestEdge, type EdgeSupplier } from '../../request/access-edges.ts';
import { getScanState } from '../inventory/credentials.ts';
import { requestsPath } from './party.ts';

const login = "it is a standing member and logs in at the access rule's auth mount";
const steps = [
  ['emergency', 'take emergency access to', login],
  ['requesters', 'request temporary access to', `${login}, and an approver agrees`],
] as const;

/** Leads to an internal group from those who may request it, and from those who may write its rule. */
export const accessRuleEdges: EdgeSupplier = {
  kinds: ['can-issue', 'can-redefine'],
  *listTo({ runtime }, to) {
    if (to.kind !== 'group') return;
    const state = getScanState(runtime, to.scope.mounts.identity);
    const [group, rule] = [readGroup(state, to.name), readAccessRule(state, to.name)];
    if (group?.isExternal !== false) return;
    const path = `sys/access-rules/${group.name.toLowerCase()}`;
    for (const [list, action, condition] of steps) {
      const edge = buildRequestEdge({ kind: 'can-issue', path: requestsPath, action, condition }, to);
      for (const { groupId } of rule?.[list] ?? []) yield { ...edge, accessRule: { path, groupId } };
    }
    const write = { action: 'write the access rule of', condition: 'it can log in as a member of any group' };
    yield buildRequestEdge(
      { ...write, kind: 'can-redefine', path, needsSudo: true, mayCreate: rule === undefined },
      to,
    );
  },
};
