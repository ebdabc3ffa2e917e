import { listDirectGroups } from '@lockstep/auth/identity/read-identity';
import type { EdgeSupplier } from '../../../request/access-edges.ts';
import { getScanState, scanScopes } from '../credentials.ts';

/** Leads from an entity or group to its groups, including those of descendant namespaces. */
export const membershipEdges: EdgeSupplier = {
  kinds: ['member-of'],
  async *listFrom({ runtime }, from) {
    if (from.kind !== 'entity' && from.kind !== 'group') return;
    for await (const scope of scanScopes(runtime, from.scope))
      for (const { id } of listDirectGroups(getScanState(runtime, scope.mounts.identity), from.name))
        yield { kind: 'member-of', from, to: { kind: 'group', scope, name: id } };
  },
};
