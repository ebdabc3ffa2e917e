import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type RegisteredPlugin, type StoredPlugin, storedPluginsCodec, type SystemFact } from './facts.generated.ts';
import { pluginsKey } from './keys.ts';

export interface CatalogedPlugin extends StoredPlugin {
  readonly registered: RegisteredPlugin;
}

const parse = memoizeParser((bytes) =>
  storedPluginsCodec
    .decode(bytes)
    .plugins.flatMap(({ registered, ...others }) => (registered === undefined ? [] : [{ registered, ...others }])),
);

/** Returns the plugin catalog, sorted by name and version. The same array is returned until it changes. */
export function readPlugins(state: Pick<ReadableState, 'get'>): readonly CatalogedPlugin[] {
  const stored = state.get(pluginsKey);
  return stored === undefined ? none : parse(stored);
}
const none: readonly CatalogedPlugin[] = [];

/** Returns the pinned version of a secret or auth plugin, if it has one. */
export function findPinnedVersion(
  state: Pick<ReadableState, 'get'>,
  engineClass: string,
  name: string,
): string | undefined {
  return readPlugins(state).find(
    ({ registered, isPinned }) => isPinned && registered.engineClass === engineClass && registered.name === name,
  )?.registered.version;
}

type PluginFact = Extract<SystemFact, { readonly type: `plugin${string}` }>;

export function applyPluginFact(before: readonly CatalogedPlugin[], fact: PluginFact): readonly CatalogedPlugin[] {
  switch (fact.type) {
    case 'pluginRegistered': {
      const { reloads = 0, isPinned = false } = before.find(({ registered }) => isSamePlugin(registered, fact)) ?? {};
      const others = before.filter(({ registered }) => !isSamePlugin(registered, fact));
      return [...others, { registered: fact, reloads, isPinned }].toSorted((one, other) =>
        sortKey(one) < sortKey(other) ? -1 : 1,
      );
    }
    case 'pluginDeregistered':
      return before.filter(({ registered }) => !isSamePlugin(registered, fact));
    case 'pluginPinned':
      return before.map((one) => {
        const { name, engineClass, version } = one.registered;
        if (name !== fact.name || engineClass !== fact.engineClass) return one;
        return { ...one, isPinned: version !== '' && version === fact.version };
      });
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
