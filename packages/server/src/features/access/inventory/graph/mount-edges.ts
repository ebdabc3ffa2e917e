import { MountId } from '@lockstep/contract/ids';
import { findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { readRateLimitExemptPaths } from '@lockstep/engine-system/quotas/read-quotas';
import { findEngine } from '../../../../apply/mount-engines.ts';
import { type AccessEdge, buildPathDependency, type EdgeSupplier } from '../../../../request/access-edges.ts';
import type { Scope } from '../../../../request/scope.ts';
import { getScanState } from '../../../../background/credential-scans.ts';

/** Leads from the settings of engines and rate limits to the mounts that they name. */
export const mountEdges: EdgeSupplier = {
  kinds: ['depends-on'],
  async *list({ runtime, pace }, scope) {
    const system = getScanState(runtime, scope.mounts.system);
    for (const path of readRateLimitExemptPaths(system))
      if (!path.startsWith('sys/')) yield buildPathDependency(scope, 'sys/quotas/config', `${path}/`);
    for (const { id, path } of readMountTable(system).mounts) {
      await pace();
      const mount = findMountById(system, id);
      const list = mount && findEngine(mount)?.inventory?.listMountReferences;
      for (const { source = '', target } of list?.(getScanState(runtime, MountId(id))) ?? [])
        if (target !== '') yield* resolveReference(scope, path + source, target.replace(/\/?$/, '/'));
    }
  },
};

function resolveReference(scope: Scope, source: string, target: string): readonly AccessEdge[] {
  if (!target.includes('://')) return [buildPathDependency(scope, source, target)];
  const prefix = `/v1/${scope.path}`;
  const path = URL.parse(target)?.pathname ?? '';
  if (!path.startsWith(prefix)) return [];
  return [
    { ...buildPathDependency(scope, source, path.slice(prefix.length)), condition: 'the URL leads to this cluster' },
  ];
}
