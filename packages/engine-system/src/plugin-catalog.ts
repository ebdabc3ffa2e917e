import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type RegisteredPlugin, type StoredPlugin, storedPluginsCodec, type SystemFact } from './facts.generated.ts';
import { pluginsKey } from './keys.ts';

export interface CatalogedPlugin extends StoredPlugin {
  readonly registered: RegisteredPlugin;
}

const parse = memoizeParser((bytes) =>
  storedPluginsCodec
    .decode(bytes)
    .plugins.flatMap(({ registered, reloads }) => (registered === undefined ? [] : [{ registered, reloads }])),
);

/** Returns the plugin catalog, sorted by name and version. The same array is returned until it changes. */
export function readPlugins(state: Pick<ReadableState, 'get'>): readonly CatalogedPlugin[] {
  const stored = state.get(pluginsKey);
  return stored === undefined ? none : parse(stored);
}
const none: readonly CatalogedPlugin[] = [];

type PluginFact = Extract<SystemFact, { readonly type: `plugin${string}` }>;

export function applyPluginFact(before: readonly CatalogedPlugin[], fact: PluginFact): readonly CatalogedPlugin[] {
  switch (fact.type) {
    case 'pluginRegistered': {
      const reloads = before.find(({ registered }) => isSamePlugin(registered, fact))?.reloads ?? 0;
      const others = before.filter(({ registered }) => !isSamePlugin(registered, fact));
      return [...others, { registered: fact, reloads }].toSorted((one, other) =>
        sortKey(one) < sortKey(other) ? -1 : 1,
      );
    }
    case 'pluginDeregistered':
      return before.filter(({ registered }) => !isSamePlugin(registered, fact));
    case 'pluginReloaded':
      return before.map((one) => (one.registered.name === fact.name ? { ...one, reloads: one.reloads + 1 } : one));
    default:
      return fact satisfies never;
  }
}

/** Identifies an entry of the catalog. */
export type PluginId = Pick<RegisteredPlugin, 'name' | 'version' | 'engineClass'>;

/** Reports whether two references name the same entry of the catalog. */
export function isSamePlugin(one: PluginId, other: PluginId): boolean {
  return one.name === other.name && one.version === other.version && one.engineClass === other.engineClass;
}

function sortKey({ registered }: CatalogedPlugin): string {
  return `${registered.name} ${registered.version} ${registered.engineClass}`;
}
