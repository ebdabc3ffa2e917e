import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listField, textField } from '@lockstep/contract/fields';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { readPlugins } from '@lockstep/engine-system/plugin-catalog';
import { MountId } from '@lockstep/contract/ids';
import { pluginMountsMax } from './limits.ts';
import { awaitInstances, listPluginMounts, type PluginStarter, tryPlugin } from './mount-plugins.ts';
import { findPluginMount, isPluginAllowed, type PluginMount } from './plugin-mount.ts';

const route = createRouteFactory<SystemFact>();
const scope = textField({ description: 'Ignored: a reload always applies to all nodes', default: '' });

export function createReloadRoutes(starter: PluginStarter): readonly Route<SystemFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path: 'plugins/reload/backend',
      summary: 'Restart a plugin wherever it runs, or the plugins of some mounts',
      fields: {
        plugin: textField({ description: 'Name of the plugin', default: '', max: 128 }),
        mounts: listField({
          description: 'Paths of mounts, such as ldap or auth/people',
          default: [],
          max: pluginMountsMax,
        }),
        scope,
      },
      handle: async (call, { plugin, mounts, ...fields }) => {
        if (plugin !== '' && mounts.length > 0) reject('plugin and mounts cannot be set at the same time');
        if (plugin === '' && mounts.length === 0) reject('plugin or mounts must be provided');
        const reloading = mounts.length > 0 ? reloadMounts(starter, call, mounts) : reloadPlugin(starter, call, plugin);
        return addReloadId(call, fields.scope, await reloading);
      },
    }),
    route.reviewed({
      operation: 'write',
      path: 'plugins/reload/:type/:plugin',
      restrictedBy: ['plugins/reload/backend'],
      summary: "Restart the plugins of a name, whatever their type, as Vault's CLI requests it",
      fields: {
        type: textField({
          description: 'Plugin type',
          required: true,
          oneOf: ['auth', 'database', 'secret', 'unknown'],
        }),
        plugin: textField({ description: 'Name of the plugin', required: true, max: 128 }),
        scope,
      },
      handle: async (call, fields) => addReloadId(call, fields.scope, await reloadPlugin(starter, call, fields.plugin)),
    }),
  ];
}

/** Vault's Go client fails if the response to a global reload has no body. */
function addReloadId(call: Call, given: string, decision: Decision<SystemFact>): Decision<SystemFact> {
  if (given !== 'global') return decision;
  const data = { reload_id: call.from?.requestId ?? '' };
  const { effect } = decision;
  if (effect === undefined) return { ...decision, reply: { data } };
  return {
    ...decision,
    effect: async (effectCall) => {
      const { reply } = await effect(effectCall);
      return { reply: { ...(typeof reply === 'function' ? {} : reply), data } };
    },
  };
}

async function reloadPlugin(starter: PluginStarter, call: Call, name: string): Promise<Decision<SystemFact>> {
  if (!readPlugins(call.state).some(({ registered }) => registered.name === name))
    reject(`plugin not found in the catalog: "${name}"`);
  const affected = listPluginMounts(starter.runtime).filter((mount) => mount.plugin.name === name && !mount.isDisabled);
  const pinned = affected.map((mount) => applyPin(starter, mount));
  // Each namespace has a mount table of its own.
  const parentFacts = pinned
    .filter(({ plugin }, index) => plugin.version !== affected[index]?.plugin.version)
    .map(({ scope: { mounts }, view, plugin }) => ({
      mount: mounts.system,
      factVersion: call.factVersion,
      fact: systemFacts.encode({ type: 'mountPluginChanged', id: view.id, plugin }),
    }));
  return { ...(await restartAfter(starter, pinned, [{ type: 'pluginReloaded', name }])), parentFacts };
}

function applyPin({ catalog }: PluginStarter, mount: PluginMount): PluginMount {
  const version = catalog.findPinnedVersion(mount.class, mount.plugin.name) ?? mount.plugin.version;
  return { ...mount, plugin: { ...mount.plugin, version } };
}

function reloadMounts(starter: PluginStarter, call: Call, paths: readonly string[]): Promise<Decision<SystemFact>> {
  const { byPath } = readMountTable(call.state);
  // As in Vault, an auth mount may also be named by its path below `sys/`.
  const affected = [...new Set(paths.map((path) => `${path.replace(/^sys\/(?=auth\/)/, '').replace(/\/$/, '')}/`))].map(
    (path) => {
      const record = byPath.get(path) ?? reject(`cannot fetch mount entry on "${path}"`);
      return applyPin(
        starter,
        findPluginMount(starter.runtime, MountId(record.id)) ??
          reject(`"${path}" cannot be reloaded: its engine is built in`),
      );
    },
  );
  const facts = affected.map(
    ({ view, plugin }): SystemFact => ({
      type: 'mountPluginChanged',
      id: view.id,
      plugin: { ...plugin, reloads: plugin.reloads + 1 },
    }),
  );
  return restartAfter(starter, affected, facts);
}

/** Records the facts only if each of the mounts' binaries starts. */
async function restartAfter(
  starter: PluginStarter,
  mounts: readonly PluginMount[],
  facts: readonly SystemFact[],
): Promise<Decision<SystemFact>> {
  if (mounts.length === 0) return { facts, reply: {} };
  const byBinary = new Map(
    mounts
      .filter((mount) => isPluginAllowed(starter.runtime, mount.scope, mount.plugin.name))
      .map((mount) => [`${mount.class} ${mount.plugin.name} ${mount.plugin.version}`, mount]),
  );
  for (const mount of byBinary.values()) await tryPlugin(starter, mount);
  const ids = mounts.map(({ view }) => view.id);
  return { facts, reply: {}, effect: async () => ({ reply: await awaitInstances(starter, ids) }) };
}

function reject(reason: string): never {
  throw new LockstepError('invalid-input', reason);
}
