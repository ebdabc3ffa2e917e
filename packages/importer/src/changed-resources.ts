import { importIssuers, importTransitKey, importTransitKeys } from './keys.ts';
import {
  importableObjectsByAuthType,
  type ImportableObjectKind,
  importableObjectsByEngineType,
  normalizeAuthType,
} from './kinds.ts';
import { importKvSettings, importKvV1Secret, importKvV2Secret, walkSecrets } from './kv-secrets.ts';
import { getKvVersion } from './mounts.ts';
import { type MigrationContext, listNames, type Mount } from './migration.ts';
import { importObject } from './objects.ts';
import type { MigrationClient } from './migration-client.ts';

/** A secret, role, key or configuration that can be copied independently. */
export interface ImportableResource {
  /** The path shown in the import report. */
  readonly path: string;
  readonly copy: (migration: MigrationContext) => Promise<void>;
}

/**
 * Returns the resource that a write to the path `written` modifies. Returns undefined for requests that leave nothing
 * to copy, such as a transit decrypt.
 */
export function findResourceChangedByWrite(mount: Mount, written: string): ImportableResource | undefined {
  if (mount.type === 'kv') return secretResource(mount, written);
  if (mount.type === 'pki' && /^issuer\/[^/]+\/revoke$|acme\/revoke-cert$/.test(written)) return issuersResource(mount);
  if (/^users\/[^/]+\/password$|^rotate-root\//.test(written)) return changedPassword(`${mount.path}${written}`);
  const kind = getObjectKinds(mount).find(({ path }) => `${written}/`.startsWith(`${path}/`));
  if (kind !== undefined) {
    const segments = kind.path.split('/').length + (kind.is === 'many' ? 1 : 0);
    const path = `${mount.path}${written.split('/', segments).join('/')}`;
    return { path, copy: (migration) => importObject(migration, path, kind) };
  }
  const [first = '', name] = written.split('/');
  if (mount.type === 'transit' && ['keys', 'restore'].includes(first))
    return name === undefined
      ? { path: `${mount.path}keys`, copy: (migration) => importTransitKeys(migration, mount.path) }
      : { path: `${mount.path}keys/${name}`, copy: (migration) => importTransitKey(migration, mount.path, name) };
  if (mount.type === 'transit' && first === 'encrypt' && name !== undefined)
    return { path: `${mount.path}${written}`, copy: (migration) => importKeyIfNew(migration, mount.path, name) };
  if (mount.type === 'pki' && /^(?:root|intermediate|issuers|config|revoke)/.test(first)) return issuersResource(mount);
  return undefined;
}

/** Returns an importable resource that stands for all of a mount's issuers and their revocations. */
function issuersResource({ path }: Mount): ImportableResource {
  return { path: `${path}issuers`, copy: (migration) => importIssuers(migration, path) };
}

function changedPassword(path: string): ImportableResource {
  const reason = 'a password changed during the switch, and Vault does not return it: set it here, then switch again';
  return { path, copy: async ({ report }) => report.addFinding(path, 'cannot-move', reason) };
}

/**
 * Imports a transit key if the target cluster does not have it. An encrypt request can create a key implicitly on the
 * source Vault.
 */
async function importKeyIfNew(migration: MigrationContext, mount: string, name: string): Promise<void> {
  if ((await migration.to.request('GET', `${mount}keys/${name}`)) === undefined)
    await importTransitKey(migration, mount, name);
}

function secretResource(mount: Mount, written: string): ImportableResource {
  const at = mount.path;
  if (getKvVersion(mount) !== '2')
    return { path: `${at}${written}`, copy: (migration) => importKvV1Secret(migration, at, written) };
  if (!written.includes('/')) return { path: at, copy: (migration) => importKvSettings(migration, at) };
  const path = written.slice(written.indexOf('/') + 1);
  return { path: `${at}${path}`, copy: (migration) => importKvV2Secret(migration, at, { path }) };
}

/** Yields the mount-relative paths of the secrets, roles and transit keys on one server. */
export async function* listResourcePaths(server: MigrationClient, mount: Mount): AsyncGenerator<string> {
  if (mount.type === 'kv')
    for await (const { path } of walkSecrets(server, mount.path, getKvVersion(mount) === '2' ? 'metadata/' : ''))
      yield path;
  // A CRL that only one server has grants nothing, and may replace one that could not be imported.
  for (const kind of getObjectKinds(mount))
    if (kind.is === 'many' && kind.path !== 'crls')
      for (const name of await listNames(server, `${mount.path}${kind.path}`)) yield `${kind.path}/${name}`;
  if (mount.type === 'transit') for (const name of await listNames(server, `${mount.path}keys`)) yield `keys/${name}`;
}

function getObjectKinds({ path, type }: Mount): readonly ImportableObjectKind[] {
  return (
    (path.startsWith('auth/')
      ? importableObjectsByAuthType[normalizeAuthType(type)]
      : importableObjectsByEngineType[type]) ?? []
  );
}
