import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type Fields, refuseNulls, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import { regionNamePattern } from '@lockstep/core/regions/regions';
import { readExternalKeyConfig } from '@lockstep/engine-system/external-keys';
import type { ExternalKeyConfig, ExternalKeyConnection, SystemFact } from '@lockstep/engine-system/facts.generated';
import { findConnection } from './external-signer.ts';
import { configsMax, regionsPerConfigMax } from './limits.ts';
import {
  configField,
  configPath,
  listConfigNames,
  listGrants,
  replyWithNames,
  requireConfig,
  requireNoGrants,
  requireValidName,
  storeConfig,
  verifyField,
} from './records.ts';
import { formatSettings, mergeSettings, toSettings, toStoredSettings } from './settings.ts';
import { getSignerPlugin, signerPlugins } from './signers/signer-plugins.ts';
import type { WriteVerifier } from './verify-write.ts';

const route = createRouteFactory<SystemFact>();

const redacted = '(redacted)';
const connectionFields: Fields = Object.assign(
  {},
  ...[...signerPlugins.values()].map(({ configFields }) => configFields),
);
const pluginOptions = { description: 'Type of the HSM or KMS', oneOf: [...signerPlugins.keys()] };

interface ConnectionWrite {
  /** The config before the write. A new one has no connections. */
  readonly config: ExternalKeyConfig;
  readonly region: string;
  readonly values: { readonly [field: string]: unknown };
  readonly isPatch: boolean;
  readonly verify: WriteVerifier | undefined;
}

export function createConfigRoutes(verifier: WriteVerifier): readonly Route<SystemFact>[] {
  return [
    route.harmless({
      operation: 'list',
      path: 'external-keys/configs',
      summary: 'List the configs of external keys',
      fields: {},
      handle: async (call) => replyWithNames(await listConfigNames(call.state)),
    }),
    route.harmless({
      operation: 'read',
      path: configPath,
      summary: 'Read a config of external keys, without its credential',
      fields: { config: configField },
      handle: (call, fields) => {
        const config = requireConfig(call, fields.config);
        return { reply: { data: { plugin: config.plugin, ...formatConnection(config, findConnection(config, '')) } } };
      },
    }),
    createWriteRoute(verifier, 'write', 'Create or replace the settings for an HSM or KMS'),
    createWriteRoute(verifier, 'patch', 'Change some settings for an HSM or KMS'),
    route.reviewed({
      operation: 'delete',
      path: configPath,
      summary: 'Delete a config and its references to keys, unless one of them is granted',
      fields: { config: configField },
      handle: (call, { config: name }) => {
        const config = readExternalKeyConfig(call.state, name);
        if (config === undefined) return { reply: {} };
        for (const key of config.keys) requireNoGrants(call, config, key, 'deleted');
        return { facts: [{ type: 'externalKeyConfigDeleted', name }], reply: {} };
      },
    }),
  ];
}

function createWriteRoute(verifier: WriteVerifier, operation: 'write' | 'patch', summary: string): Route<SystemFact> {
  const isPatch = operation === 'patch';
  return route.reviewed({
    operation,
    path: configPath,
    summary,
    fields: {
      ...connectionFields,
      config: configField,
      plugin: textField({ ...pluginOptions, ...(isPatch ? {} : { required: true }) }),
      verify: verifyField,
    },
    handle: async (call, { config: name, plugin, verify, ...values }) => {
      const stored = isPatch ? requireConfig(call, name) : readExternalKeyConfig(call.state, name);
      const isSamePlugin = stored !== undefined && (plugin ?? stored.plugin) === stored.plugin;
      const config = isSamePlugin ? stored : await createConfig(call, name, plugin ?? '');
      const write = { config, region: '', values, isPatch, verify: verify ? verifier : undefined };
      return await writeConnection(call, write);
    },
  });
}

/** Returns the routes that give the nodes of a region their own settings for the same keys. */
export function createRegionRoutes(verifier: WriteVerifier): readonly Route<SystemFact>[] {
  // A policy that restricts a config's settings also restricts those of its regions.
  const common = { path: `${configPath}/regions/:node_region`, restrictedBy: [configPath] };
  const fields = {
    config: configField,
    node_region: textField({ description: 'Region of the nodes', required: true, max: 63 }),
  };
  return [
    route.harmless({
      operation: 'list',
      path: `${configPath}/regions`,
      summary: 'List the regions that have their own settings for an HSM or KMS',
      fields: { config: configField },
      handle: (call, { config }) =>
        replyWithNames(
          readExternalKeyConfig(call.state, config)?.connections.flatMap(({ region }) => region || []) ?? [],
        ),
    }),
    route.harmless({
      ...common,
      operation: 'read',
      summary: "Read a region's settings for an HSM or KMS, without the credential",
      fields,
      handle: (call, { config: name, node_region: region }) => {
        const config = requireConfig(call, name);
        const connection = findConnection(config, region);
        if (connection.region !== region) throw new LockstepError('invalid-input', `region "${region}" not found`);
        return { reply: { data: formatConnection(config, connection) } };
      },
    }),
    route.reviewed({
      ...common,
      operation: 'write',
      summary: 'Give the nodes of a region their own settings for an HSM or KMS that has the same keys',
      fields: refuseNulls({ ...connectionFields, ...fields, verify: verifyField }),
      handle: (call, { config: name, node_region: region, verify, ...values }) => {
        if (!regionNamePattern.test(region)) throw fieldError('node_region', 'must be the name of a region');
        const config = requireConfig(call, name);
        return writeConnection(call, { config, region, values, isPatch: false, verify: verify ? verifier : undefined });
      },
    }),
    route.reviewed({
      ...common,
      operation: 'delete',
      summary: "Make the nodes of a region use the config's own settings again",
      fields,
      handle: (call, { config: name, node_region: region }) => {
        const config = readExternalKeyConfig(call.state, name);
        if (config === undefined || region === '') return { reply: {} };
        return storeConfig({ ...config, connections: config.connections.filter((one) => one.region !== region) });
      },
    }),
  ];
}

async function createConfig(call: Call, name: string, plugin: string): Promise<ExternalKeyConfig> {
  requireValidName('config', name);
  const stored = readExternalKeyConfig(call.state, name);
  if (stored !== undefined && (stored.keys.length > 0 || stored.connections.length > 1))
    throw fieldError('plugin', 'cannot change while the config has keys or regions');
  if (stored === undefined && (await listConfigNames(call.state)).length >= configsMax)
    throw new LockstepError(
      'failed-precondition',
      `a namespace can have at most ${configsMax} configs of external keys`,
    );
  return { name, plugin, connections: [], keys: [] };
}

async function writeConnection(call: Call, write: ConnectionWrite): Promise<Decision<SystemFact>> {
  const { config, region, verify } = write;
  const others = config.connections.filter((connection) => connection.region !== region);
  if (others.length > regionsPerConfigMax)
    throw new LockstepError('failed-precondition', `a config can have at most ${regionsPerConfigMax} regions`);
  const changed = { ...config, connections: [...others, parseConnection(call, write)] };
  // A key without grants may have been destroyed, which must not prevent a change of the credential.
  await verify?.(
    call,
    { ...changed, keys: config.keys.filter((key) => listGrants(call.state, key).length > 0) },
    region,
  );
  return storeConfig(changed);
}

function parseConnection(call: Call, { config, region, values, isPatch }: ConnectionWrite): ExternalKeyConnection {
  const { configFields: fields, credentialField, validateConfig } = getSignerPlugin(config.plugin);
  const stored = isPatch ? config.connections.find((connection) => connection.region === region) : undefined;
  const before = toSettings(stored?.settings ?? []);
  const { [credentialField]: given = '', ...settings } = mergeSettings(before, values, { name: config.plugin, fields });
  if (given === redacted) throw fieldError(credentialField, `must be the real value, not ${redacted}`);
  const kept = values[credentialField] === undefined ? stored?.credential : undefined;
  // Each setting selects the recipient of the credential, or how that is authenticated.
  if ((kept?.reveal().length ?? 0) > 0 && Object.keys(fields).some((field) => settings[field] !== before[field]))
    throw fieldError(credentialField, 'must be given again when another setting changes');
  const credential = kept ?? Secret.fromText(given);
  validateConfig({ settings, credential, call });
  return { region, settings: toStoredSettings(settings), credential };
}

function formatConnection({ plugin }: ExternalKeyConfig, { settings, credential }: ExternalKeyConnection): JsonObject {
  const { configFields, credentialField } = getSignerPlugin(plugin);
  const hidden = credential.reveal().length === 0 ? {} : { [credentialField]: redacted };
  return { ...formatSettings(settings, configFields), ...hidden };
}
