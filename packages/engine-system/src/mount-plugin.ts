// The settings of a mount that an external secret or auth plugin serves.
import type { Call, Decision, EngineClass } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, ignoreEmpty, refuseNull, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { generateUuid } from '@lockstep/contract/uuid';
import type { MountOption, MountPlugin, MountRecord, SystemFact } from './facts.generated.ts';

/** The `kind` of every plugin mount. A plugin may have the name of a built-in engine, and must not be taken for it. */
export const pluginMountKind = 'plugin';

/** What the routes of mounts need from the node that runs plugins. */
export interface MountPlugins {
  /**
   * Selects a version from the catalog. An empty `version` selects the pinned one, the unversioned entry, or else the
   * highest version.
   *
   * @returns Undefined if the call's namespace may use no plugin of that name.
   * @throws {LockstepError} `invalid-input` if the plugin lacks that version, or is pinned to another.
   */
  readonly selectVersion: (
    call: Call,
    wanted: { readonly class: EngineClass; readonly name: string; readonly version: string },
  ) => string | undefined;
  /**
   * Checks that the plugin of `mount` can start, and extends `decision`, which stores `mount`, to wait until it runs.
   */
  readonly startAfter: (
    call: Call,
    mount: MountRecord,
    decision: Decision<SystemFact>,
  ) => Promise<Decision<SystemFact>>;
  /** Returns the binary that served a mount most recently. */
  readonly findRunning: (mountId: string) => { readonly version: string; readonly sha256: string } | undefined;
}

export const pluginSettingFields = {
  plugin_version: ignoreEmpty(textField({ description: 'Version of an external plugin, such as v1.2.3', max: 64 })),
  plugin_waits_for_standby: refuseNull(
    booleanField({ description: "Whether an external plugin's writes wait for the standby region; true by default" }),
  ),
};

const backendUuidField = textField({ description: "The plugin's ID for the mount in a source Vault", max: 64 });

/** Returns the type by which clients know a mount. */
export function getMountType({ kind, plugin }: Pick<MountRecord, 'kind' | 'plugin'>): string {
  return plugin?.name ?? kind;
}

/**
 * Returns the plugin for a new mount, or undefined if the type is not that of a plugin.
 * As in Vault, a plugin hides a built-in engine.
 */
export function selectMountPlugin(
  call: Call,
  {
    class: engineClass,
    type: name,
    config,
  }: { readonly class: EngineClass; readonly type: string; readonly config: JsonObject },
  plugins: MountPlugins | undefined,
): MountPlugin | undefined {
  const wanted = parseVersion(config);
  const version = isBuiltInVersion(wanted)
    ? undefined
    : plugins?.selectVersion(call, { class: engineClass, name, version: wanted });
  if (version === undefined) return rejectPluginSettings(config);
  const backendUuid =
    backendUuidField.parse('plugin_backend_uuid', config['plugin_backend_uuid'] ?? '') || generateUuid(call.random);
  return { name, version, backendUuid, reloads: 0, isStandbyWaived: parseWaiver(config) ?? false };
}

/** Returns a mount's plugin after a tune request, or undefined if a built-in engine serves the mount. */
export function updateMountPlugin(
  call: Call,
  { plugin }: MountRecord,
  { class: engineClass, config }: { readonly class: EngineClass; readonly config: JsonObject },
  plugins: MountPlugins | undefined,
): MountPlugin | undefined {
  if (plugin === undefined) return rejectPluginSettings(config);
  const wanted = parseVersion(config);
  const version =
    wanted === '' || wanted === plugin.version
      ? plugin.version
      : plugins?.selectVersion(call, { class: engineClass, name: plugin.name, version: wanted });
  if (version === undefined) throw fieldError('plugin_version', `names no registered version of "${plugin.name}"`);
  return { ...plugin, version, isStandbyWaived: parseWaiver(config) ?? plugin.isStandbyWaived };
}

/** Merges the options of a plugin's mount, which may have any name. As in Vault, an empty value removes an option. */
export function mergePluginOptions(
  before: readonly MountOption[],
  given: { readonly [key: string]: string },
): readonly MountOption[] {
  const merged = new Map([...before.map(({ key, value }) => [key, value] as const), ...Object.entries(given)]);
  return [...merged].filter(([, value]) => value !== '').map(([key, value]) => ({ key, value }));
}

function parseVersion(config: JsonObject): string {
  const version = pluginSettingFields.plugin_version.parse('plugin_version', config['plugin_version'] ?? '') ?? '';
  return /^\d/.test(version) ? `v${version}` : version;
}

function isBuiltInVersion(version: string): boolean {
  return version.includes('+builtin');
}

function parseWaiver({ plugin_waits_for_standby: given }: JsonObject): boolean | undefined {
  return given === undefined
    ? undefined
    : pluginSettingFields.plugin_waits_for_standby.parse('plugin_waits_for_standby', given) === false;
}

function rejectPluginSettings(config: JsonObject): undefined {
  const version = parseVersion(config);
  if (version !== '' && !isBuiltInVersion(version))
    throw fieldError('plugin_version', 'applies only to a plugin that is in the catalog; see lockstep plugin list');
  for (const name of ['plugin_waits_for_standby', 'plugin_backend_uuid'])
    if (config[name] !== undefined) throw fieldError(name, 'applies only to the mount of an external plugin');
}
