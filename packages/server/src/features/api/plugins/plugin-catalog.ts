import { join } from 'node:path';
import type { EngineClass } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { ReadableState } from '@lockstep/contract/state';
import type { MountPlugin, RegisteredPlugin } from '@lockstep/engine-system/facts.generated';
import { type CatalogedPlugin, findPinnedVersion, readPlugins } from '@lockstep/engine-system/plugin-catalog';

export interface PluginSettings {
  /** Plugins declared in this node's configuration file. */
  readonly databasePlugins: readonly PluginFile[];
  /** Directory that contains the executables of registered plugins. */
  readonly pluginDirectory: string | undefined;
}

type PluginName = Pick<MountPlugin, 'name' | 'version'>;

/**
 * Variables with which the dynamic linker, or the shell that starts a plugin, runs other code.
 * Oracle's plugin needs `LD_LIBRARY_PATH`.
 */
const codeLoadingVariable = /^(?:LD_(?!LIBRARY_PATH=)\w*|DYLD_INSERT_LIBRARIES|BASH\w*|SHELLOPTS|PS4)(?==)/;

/**
 * Returns the field with which a catalog entry could run code from outside the plugin directory, and the rule that it
 * breaks.
 */
export function findUnsafeField({
  command,
  env,
}: Pick<RegisteredPlugin, 'command' | 'env'>): { readonly field: string; readonly rule: string } | undefined {
  if (!/^[\w.-]+$/.test(command) || /^\.+$/.test(command))
    return { field: 'command', rule: 'must be the name of a file in the plugin directory' };
  if (!env.every((setting) => /^\w+=/.test(setting)))
    return { field: 'env', rule: 'must have settings such as NAME=value' };
  const variable = env.map((setting) => codeLoadingVariable.exec(setting)?.[0]).find((found) => found !== undefined);
  if (variable === undefined) return undefined;
  return { field: 'env', rule: `must not set ${variable}, which can run code that has no pinned hash` };
}

/** The plugins that this node may start, from its configuration and from the replicated catalog. */
export class PluginCatalog {
  readonly settings: PluginSettings;
  readonly #system: () => Pick<ReadableState, 'get'>;
  #cataloged: readonly CatalogedPlugin[] = [];
  #list: readonly PluginFile[];

  constructor(settings: PluginSettings, system: () => Pick<ReadableState, 'get'>) {
    this.settings = settings;
    this.#system = system;
    this.#list = settings.databasePlugins;
  }

  /**
   * Returns the configured database plugins, then registered ones.
   * The same array is returned until the catalog changes.
   */
  list(): readonly PluginFile[] {
    const cataloged = readPlugins(this.#system());
    if (cataloged === this.#cataloged) return this.#list;
    this.#cataloged = cataloged;
    const files = cataloged
      .filter(({ registered }) => registered.engineClass === '')
      .map(({ registered, reloads }) => ({ ...this.resolveFile(registered), reloads }));
    this.#list = [...this.settings.databasePlugins, ...files];
    return this.#list;
  }

  /** Returns the registered versions of a secret or auth plugin, starting with the one that a mount gets by default. */
  listVersions(engineClass: EngineClass, name: string): readonly string[] {
    return readPlugins(this.#system())
      .filter(({ registered }) => registered.engineClass === engineClass && registered.name === name)
      .map(({ registered }) => registered.version)
      .toSorted(comparePreference);
  }

  findPinnedVersion(engineClass: EngineClass, name: string): string | undefined {
    return findPinnedVersion(this.#system(), engineClass, name);
  }

  findBackendFile(engineClass: EngineClass, { name, version }: PluginName): PluginFile | undefined {
    const found = readPlugins(this.#system()).find(
      ({ registered: one }) => one.engineClass === engineClass && one.name === name && one.version === version,
    );
    return found && { ...this.resolveFile(found.registered), reloads: found.reloads };
  }

  /**
   * Like `findBackendFile`, but throws `failed-precondition` if the plugin is not registered, is unsafe, or has no
   * directory.
   */
  requireBackendFile(engineClass: EngineClass, plugin: PluginName): PluginFile {
    const file = this.findBackendFile(engineClass, plugin);
    if (file?.refusal !== undefined) throw new LockstepError('failed-precondition', file.refusal);
    if (file?.path === '')
      throw new LockstepError(
        'failed-precondition',
        "plugin_directory is not set in this node's configuration; set it on every node, and restart them",
      );
    if (file !== undefined) return file;
    const name = `${plugin.name} ${plugin.version}`.trim();
    throw new LockstepError(
      'failed-precondition',
      `the ${engineClass} plugin "${name}" is not in the catalog; register it`,
    );
  }

  /** Checks the entry again, because it may come from a forged snapshot (CVE-2026-105816). */
  resolveFile({ name, version, command, sha256, args, env }: RegisteredPlugin): PluginFile {
    const unsafe = findUnsafeField({ command, env });
    if (unsafe !== undefined) {
      const refusal = `the plugin "${name}" must be registered again: its ${unsafe.field} ${unsafe.rule}`;
      return { name, version, path: '', sha256, refusal };
    }
    const { pluginDirectory: folder } = this.settings;
    return { name, version, path: folder === undefined ? '' : join(folder, command), sha256, args, env };
  }
}

export function canonicalizeVersion(version: string): string {
  return version === '' ? '' : `v${version.replace(/^v/, '')}`;
}

/** Orders the unversioned entry first, and then versions from the highest. A release precedes its pre-releases. */
function comparePreference(one: string, other: string): number {
  const toKey = (version: string): string =>
    version
      .replace(/\+.*/, '')
      .replace(/^[^-]+$/, '$&-z')
      .replace(/^$/, 'w');
  return toKey(other).localeCompare(toKey(one), 'en', { numeric: true });
}
