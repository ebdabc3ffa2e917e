import { rootNamespace, getMountNamespace, type MountId } from '@lockstep/contract/ids';
import type { EngineClass, MountView } from '@lockstep/contract/engine';
import type { NamespaceView } from '@lockstep/contract/namespace-view';
import { awaitsTakeOver } from '@lockstep/contract/take-over';
import type { MountPlugin } from '@lockstep/engine-system/facts.generated';
import { findMountById, findRecentlyDisabledMount, readMountTable } from '@lockstep/engine-system/mount-table';
import { resolveAccess } from '@lockstep/engine-system/namespaces/access';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findScope, listEnclosingTenants, type Scope } from '../../../request/scope.ts';

/** A mount that an external plugin serves. */
export interface PluginMount {
  readonly class: EngineClass;
  readonly view: MountView;
  readonly plugin: MountPlugin;
  readonly scope: Scope;
  /** True from the start of an unmount. */
  readonly isDisabled: boolean;
}

/** The reason why a mount has no instance. */
export interface StopReason {
  readonly message: string;
  /** True if an instance may still be started to revoke a lease. */
  readonly allowsRevocation: boolean;
}

type MountStateReader = Pick<StateReader, 'state'>;

/** Also finds a recently disabled mount, whose last leases may still have to be revoked. */
export function findPluginMount(runtime: MountStateReader, id: MountId): PluginMount | undefined {
  const scope = findScope(runtime, getMountNamespace(id));
  if (scope === undefined) return undefined;
  const system = runtime.state(scope.mounts.system);
  const entry = findMountById(system, id) ?? findRecentlyDisabledMount(system, id);
  if (entry?.plugin === undefined) return undefined;
  const isDisabled = readMountTable(system).byId.get(id)?.isClosing ?? true;
  return { class: entry.class, view: entry.view, plugin: entry.plugin, scope, isDisabled };
}

/** Returns undefined if the leader should run an instance for the mount. */
export function findStopReason(
  runtime: MountStateReader & Pick<StateReader, 'areExternalCallsAllowed'>,
  { view, plugin, scope, isDisabled }: PluginMount,
): StopReason | undefined {
  const stop = (message: string, allowsRevocation = false): StopReason => ({ message, allowsRevocation });
  if (awaitsTakeOver(view.options))
    return stop('the mount is a copy that awaits its take-over; see lockstep import vault --raw --take-over');
  // A plugin's own timers change external systems, so even a promotion's partial pause stops it.
  if (!runtime.areExternalCallsAllowed())
    return stop('a restore, recovery or promotion has paused changes to other systems; run lockstep lease resume');
  if (!isPluginAllowed(runtime, scope, plugin.name))
    return stop(`the namespace may not use the plugin "${plugin.name}"; see sys/config/namespace-access`, true);
  if (isDisabled) return stop('the mount is disabled', true);
  const records = listEnclosingTenants(scope).map((id) => readNamespace(runtime.state(clusterMounts.namespace), id));
  if (records.some((record) => record?.deletion !== undefined)) return stop('the namespace is being deleted', true);
  return records.some((record) => record?.lock !== undefined) ? stop('the namespace is locked', true) : undefined;
}

export function isPluginAllowed(runtime: MountStateReader, namespace: NamespaceView, name: string): boolean {
  if (namespace.id === rootNamespace) return true;
  return resolveAccess(runtime.state(clusterMounts.namespace), namespace).plugins.includes(name);
}

/** Returns the mount's path from the root namespace. */
export function getFullPath({ scope, view }: Pick<PluginMount, 'scope' | 'view'>): string {
  return scope.path + view.path;
}
