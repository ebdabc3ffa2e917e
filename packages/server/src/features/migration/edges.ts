import { readForwardedMounts, readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { EdgeSupplier } from '../../request/access-edges.ts';
import { getScanState } from '../inventory/credentials.ts';

/** Only the source Vault knows who can log in to a forwarded auth mount, and who can obtain the tokens that this cluster accepts. */
export const sourceLoginEdges: EdgeSupplier = {
  kinds: ['can-issue'],
  listTo: ({ runtime, unknownPaths }, { kind, scope }) => {
    if (kind !== 'namespace' || scope.path !== '') return [];
    const state = getScanState(runtime, clusterMounts.forwarding);
    for (const { path } of readForwardedMounts(state))
      if (path.startsWith('auth/')) unknownPaths.push({ kind: 'path', scope, name: path });
    if (readSourceVaultConfig(state)?.isTrusted) unknownPaths.push({ kind: 'path', scope, name: 'sys/forwarding' });
    return [];
  },
};
