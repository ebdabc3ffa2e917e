import { randomUUID } from 'node:crypto';
import { basename } from 'node:path';
import { rejectVaultFields } from '@lockstep/contract/vault-fields';
import { type Call, type Decision, type Engine, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, listField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { builtInPluginNames, checkPluginFile, isDatabasePlugin } from '@lockstep/engine-database/databases';
import { type RegisteredPlugin, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { verifyPluginFile } from '@lockstep/plugin-host/pinned-file';
import { findPinnedVersion, isSamePlugin, readPlugins } from '@lockstep/engine-system/plugin-catalog';
import { aliasField } from '@lockstep/contract/canonical';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { SystemView } from '@lockstep/plugin-host/backend';
import { pluginStartTimeoutMs } from '@lockstep/plugin-host/limits';
import * as engines from '../../../engines.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { version as ownVersion } from '../../../version.ts';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { getCallScope } from '../../../request/scope.ts';
import { createSystemView } from './system-view.ts';
import { listPluginMounts } from './mount-plugins.ts';
import { canonicalizeVersion, findUnsafeField, type PluginCatalog } from './plugin-catalog.ts';
import { getFullPath } from './plugin-mount.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';
import { warnOfLeases } from './remaining-leases.ts';
import { emptyStorage } from './open-backend.ts';

/** Maximum plugin catalog entries, counting each version separately. The catalog is stored as one value. */
const pluginsMax = 200;
/** Maximum number of arguments, and of environment variables, per plugin. */
const pluginArgsOrEnvVarsMax = 64;
/** Maximum length of a plugin argument or environment variable. */
const pluginArgOrEnvVarLengthMax = 4_096;
/** Registrations without a type that a node runs and queues. Each starts the plugin's binary. */
const typeDetectionLimits = { inFlightMax: 1, queuedMax: 16 } as const;

type CatalogRuntime = StateReader & Parameters<typeof createSystemView>[0];

const route = createRouteFactory<SystemFact>();

const pluginFields = {
  type: textField({ description: 'Plugin type: auth, database or secret', required: true, max: 16 }),
  name: textField({ description: 'Name of the plugin, as used in plugin_name', required: true, max: 128 }),
  version: textField({ description: 'Optional version of the plugin, such as v1.2.3', default: '', max: 64 }),
};

const registration = {
  ...pluginFields,
  sha256: textField({ description: 'SHA-256 of the file, in hexadecimal', default: '', max: 64 }),
  sha_256: aliasField('sha256', textField({ description: 'Alias of sha256', default: '', max: 64 })),
  command: textField({ description: "The file's name in the plugin directory", default: '', max: 256 }),
  args: listField({ description: 'Command-line arguments', default: [], max: pluginArgsOrEnvVarsMax }),
  env: listField({ description: 'Environment variables, as NAME=value', default: [], max: pluginArgsOrEnvVarsMax }),
  oci: booleanField({ display: 'hidden', description: 'Not supported: plugins must be local files', default: false }),
};

/** Returns the `sys/plugins` routes, which manage the catalog, followed by `others`. */
export function pluginRoutes(
  runtime: CatalogRuntime,
  plugins: PluginCatalog,
  others: readonly Route<SystemFact>[],
): Engine {
  return defineRoutes<SystemFact>({
    kind: 'plugins',
    description: 'plugin catalog',
    facts: systemFacts,
    vaultFields: [
      rejectVaultFields(
        'catalog/.+',
        'download oci_image runtime',
        'plugins are local files, and run without a container',
      ),
    ],
    routes: [...readRoutes(plugins), ...writeRoutes(runtime, plugins), ...others],
  });
}

function readRoutes(plugins: PluginCatalog): readonly Route<SystemFact>[] {
  return [
    route.harmless({
      operation: 'read',
      path: 'plugins/catalog',
      summary: 'List all plugins, including built-in ones',
      fields: {},
      handle: (call) => {
        const entries = types.flatMap((type) => listEntries(call, plugins, type));
        const byType = types.map((type) => [type, listNames(entries.filter((entry) => entry['type'] === type))]);
        return { reply: { data: { ...Object.fromEntries(byType), detailed: entries.map(formatDetails) } } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'plugins/catalog/:type',
      summary: 'List the plugins of a type',
      needsSudo: true,
      fields: { type: pluginFields.type },
      handle: (call, { type }) => ({
        reply: { data: { keys: listNames(listEntries(call, plugins, requireType(type))) } },
      }),
    }),
    route.harmless({
      operation: 'read',
      path: 'plugins/catalog/:type/:name',
      summary: 'Read a plugin',
      needsSudo: true,
      fields: pluginFields,
      handle: (call, { type, name, version }) => {
        const all = listEntries(call, plugins, requireType(type)).filter((entry) => entry['name'] === name);
        const found =
          all.find((entry) => entry['version'] === canonicalizeVersion(version)) ??
          (version === '' ? all[0] : undefined);
        if (found === undefined) throw new LockstepError('not-found', '');
        const { type: _type, ...data } = found;
        return { reply: { data } };
      },
    }),
  ];
}

function writeRoutes(runtime: CatalogRuntime, plugins: PluginCatalog): readonly Route<SystemFact>[] {
  const detections = new ConcurrencyLimiter(
    typeDetectionLimits,
    () => new LockstepError('rate-limited', 'too many plugins are starting; try again shortly'),
  );
  return [
    route.reviewed({
      operation: 'write',
      path: 'plugins/catalog/:name',
      restrictedBy: types.map((type) => `plugins/catalog/${type}/:name`),
      changes: 'nothing',
      summary: 'Register a plugin, after starting it to detect its type',
      needsSudo: true,
      fields: {
        ...registration,
        type: textField({ description: 'Plugin type, to skip the detection', default: 'unknown', max: 16 }),
      },
      handle: async (call, fields) => {
        if (types.some((type) => type === fields.name))
          reject("missing plugin name; add it to the path, after the plugin's type");
        if (!['', 'unknown'].includes(fields.type)) return await register(call, plugins, fields);
        const file = plugins.resolveFile(await checkRegistration(call, plugins, { ...fields, type: 'secret' }));
        const system = createSystemView(runtime, { scope: getCallScope(call), view: call.mount });
        const detect = async (): Promise<PluginType> =>
          (await isDatabasePlugin(file)) ? 'database' : await detectBackendType(file, system, call.signal);
        const type = await detections.run(detect, { signal: call.signal });
        return await register(call, plugins, { ...fields, type });
      },
    }),
    route.reviewed({
      operation: 'write',
      path: 'plugins/catalog/:type/:name',
      changes: 'nothing',
      summary: 'Register a plugin from the plugin directory',
      needsSudo: true,
      fields: registration,
      handle: async (call, fields) => await register(call, plugins, fields),
    }),
    route.reviewed({
      operation: 'delete',
      path: 'plugins/catalog/:type/:name',
      summary: 'Remove a plugin from the catalog',
      needsSudo: true,
      fields: pluginFields,
      handle: (call, fields) => deregister(runtime, call, fields),
    }),
  ];
}

async function register(
  call: Call,
  plugins: PluginCatalog,
  fields: FieldValues<typeof registration>,
): Promise<Decision<SystemFact>> {
  return { facts: [{ type: 'pluginRegistered', ...(await checkRegistration(call, plugins, fields)) }], reply: {} };
}

/**
 * Validates an entry, with Vault's error messages and validation order. The plugin file must exist on this node. Other
 * nodes check for the file when they first use the plugin.
 */
async function checkRegistration(
  call: Call,
  plugins: PluginCatalog,
  fields: FieldValues<typeof registration>,
): Promise<RegisteredPlugin> {
  const isDatabase = requireType(fields.type) === 'database';
  if (fields.oci) throw fieldError('oci', 'is not supported: plugins must be local files');
  const plugin = validatePlugin(fields);
  if (plugins.settings.pluginDirectory === undefined)
    throw new LockstepError(
      'failed-precondition',
      "plugin_directory is not set in this node's configuration; set it on every node, and restart them",
    );
  const registered = readPlugins(call.state);
  if (registered.length >= pluginsMax)
    throw new LockstepError('invalid-input', `at most ${pluginsMax} plugins can be registered`);
  await (isDatabase ? checkPluginFile : verifyPluginFile)(plugins.resolveFile(plugin));
  return plugin;
}

function validatePlugin(fields: FieldValues<typeof registration>): RegisteredPlugin {
  const { name, version, env } = fields;
  if (!/^[\w.-]+$/.test(name)) throw fieldError('name', 'must have letters, digits, dots, dashes and underscores only');
  // As in Vault, arguments may follow the command.
  const [command = '', ...inlineArgs] = fields.command.split(' ').filter((word) => word !== '');
  if (command === '') reject('missing command value');
  const sha256 = (fields.sha256 || fields.sha_256).toLowerCase();
  if (sha256 === '') reject('missing SHA-256 value');
  if (!/^[0-9a-f]{64}$/.test(sha256)) reject('Could not decode SHA-256 value from Hex');
  const unsafe = findUnsafeField({ command, env });
  if (unsafe !== undefined) throw fieldError(unsafe.field, unsafe.rule);
  if (inlineArgs.length > 0 && fields.args.length > 0) reject('must not specify args in command and args field');
  if (version !== '' && !/^v?\d+\.\d+\.\d+(-[\w.-]+)?(\+[\w.-]+)?$/.test(version))
    reject(`version "${version}" is not a valid semantic version`);
  const args = inlineArgs.length > 0 ? inlineArgs : fields.args;
  if ([...args, ...env].some((text) => text.length > pluginArgOrEnvVarLengthMax || text.includes('\0')))
    throw fieldError('args', `and env must have at most ${pluginArgOrEnvVarLengthMax} characters each`);
  if (version.includes('+builtin'))
    reject(`version "${version}" is not allowed because 'builtin' is a reserved metadata identifier`);
  const engineClass = getEngineClass(requireType(fields.type));
  return { name, version: canonicalizeVersion(version), command, sha256, args, env, engineClass };
}

/**
 * As in Vault, removing an absent entry succeeds. No mount or lease prevents a removal, because the plugin may be
 * malicious.
 */
async function deregister(
  runtime: StateReader,
  call: Call,
  fields: FieldValues<typeof pluginFields>,
): Promise<Decision<SystemFact>> {
  const { name } = fields;
  const engineClass = getEngineClass(requireType(fields.type));
  const version = canonicalizeVersion(fields.version);
  const removed = { name, version, engineClass };
  const versions = readPlugins(call.state)
    .filter(({ registered }) => registered.engineClass === engineClass && registered.name === name)
    .map(({ registered }) => registered.version);
  if (versions.length === 0) return { reply: {} };
  if (!versions.includes(version)) {
    const known = versions.map((one) => one || 'an unversioned entry').join(', ');
    return { reply: { warnings: [`nothing was removed: the catalog has ${known} of "${name}"; specify the version`] } };
  }
  if (findPinnedVersion(call.state, engineClass, name) === version)
    reject(`cannot delete a pinned version; first delete sys/plugins/pins/${engineClass}/${name}`);
  const warnings = listPluginMounts(runtime)
    .filter((mount) => !mount.isDisabled && isSamePlugin(removed, { ...mount.plugin, engineClass: mount.class }))
    .map((mount) => `"${getFullPath(mount)}" uses the removed plugin, and cannot start again until it is registered`)
    .concat(await warnOfLeases(runtime, removed));
  return {
    facts: [{ type: 'pluginDeregistered', name, version, engineClass }],
    reply: warnings.length === 0 ? {} : { warnings },
  };
}

/** Returns `RegisteredPlugin.engineClass`. */
function getEngineClass(type: PluginType): string {
  return type === 'database' ? '' : type;
}

function reject(reason: string): never {
  throw new LockstepError('invalid-input', reason);
}

type PluginType = 'auth' | 'database' | 'secret';
const types: readonly PluginType[] = ['auth', 'database', 'secret'];

function requireType(name: string): PluginType {
  return (
    types.find((type) => type === name) ?? reject(`"${name}" is not a supported plugin type: auth, database or secret`)
  );
}

type Entry = JsonObject & { readonly name: string };

/** Lists catalog entries with Vault's field names. `env` may hold secrets, so `env_set` says only that it exists. */
function listEntries(call: Call, plugins: PluginCatalog, type: PluginType): readonly Entry[] {
  const common = { type, builtin: false, oci: false };
  const cataloged = readPlugins(call.state)
    .filter(({ registered }) => registered.engineClass === getEngineClass(type))
    .map(({ registered: { name, args, command, sha256, version, env } }) => {
      const indicator = env.length === 0 ? {} : { env_set: true };
      return { ...common, name, args, command, declarative: false, sha256, version, ...indicator };
    });
  if (type !== 'database')
    return [
      ...cataloged,
      ...Object.values(engines)
        // Vault's catalog has one `kv` entry for both versions of the engine, so omit version 1.
        .filter((engine) => engine.class === type && engine.kind !== 'kv-v1')
        .map(({ kind }) => buildBuiltInEntry(type, kind)),
    ];
  return [
    ...plugins.settings.databasePlugins.map(({ name, path, sha256 }) => {
      const details = { args: [], command: basename(path), declarative: true, sha256, version: '' };
      return { ...common, name, ...details };
    }),
    ...cataloged,
    ...builtInPluginNames.map((name) => buildBuiltInEntry(type, name)),
  ];
}

function buildBuiltInEntry(type: PluginType, name: string): Entry {
  const defaults = { args: null, command: '', declarative: false, oci: false, sha256: '' };
  return { type, name, builtin: true, deprecation_status: 'supported', ...defaults, version: `v${ownVersion}+builtin` };
}

function formatDetails({ type, name, version, builtin, sha256, deprecation_status }: JsonObject): JsonObject {
  return builtin === true
    ? { type, name, version, builtin, deprecation_status }
    : { type, name, version, builtin, sha256 };
}

function listNames(entries: readonly Entry[]): readonly string[] {
  return [...new Set(entries.map(({ name }) => name))].toSorted();
}

/**
 * Starts a secret or auth plugin on this node to learn its type.
 * It gets an empty storage and is not initialized, so it has nothing to act on.
 *
 * @throws {LockstepError} `failed-precondition` if it does not start.
 */
async function detectBackendType(
  file: PluginFile,
  system: SystemView,
  stopping: AbortSignal,
): Promise<'auth' | 'secret'> {
  const { openBackendPlugin } = await import('@lockstep/plugin-host/open-backend-plugin');
  const plugin = openBackendPlugin(file);
  try {
    const signal = AbortSignal.any([stopping, AbortSignal.timeout(pluginStartTimeoutMs)]);
    const backend = await plugin.openBackend(
      { backendUuid: randomUUID(), config: {}, storage: emptyStorage, system },
      signal,
    );
    await backend.close();
    return backend.type;
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    const advice = `register it at sys/plugins/catalog/TYPE/${file.name}`;
    throw new LockstepError('failed-precondition', `cannot detect the type, because ${cause.message}; ${advice}`, {
      cause,
      hint: cause.hint,
    });
  } finally {
    await plugin.close();
  }
}
