import type { ClusterView } from '@lockstep/contract/cluster-view';
import type { Consensus } from '@lockstep/core/port';
import { tokenMountRecord } from '@lockstep/engine-system/built-in-mounts';
import { classOf, readMountTable } from '@lockstep/engine-system/mount-table';
import type { Host } from './host.ts';

/** What engines may know of what is around their mount. */
export function clusterView(
  host: Pick<Host, 'state' | 'mounts' | 'rollback'>,
  consensus: Pick<Consensus, 'status'>,
): ClusterView {
  return {
    address: () => {
      // Of the same member on every node, or what one signs another would not know.
      const [first] = [...consensus.status().members].sort((a, b) => a.node - b.node);
      return first?.apiAddress ?? '';
    },
    rollback: () => host.rollback,
    loginMount: (accessor) => {
      const { mounts } = readMountTable(host.state(host.mounts.system));
      const found = [tokenMountRecord, ...mounts].find(
        (mount) => mount.accessor === accessor && classOf(mount) === 'auth',
      );
      return found === undefined ? undefined : { path: found.path, kind: found.kind };
    },
  };
}
