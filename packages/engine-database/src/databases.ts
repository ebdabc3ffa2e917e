import { isDeepStrictEqual } from 'node:util';
import type { Call, CachedMountResource } from '@lockstep/contract/engine';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import type { DatabaseKind } from '@lockstep/database-plugin/database';
import { openPlugin, type PluginDatabaseKind } from '@lockstep/database-plugin/open-plugin';
import { verifyPluginFile } from '@lockstep/plugin-host/pinned-file';
import { legacyMysql, mysql } from './mysql/mysql.ts';
import { postgresql } from './postgresql/postgresql.ts';
import { redis } from './redis/redis.ts';

export { isDatabasePlugin } from '@lockstep/database-plugin/open-plugin';

/** Built-in database types. To add one, create a folder for it and list it here. */
const databaseKinds: readonly DatabaseKind[] = [postgresql, mysql, legacyMysql, redis];

/** Values of `plugin_name` that select a built-in database type. */
export const builtInPluginNames: readonly string[] = databaseKinds.flatMap(({ names }) => names).toSorted();

/** Throws `failed-precondition` unless this node has a plugin file that matches the pinned hash. */
export async function checkPluginFile(file: PluginFile): Promise<void> {
  await verifyPluginFile(file);
}

/** The part of a `Call` needed to look up and open databases. */
export type PluginCatalog = Pick<Call, 'keep' | 'databasePlugins' | 'logPluginFailure' | 'network'>;

export interface PluginReference {
  readonly pluginName: string;
  readonly pluginVersion: string;
}

/**
 * Returns the database type for a plugin name and version, or throws `invalid-input`. A registered plugin overrides a
 * built-in type of the same name. Its process starts on first use.
 */
export function requireDatabaseKind(call: PluginCatalog, { pluginName, pluginVersion }: PluginReference): DatabaseKind {
  const plugins = call.databasePlugins();
  const plugin = call
    .keep('plugins', () => new PluginCache(call.logPluginFailure))
    .find(plugins, { pluginName, pluginVersion });
  if (plugin !== undefined) return plugin;
  const found = databaseKinds.find(({ names }) => names.includes(pluginName));
  if (found !== undefined && pluginVersion === '') return found;
  const known = [...databaseKinds.map(({ names }) => names[0]), ...plugins.map(({ name }) => name)].join(', ');
  const version = pluginVersion === '' ? '' : ` ${pluginVersion}`;
  throw new LockstepError(
    'invalid-input',
    `plugin not found in the catalog: ${pluginName}${version}; available: ${known}`,
  );
}

/**
 * Returns the call for a revocation if the namespace has lost a connection's plugin.
 * Such a plugin never replaces a built-in type.
 */
export function allowWithdrawnPlugin(call: Call, { pluginName, pluginVersion }: PluginReference): Call | undefined {
  const isBuiltIn = pluginVersion === '' && builtInPluginNames.includes(pluginName);
  if (isBuiltIn || call.databasePlugins().some(({ name }) => name === pluginName)) return undefined;
  return {
    ...call,
    databasePlugins: () => call.databasePlugins('all'),
    // Each refused request would close the plugin in the ordinary cache.
    keep: (name, make) => call.keep(`withdrawn-${name}`, make),
  };
}

/**
 * Returns the version for a connection that specifies none: the unversioned plugin if there is one, otherwise the
 * newest.
 */
export function getDefaultPluginVersion(call: PluginCatalog, pluginName: string): string {
  const versions = call
    .databasePlugins()
    .filter(({ name }) => name === pluginName)
    .map(({ version = '' }) => version);
  if (versions.length === 0 || versions.includes('')) return '';
  return versions.toSorted(compareVersions).at(-1) ?? '';
}

/** Compares versions numerically. `v1.2.3-beta` sorts before `v1.2.3`. */
function compareVersions(one: string, other: string): number {
  const [numbers = '', ...prerelease] = one.split('-');
  const [others = '', ...otherPrerelease] = other.split('-');
  const prereleaseOrder = Number(otherPrerelease.length > 0) - Number(prerelease.length > 0);
  return (
    numbers.localeCompare(others, 'en', { numeric: true }) ||
    prereleaseOrder ||
    one.localeCompare(other, 'en', { numeric: true })
  );
}

/** The plugins that this node has opened for a mount. Re-registering or reloading a plugin replaces its instance. */
class PluginCache implements CachedMountResource {
  readonly #open = new Map<string, { readonly source: PluginFile; readonly kind: PluginDatabaseKind }>();
  readonly #logFailure: Call['logPluginFailure'];
  #list: readonly PluginFile[] = [];
  #closing: Promise<unknown> = Promise.resolve();

  constructor(logFailure: Call['logPluginFailure']) {
    this.#logFailure = logFailure;
  }

  /**
   * Returns the requested plugin, opening it if needed. Closes cached plugins that are no longer in `plugins`, the full
   * catalog.
   */
  find(plugins: readonly PluginFile[], { pluginName, pluginVersion }: PluginReference): PluginDatabaseKind | undefined {
    if (plugins !== this.#list) this.#closeStale(plugins);
    this.#list = plugins;
    const file = plugins.find(({ name, version = '' }) => name === pluginName && version === pluginVersion);
    if (file === undefined) return undefined;
    const key = pluginKey(file);
    const kind =
      this.#open.get(key)?.kind ?? openPlugin(file, { onFailure: (reason) => this.#logFailure(file.name, reason) });
    this.#open.set(key, { source: file, kind });
    return kind;
  }

  #closeStale(plugins: readonly PluginFile[]): void {
    const registered = new Map(plugins.map((file) => [pluginKey(file), file]));
    for (const [key, { source, kind }] of this.#open) {
      if (isDeepStrictEqual(registered.get(key), source)) continue;
      this.#open.delete(key);
      this.#closing = Promise.allSettled([this.#closing, kind.close()]);
    }
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#closing, ...[...this.#open.values()].map(({ kind }) => kind.close())]);
  }
}

function pluginKey({ name, version = '' }: PluginFile): string {
  return `${name} ${version}`;
}
