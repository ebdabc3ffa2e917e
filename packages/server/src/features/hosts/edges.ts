import { findHostEntityId, hostPrefix, readHost } from '@lockstep/auth/identity/hosts/records';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { EdgeSupplier } from '../../request/access-edges.ts';
import { getScanState } from '../inventory/credentials.ts';

/** Leads from each host to its entity and its group. */
export const hostEdges: EdgeSupplier = {
  kinds: ['logs-in-as', 'member-of'],
  async *list({ runtime }, scope) {
    const state = getScanState(runtime, scope.mounts.identity);
    for await (const key of scanKeys(state, hostPrefix)) {
      const host = readHost(state, key.slice(hostPrefix.length));
      if (host === undefined) continue;
      const from = { kind: 'host', scope, name: host.name } as const;
      yield { kind: 'logs-in-as', from, to: { kind: 'entity', scope, name: findHostEntityId(state, host) } };
      yield { kind: 'member-of', from, to: { kind: 'host-group', scope, name: host.group } };
    }
  },
};
