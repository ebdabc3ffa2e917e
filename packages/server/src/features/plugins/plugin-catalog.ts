import { join } from 'node:path';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { ReadableState } from '@lockstep/contract/state';
import type { RegisteredPlugin } from '@lockstep/engine-system/facts.generated';
import { type CatalogedPlugin, readPlugins } from '@lockstep/engine-system/plugin-catalog';

export interface PluginSettings {
  /** Plugins declared in this node's configuration file. */
  readonly databasePlugins: readonly PluginFile[];
  /** Directory that contains the executables of registered plugins. */
  readonly pluginDirectory: string | undefined;
}

/** The database plugins that this node may start, from its configuration and from the replicated catalog. */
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

  /** Returns configured plugins, then registered ones. The same array is returned until the catalog changes. */
  list(): readonly PluginFile[] {
    const cataloged = readPlugins(this.#system());
    if (cataloged === this.#cataloged) return this.#list;
    this.#cataloged = cataloged;
    const files = cataloged.map(({ registered, reloads }) => ({ ...this.resolveFile(registered), reloads }));
    this.#list = [...this.settings.databasePlugins, ...files];
    return this.#list;
  }

  resolveFile({ name, version, command, sha256, args, env }: RegisteredPlugin): PluginFile {
    const { pluginDirectory: folder } = this.settings;
    return { name, version, path: folder === undefined ? '' : join(folder, command), sha256, args, env };
  }
}
