import { MountId } from '@lockstep/contract/ids';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { isSamePlugin, type PluginId } from '@lockstep/engine-system/plugin-catalog';
import { findEngine } from '../../../apply/mount-engines.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../request/scope.ts';
import { getScanState, scanScopes } from '../../../background/credential-scans.ts';
import { listPluginMounts } from './mount-plugins.ts';
import { getFullPath } from './plugin-mount.ts';

/** Returns a warning if a mount of any namespace has leases that only this catalog entry can revoke. */
export async function warnOfLeases(runtime: StateReader, plugin: PluginId): Promise<readonly string[]> {
  const path =
    plugin.engineClass === '' ? await findLeasingDatabase(runtime, plugin) : findLeasingMount(runtime, plugin);
  if (path === undefined) return [];
  return [
    `the leases of ${path}, and of any other mount with this plugin, need it for their revocation; switch to another version, or register it again`,
  ];
}

function findLeasingMount(runtime: StateReader, plugin: PluginId): string | undefined {
  const found = listPluginMounts(runtime).find(
    (mount) =>
      isSamePlugin(plugin, { ...mount.plugin, engineClass: mount.class }) &&
      countLeases(runtime.state(mount.scope.mounts.lease), mount.view.id) > 0,
  );
  return found && getFullPath(found);
}

async function findLeasingDatabase(runtime: StateReader, plugin: PluginId): Promise<string | undefined> {
  for await (const { mounts, path: prefix } of scanScopes(runtime, rootScope)) {
    const system = getScanState(runtime, mounts.system);
    const leases = getScanState(runtime, mounts.lease);
    for (const { id, path } of countLeases(leases) > 0 ? readMountTable(system).all : []) {
      const mount = findMountById(system, id);
      const hasLeases = mount && findEngine(mount)?.inventory?.hasPluginLeases;
      if (hasLeases === undefined || countLeases(leases, id) === 0) continue;
      if (await hasLeases(getScanState(runtime, MountId(id)), plugin)) return prefix + path;
    }
  }
  return undefined;
}
