// What the routes of mounts need in order to enable, upgrade and reload plugins.
import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { MountId } from '@lockstep/contract/ids';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { MountRecord, SystemFact } from '@lockstep/engine-system/facts.generated';
import type { MountPlugins } from '@lockstep/engine-system/mount-plugin';
import { getMountClass, getMountView } from '@lockstep/engine-system/mount-table';
import { internalMountId } from '@lockstep/storage/mounts';
import { listPluginMountIds } from '../../../apply/plugins/mount-index.ts';
import { readRunningPlugin } from '../../../apply/plugins/records.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findTenant } from '../scheduler/find-tenant.ts';
import type { InstanceCaller } from './instance-calls.ts';
import { pluginMountsMax } from './limits.ts';
import type { PluginCatalog } from './plugin-catalog.ts';
import { findPluginMount, findStopReason, getFullPath, isPluginAllowed, type PluginMount } from './plugin-mount.ts';

/** Maximum plugin mounts in a top-level namespace and its descendants. */
const pluginMountsPerTenantMax = 30;
/** Number of the cluster's plugin mounts that tenants must leave to the root namespace. */
const pluginMountsReservedForRoot = 10;

export interface PluginStarter {
  readonly runtime: StateReader;
  readonly catalog: PluginCatalog;
  readonly send: InstanceCaller;
}

export function createMountPlugins(starter: PluginStarter): MountPlugins {
  const { runtime, catalog } = starter;
  return {
    selectVersion: (call, wanted) => {
      const versions = catalog.listVersions(wanted.class, wanted.name);
      if (versions.length === 0 || !isPluginAllowed(runtime, call.namespace, wanted.name)) return undefined;
      const pinned = catalog.findPinnedVersion(wanted.class, wanted.name);
      if (wanted.version === '') return pinned ?? versions[0];
      if (pinned !== undefined && wanted.version !== pinned)
        throw fieldError(
          'plugin_version',
          `must be ${pinned}, to which "${wanted.name}" is pinned in sys/plugins/pins`,
        );
      if (versions.includes(wanted.version)) return wanted.version;
      const known = versions.map((version) => version || 'an unversioned entry').join(', ');
      throw fieldError('plugin_version', `is not in the catalog, which has ${known} of "${wanted.name}"`);
    },
    startAfter: (call, mount, decision) => {
      const name = mount.plugin?.name ?? '';
      if (!isPluginAllowed(runtime, call.namespace, name))
        throw new LockstepError(
          'failed-precondition',
          `the namespace may not use the plugin "${name}"; see sys/config/namespace-access`,
        );
      return startAfter(starter, mount, decision);
    },
    findRunning: (mountId) => readRunningPlugin(runtime.state(MountId(mountId))),
  };
}

async function startAfter(
  starter: PluginStarter,
  mount: MountRecord,
  decision: Decision<SystemFact>,
): Promise<Decision<SystemFact>> {
  const { id, options } = getMountView(mount);
  const ids = listPluginMountIds(
    ignoreConflicts(starter.runtime.state(internalMountId), 'the limit may be exceeded by concurrent requests'),
  );
  const getTenant = (one: MountId): string | undefined => findTenant(starter.runtime, one);
  if (!ids.includes(id)) requireRoomForPluginMount(ids.map(getTenant), getTenant(id));
  if (mount.plugin !== undefined)
    await tryPlugin(starter, { class: getMountClass(mount), plugin: mount.plugin, view: { id, options } });
  return { ...decision, effect: async () => ({ reply: await awaitInstances(starter, [id]) }) };
}

/**
 * Throws `failed-precondition` if a tenant may not have another plugin mount. Undefined stands for the root namespace.
 *
 * @param existing - The tenant of each plugin mount in the cluster.
 */
export function requireRoomForPluginMount(existing: readonly (string | undefined)[], tenant: string | undefined): void {
  const refuse = (who: string, limit: number): never => {
    throw new LockstepError('failed-precondition', `${who} can have at most ${limit} mounts of external plugins`);
  };
  if (existing.length >= pluginMountsMax) refuse('a cluster', pluginMountsMax);
  if (tenant === undefined) return;
  if (existing.filter((other) => other === tenant).length >= pluginMountsPerTenantMax)
    refuse('a top-level namespace and its descendants', pluginMountsPerTenantMax);
  const sharedMax = pluginMountsMax - pluginMountsReservedForRoot;
  if (existing.filter((other) => other !== undefined).length >= sharedMax) refuse('all tenants together', sharedMax);
}

/** Throws unless the leader can start a plugin with a mount's options. */
export async function tryPlugin(
  { send }: PluginStarter,
  mount: Pick<PluginMount, 'class' | 'plugin'> & { readonly view: Pick<Call['mount'], 'id' | 'options'> },
): Promise<void> {
  const settings = { class: mount.class, plugin: mount.plugin, options: mount.view.options };
  await send({ kind: 'try', mount: mount.view.id, settings }, performance.now() + requestDeadlineMs);
}

/**
 * Waits until mounts run with their recorded settings. A mount that is stopped on purpose gets a warning.
 *
 * @throws {LockstepError} `outcome-unknown` if one does not start, because its settings have changed nevertheless.
 */
export async function awaitInstances({ runtime, send }: PluginStarter, ids: readonly MountId[]): Promise<Reply> {
  const deadline = performance.now() + requestDeadlineMs;
  const warnings: string[] = [];
  for (const mount of ids.flatMap((id) => findPluginMount(runtime, id) ?? [])) {
    const stop = findStopReason(runtime, mount);
    if (stop !== undefined) warnings.push(`the plugin at "${getFullPath(mount)}" is stopped: ${stop.message}`);
    else
      await send({ kind: 'start', mount: mount.view.id }, deadline).catch((cause: unknown) => {
        if (!(cause instanceof LockstepError)) throw cause;
        throw new LockstepError('outcome-unknown', `the change is recorded, but ${cause.message}`, {
          cause,
          hint: 'the leader keeps trying; see sys/plugins/status, or tune plugin_version back to a version that ran',
        });
      });
  }
  return warnings.length === 0 ? {} : { warnings };
}

/** Lists the plugin mounts of all namespaces. */
export function listPluginMounts(runtime: Pick<StateReader, 'state'>): readonly PluginMount[] {
  return listPluginMountIds(runtime.state(internalMountId)).flatMap((id) => findPluginMount(runtime, id) ?? []);
}
