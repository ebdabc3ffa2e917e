import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type Fields, refuseNull, textField } from '@lockstep/contract/fields';
import { readExternalKeyConfig } from '@lockstep/engine-system/external-keys';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { loadStoredPublicKey } from '@lockstep/x509/stored-key';
import { parseSigningKey } from './external-signer.ts';
import { grantsPerKeyMax, keysPerConfigMax } from './limits.ts';
import {
  configField,
  configPath,
  listGrants,
  replyWithNames,
  requireConfig,
  requireKey,
  requireNoGrants,
  requireValidName,
  storeConfig,
  storeKey,
  verifyField,
} from './records.ts';
import { formatSettings, mergeSettings, toSettings, toStoredSettings } from './settings.ts';
import { getSignerPlugin, signerPlugins } from './signers/signer-plugins.ts';
import type { WriteVerifier } from './verify-write.ts';

const route = createRouteFactory<SystemFact>();

const keyPath = `${configPath}/keys/:key`;
const names = { config: configField, key: textField({ description: 'Name of the key', required: true, max: 128 }) };
const selectorFields: Fields = Object.assign({}, ...[...signerPlugins.values()].map(({ keyFields }) => keyFields));
const writeFields = {
  ...selectorFields,
  ...names,
  public_key: refuseNull(
    textField({
      description: 'The public key in PEM. By default, it is read from the HSM or KMS',
      display: 'multiline',
      creationDefault: { isGenerated: true },
    }),
  ),
  verify: verifyField,
};

export function createKeyRoutes(verifier: WriteVerifier): readonly Route<SystemFact>[] {
  return [
    route.harmless({
      operation: 'list',
      path: `${configPath}/keys`,
      summary: 'List the external keys of a config',
      fields: { config: configField },
      handle: (call, { config }) =>
        replyWithNames(readExternalKeyConfig(call.state, config)?.keys.map(({ name }) => name) ?? []),
    }),
    route.harmless({
      operation: 'read',
      path: keyPath,
      summary: 'Read the settings and the public key of an external key',
      fields: names,
      handle: (call, fields) => {
        const config = requireConfig(call, fields.config);
        const { settings, publicKey } = requireKey(config, fields.key);
        const pem = loadStoredPublicKey(publicKey).export({ type: 'spki', format: 'pem' }).toString();
        const { keyFields } = getSignerPlugin(config.plugin);
        return { reply: { data: { ...formatSettings(settings, keyFields), public_key: pem } } };
      },
    }),
    ...(['write', 'patch'] as const).map((operation) =>
      route.reviewed({
        operation,
        path: keyPath,
        summary: operation === 'write' ? 'Refer to a key in an HSM or KMS' : 'Change some settings of an external key',
        fields: writeFields,
        handle: (call, fields) => writeKey(call, fields, operation === 'patch', verifier),
      }),
    ),
    route.reviewed({
      operation: 'delete',
      path: keyPath,
      summary: 'Delete the reference to a key that has no grants; the HSM or KMS keeps the key',
      fields: names,
      handle: (call, fields) => {
        const config = readExternalKeyConfig(call.state, fields.config);
        const key = config?.keys.find(({ name }) => name === fields.key);
        if (config === undefined || key === undefined) return { reply: {} };
        requireNoGrants(call, config, key, 'deleted');
        return storeConfig({ ...config, keys: config.keys.filter((other) => other !== key) });
      },
    }),
  ];
}

async function writeKey(
  call: Call,
  fields: {
    readonly config: string;
    readonly key: string;
    readonly public_key: string | undefined;
    readonly verify: boolean;
  },
  isPatch: boolean,
  verifier: WriteVerifier,
): Promise<Decision<SystemFact>> {
  const { config: configName, key: name, public_key: pem = '', verify, ...values } = fields;
  const config = requireConfig(call, configName);
  requireValidName('key', name);
  const stored = isPatch ? requireKey(config, name) : config.keys.find((key) => key.name === name);
  if (stored === undefined && config.keys.length >= keysPerConfigMax)
    throw new LockstepError('failed-precondition', `a config can have at most ${keysPerConfigMax} keys`);
  const { keyFields, validateKey } = getSignerPlugin(config.plugin);
  const before = toSettings(isPatch ? (stored?.settings ?? []) : []);
  const settings = mergeSettings(before, values, { name: config.plugin, fields: keyFields });
  validateKey(settings);
  const given = pem === '' ? undefined : parseSigningKey(pem, 'public_key');
  const key = { name, settings: toStoredSettings(settings), grants: stored?.grants ?? [], publicKey: new Uint8Array() };
  // Read the key even if its public key is given, because that also checks its attributes.
  const [publicKey] = verify ? await verifier(call, { ...config, keys: [key] }, '') : [given ?? stored?.publicKey];
  if (publicKey === undefined) throw fieldError('public_key', 'is required if verify is false');
  if (given !== undefined && Buffer.compare(given, publicKey) !== 0)
    throw fieldError('public_key', 'does not match the key in the HSM or KMS');
  if (stored !== undefined && Buffer.compare(stored.publicKey, publicKey) !== 0)
    requireNoGrants(call, config, stored, 'replaced by another key');
  return storeKey(config, { ...key, publicKey });
}

const grantPath = `${keyPath}/grants/:mount*`;
const grantFields = { ...names, mount: textField({ description: 'Path of the mount', required: true }) };

/** A grant holds the mount's ID. So it follows a move, and a new mount at the same path does not inherit it. */
export const grantRoutes: readonly Route<SystemFact>[] = [
  route.harmless({
    operation: 'list',
    path: `${keyPath}/grants`,
    summary: 'List the mounts that may sign with an external key',
    fields: names,
    handle: (call, { config, key }) =>
      replyWithNames(listGrants(call.state, requireKey(requireConfig(call, config), key))),
  }),
  route.reviewed({
    operation: 'write',
    path: grantPath,
    summary: 'Allow a mount to sign with an external key',
    fields: grantFields,
    handle: (call, fields) => {
      const config = requireConfig(call, fields.config);
      const key = requireKey(config, fields.key);
      const { byPath, byId } = readMountTable(call.state);
      const id = byPath.get(toMountPath(fields.mount))?.id;
      if (id === undefined) throw fieldError('mount', 'must be the path of a mount in this namespace; enable it first');
      if (key.grants.includes(id)) return { reply: {} };
      const grants = [...key.grants.filter((other) => byId.has(other)), id];
      if (grants.length > grantsPerKeyMax)
        throw new LockstepError('failed-precondition', `a key can have at most ${grantsPerKeyMax} grants`);
      return storeKey(config, { ...key, grants });
    },
  }),
  route.reviewed({
    operation: 'delete',
    path: grantPath,
    summary: 'Stop a mount from signing with an external key',
    fields: grantFields,
    handle: (call, fields) => {
      const config = requireConfig(call, fields.config);
      const key = requireKey(config, fields.key);
      const { byId } = readMountTable(call.state);
      const grants = key.grants.filter((id) => byId.get(id)?.path !== toMountPath(fields.mount));
      return grants.length === key.grants.length ? { reply: {} } : storeKey(config, { ...key, grants });
    },
  }),
];

function toMountPath(path: string): string {
  return `${path.replace(/\/$/, '')}/`;
}
