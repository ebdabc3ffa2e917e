// Reads the passwords, CRLs and configuration secrets of auth methods.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { getStringField } from '../migration-client.ts';
import { writeObjectToTarget } from '../objects.ts';
import {
  createListedCollection,
  prefersSource,
  type RawCollection,
  type RawMount,
  reportImport,
  sendImport,
} from './collection.ts';
import type { StoredObject } from './storage.ts';

/** Maximum cost of an imported bcrypt hash. Matches the server's limit. */
const bcryptCostMax = 14;

type SecretReader = (stored: StoredObject) => JsonObject;

/** Functions that extract write-only fields from a storage entry, by auth method type and path. */
export const secretReadersByAuthType: { readonly [type: string]: { readonly [path: string]: SecretReader } } = {
  aws: { 'config/client': (stored) => ({ secret_key: stored.textOrEmpty('secret_key') }) },
  kubernetes: { config: (stored) => ({ token_reviewer_jwt: stored.textOrEmpty('token_reviewer_jwt') }) },
  jwt: {
    config: (stored) => ({
      oidc_client_secret: stored.textOrEmpty('oidc_client_secret'),
      // The API leaves the secrets out of this object.
      provider_config: getObjectField(stored.json, 'provider_config') ?? {},
    }),
  },
  ldap: {
    config: (stored) => {
      const [certificate, key] = ['ClientTLSCert', 'ClientTLSKey'].map((name) => getStringField(stored.json, name));
      return {
        bindpass: stored.textOrEmpty('bindpass'),
        ...(key === '' ? {} : { client_tls_cert: certificate, client_tls_key: key }),
      };
    },
  },
};

/** Returns a collection of userpass users with their bcrypt hashes. */
export function createUserCollection(mount: RawMount): RawCollection {
  return createListedCollection(mount, 'users', async (name, source) => {
    const stored = await mount.storage.require(`user/${name}`);
    const password_hash = Buffer.from(stored.text('PasswordHash'), 'base64').toString('latin1');
    const cost = Number(/^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/.exec(password_hash)?.[1]);
    if (!(cost <= bcryptCostMax)) stored.reject(`has no bcrypt hash with a cost of at most ${bcryptCostMax}`);
    return {
      state: [source, password_hash],
      write: async (migration, path) => {
        // Send the hash only to create the user. With other settings, it would replace a password that was set here.
        const isNew = (await mount.to.request('GET', path)) === undefined;
        await writeObjectToTarget(migration, { path, wanted: source, given: isNew ? { password_hash } : {} });
        if (isNew) return;
        const body = { password_hash, replace: migration.replaces === true };
        const result = await sendImport(migration, `${mount.path}import/passwords/${name}`, body);
        reportImport(migration, path, result, `${mount.path}passwords`);
      },
    };
  });
}

/** Returns a collection of the CRLs of certificate auth. Vault stores only their URLs and serial numbers. */
export function createCrlCollection(mount: RawMount): RawCollection {
  return createListedCollection(mount, 'crls', async (name, source) => {
    const serials = Object.keys(getObjectField(source, 'serials') ?? {});
    const url = getStringField(getObjectField(source, 'cdp'), 'url');
    return {
      state: [serials, url],
      write: async (migration, path) => {
        if (url === '') {
          const body = { serials, overwrite: prefersSource(migration) };
          return reportImport(migration, path, await sendImport(migration, `${mount.path}import/crls/${name}`, body));
        }
        if (!migration.isDryRun) await mount.to.request('POST', path, { url });
        reportImport(migration, path, { isChanged: true, conflict: '' });
      },
    };
  });
}
