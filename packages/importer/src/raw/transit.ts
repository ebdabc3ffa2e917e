import type { Json, JsonObject } from '@lockstep/client/client';
import { forEachConcurrently, listNames, type MigrationContext } from '../migration.ts';
import { getStringField } from '../migration-client.ts';
import {
  createListedCollection,
  createSettingsCollection,
  prefersSource,
  type RawEntry,
  type RawImporter,
  type RawMount,
  reportImport,
  sendImport,
} from './collection.ts';
import { StoredObject } from './storage.ts';

/** The key types whose storage format is known. */
const knownKeyType =
  /^(?:aes(?:128|256)-gcm96|x?chacha20-poly1305|ed25519|ecdsa-p(?:256|384|521)|rsa-(?:2048|3072|4096)|hmac|mldsa-\d+)$/;

export function createTransitImporter(mount: RawMount): RawImporter {
  const keys = createListedCollection(mount, 'keys', (name, source) => readKey(mount, name, source));
  const remove = async (name: string): Promise<void> => {
    await mount.to.request('POST', `${mount.path}keys/${name}/config`, { deletion_allowed: true });
    await keys.remove(name);
  };
  return {
    collections: [createSettingsCollection(mount, 'config/keys', 'keys'), { ...keys, remove }],
    takeOver: (migration) => startAutomaticRotation(migration, mount),
  };
}

async function readKey(mount: RawMount, name: string, source: JsonObject): Promise<RawEntry> {
  const policy = await mount.storage.require(`policy/${name}`);
  const type = getStringField(source, 'type');
  if (!knownKeyType.test(type)) policy.reject(`has the unsupported type ${type}`);
  if (policy.json['derived'] === true && policy.number('kdf') !== 1)
    policy.reject('uses an unsupported key derivation');
  if (getStringField(policy.json, 'version_template') !== '') policy.reject('has a version_template');
  if (policy.json['convergent_encryption'] === true && [0, 1].includes(Number(policy.json['convergent_version'])))
    policy.reject('uses the first version of convergent encryption');
  const current = policy.object('keys');
  for (let number = policy.number('min_decryption_version') || 1; number <= policy.number('latest_version'); number++)
    requireKeyMaterial(current.object(String(number)));
  const backup = { policy: policy.json, archived_keys: { keys: await readArchivedVersions(mount, name, policy) } };
  return {
    state: policy.json,
    write: async (migration, path) => {
      const result = await sendImport(migration, `${mount.path}import/keys/${name}`, {
        type,
        backup: Buffer.from(JSON.stringify(backup)).toString('base64'),
        overwrite: prefersSource(migration),
        replace: migration.replaces === true,
      });
      reportImport(migration, path, result);
      if (result.isChanged && !migration.isSwitching && policy.json['auto_rotate_period'])
        migration.report.addFinding(path, 'incomplete', 'only --switch turns on its auto_rotate_period here');
    },
  };
}

/** Returns the versions below `min_decryption_version`, which only the archive has, at their archive positions. */
async function readArchivedVersions(mount: RawMount, name: string, policy: StoredObject): Promise<readonly Json[]> {
  const offset = policy.json['min_available_version'] === undefined ? 0 : policy.number('min_available_version');
  const end = policy.number('min_decryption_version');
  if (end <= Math.max(offset, 1)) return [];
  const archive = await mount.storage.require(`archive/${name}`);
  const versions = archive.list('keys');
  const getVersion = (number: number): StoredObject => new StoredObject(`archive/${name}`, versions[number - offset]);
  // A trim between the two reads shifts the archive, and every version would get a wrong number.
  if (getVersion(end).text('hmac_key') !== policy.object('keys').object(String(end)).text('hmac_key'))
    archive.reject('does not match its policy; if the key was just trimmed, import again');
  for (let number = Math.max(offset, 1); number < end; number++) requireKeyMaterial(getVersion(number));
  return versions.slice(0, end - offset);
}

function requireKeyMaterial(version: StoredObject): void {
  version.text('hmac_key');
  if (!['key', 'ec_d', 'rsa_key'].some((field) => version.json[field]))
    version.reject('has a version without a private key, such as an external or a public key');
}

/** Copies `auto_rotate_period`. Before the switch, both servers would generate different keys as the next version. */
async function startAutomaticRotation(migration: MigrationContext, { path, from, to }: RawMount): Promise<void> {
  await forEachConcurrently(migration, await listNames(from, `${path}keys`), {
    pathOf: (name) => `${path}keys/${name}`,
    move: async (name) => {
      const key = `${path}keys/${name}`;
      const period = (await from.request('GET', key))?.['auto_rotate_period'] ?? 0;
      if (period !== 0 && (await to.request('GET', key))?.['auto_rotate_period'] === 0)
        await to.request('POST', `${key}/config`, { auto_rotate_period: period });
    },
  });
}
