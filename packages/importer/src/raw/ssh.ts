import { hash } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { formatUuid } from '@lockstep/contract/uuid';
import { getStringField, type MigrationClient, ResponseError } from '../migration-client.ts';
import {
  createObjectCollection,
  listSingleObject,
  prefersSource,
  type RawCollection,
  type RawMount,
  reportImport,
  sendImport,
} from './collection.ts';

const privateKeyPattern = /PRIVATE KEY-----/;

export function createSshCollections(mount: RawMount): readonly RawCollection[] {
  return [
    createIssuerCollection(mount),
    createObjectCollection(mount, { path: 'roles', is: 'many' }),
    createObjectCollection(mount, { path: 'config/zeroaddress', is: 'one' }),
    {
      path: 'otp',
      list: listSingleObject,
      read: async () => {
        if ((await mount.storage.list('otp/')).length === 0) return undefined;
        const reason = 'unused one-time passwords are not imported, and stop working at the switch';
        return { state: reason, write: async ({ report }, path) => report.addFinding(path, 'incomplete', reason) };
      },
    },
  ];
}

function createIssuerCollection(mount: RawMount): RawCollection {
  let issuers: ReadonlyMap<string, JsonObject> = new Map();
  return {
    path: 'issuers',
    list: async () => {
      issuers = await readIssuers(mount);
      return [...issuers.keys()];
    },
    read: async (id) => {
      const issuer = issuers.get(id);
      return {
        state: issuer,
        write: async (migration, path) => {
          const body = { ...issuer, overwrite: prefersSource(migration) };
          reportImport(migration, path, await sendImport(migration, `${mount.path}import/issuers/${id}`, body));
        },
      };
    },
    remove: (id) => mount.to.request('DELETE', `${mount.path}issuer/${id}`),
  };
}

/** Returns the issuers by ID, in the format of `import/issuers`. */
async function readIssuers(mount: RawMount): Promise<ReadonlyMap<string, JsonObject>> {
  const { storage } = mount;
  const issuers = new Map<string, JsonObject>();
  const config = await storage.read('config/issuers');
  for (const id of await storage.list('config/issuer/')) {
    const stored = await storage.require(`config/issuer/${id}`);
    issuers.set(id, {
      issuer_name: stored.textOrEmpty('name'),
      public_key: stored.text('public_key'),
      private_key: stored.text('private_key', privateKeyPattern),
      set_default: id === config?.textOrEmpty('default'),
    });
  }
  if (issuers.size > 0 || (await readSshCaPublicKey(mount.from, mount.path)) === '') return issuers;
  // HashiCorp Vault has one CA for each mount, without an ID. Derive one, so that a repeated import finds the issuer.
  const public_key = (await storage.require('config/ca_public_key')).text('key');
  const private_key = (await storage.require('config/ca_private_key')).text('key', privateKeyPattern);
  const id = formatUuid(hash('sha256', public_key, 'buffer').subarray(0, 16));
  return issuers.set(id, { public_key, private_key, set_default: true });
}

/** Returns the public key of a mount's default CA, or an empty string if it has none. */
export async function readSshCaPublicKey(server: MigrationClient, mount: string): Promise<string> {
  try {
    return getStringField(await server.request('GET', `${mount}config/ca`), 'public_key');
  } catch (error) {
    // Both servers respond with 400 if the mount has no CA.
    if (error instanceof ResponseError && error.status === 400) return '';
    throw error;
  }
}
