import type { JsonObject } from '@lockstep/client/client';
import { listNames } from '../migration.ts';
import { getStringField } from '../migration-client.ts';
import { writeObjectToTarget } from '../objects.ts';
import {
  createObjectCollection,
  createSettingsCollection,
  listSingleObject,
  prefersSource,
  type RawCollection,
  type RawEntry,
  type RawImporter,
  type RawMount,
  reportImport,
  sendImport,
} from './collection.ts';
import { createCertificateCollection } from './pki-certificates.ts';

export function createPkiImporter(mount: RawMount): RawImporter {
  const settings = ['config/urls', 'config/cluster', 'config/crl', 'config/auto-tidy'];
  return {
    collections: [
      ...settings.map((path) => createSettingsCollection(mount, path, 'issuers')),
      createCaCollection(mount, 'key', (id) => readKey(mount, id)),
      createCaCollection(mount, 'issuer', (id, source) => readIssuer(mount, id, source)),
      createDefaultCollection(mount, 'config/keys'),
      createDefaultCollection(mount, 'config/issuers'),
      createObjectCollection(mount, { path: 'roles', is: 'many' }),
      createObjectCollection(mount, { path: 'cel/roles', is: 'many' }),
      createAcmeCollection(mount),
      createCertificateCollection(mount),
    ],
  };
}

/** Returns a collection of keys or issuers, which are listed at the plural of `kind` and read at `kind/ID`. */
function createCaCollection(
  mount: RawMount,
  kind: 'key' | 'issuer',
  read: (id: string, source: JsonObject) => Promise<RawEntry>,
): RawCollection {
  return {
    path: `${kind}s`,
    list: async () => {
      const ids = await listNames(mount.from, `${mount.path}${kind}s`);
      // Before version 1.11, Vault lists no issuers and stores its CA in one bundle.
      if (ids.length === 0 && (await mount.storage.list('config/')).includes('ca_bundle'))
        await mount.storage.require('config/legacyMigrationBundleLog');
      return ids;
    },
    read: async (id) => {
      const source = await mount.from.request('GET', `${mount.path}${kind}/${id}`);
      return source === undefined ? undefined : await read(id, source);
    },
    remove: (id) => mount.to.request('DELETE', `${mount.path}${kind}/${id}`),
  };
}

async function readKey(mount: RawMount, id: string): Promise<RawEntry> {
  const stored = await mount.storage.require(`config/key/${id}`);
  const key = {
    key_name: stored.textOrEmpty('name'),
    // A key in an HSM or KMS has only a reference here.
    pem_bundle: stored.text('private_key', /^-----BEGIN (?:RSA |EC )?PRIVATE KEY-----/),
  };
  return {
    state: key,
    write: async (migration, path) =>
      reportImport(migration, path, await sendImport(migration, `${mount.path}import/keys/${id}`, key)),
  };
}

/** The fields of an issuer that its import route accepts unchanged. */
const issuerFields = [
  'certificate',
  'issuer_name',
  'usage',
  'manual_chain',
  'revocation_signature_algorithm',
  'revocation_time',
  'issuing_certificates',
  'crl_distribution_points',
  'delta_crl_distribution_points',
  'ocsp_servers',
  'enable_aia_url_templating',
];

async function readIssuer(mount: RawMount, id: string, source: JsonObject): Promise<RawEntry> {
  const crls = await mount.storage.read('crls/config');
  const crlId = getStringField(crls?.object('issuer_id_crl_map').json, id);
  const issuer = {
    ...Object.fromEntries(issuerFields.map((field) => [field, source[field]])),
    // A switch reports the loss of Vault's stricter variant.
    leaf_not_after_behavior: getStringField(source, 'leaf_not_after_behavior').replace('always_enforce_', ''),
    crl_number: crlId === '' ? 0 : crls?.object('crl_number_map').number(crlId),
  };
  return {
    state: issuer,
    write: async (migration, path) => {
      const body = { ...issuer, overwrite: prefersSource(migration) };
      reportImport(migration, path, await sendImport(migration, `${mount.path}import/issuers/${id}`, body));
    },
  };
}

/** Returns a collection for the setting that selects the default key or issuer. */
function createDefaultCollection(mount: RawMount, path: string): RawCollection {
  return {
    path,
    list: listSingleObject,
    read: async () => {
      const wanted = await mount.from.request('GET', `${mount.path}${path}`);
      if (wanted === undefined || getStringField(wanted, 'default') === '') return undefined;
      return {
        state: wanted,
        write: async (migration, at) => {
          const overwrites =
            prefersSource(migration) || getStringField(await mount.to.request('GET', at), 'default') === '';
          await writeObjectToTarget({ ...migration, overwrites }, { path: at, wanted });
        },
      };
    },
  };
}

function createAcmeCollection(mount: RawMount): RawCollection {
  return {
    path: 'config/acme',
    list: listSingleObject,
    read: async () => {
      const wanted = await mount.from.request('GET', `${mount.path}config/acme`);
      if (wanted?.['enabled'] !== true) return undefined;
      return {
        state: wanted,
        write: async (migration, path) => {
          const isEnabled = (await mount.to.request('GET', path))?.['enabled'] === true;
          await writeObjectToTarget({ ...migration, overwrites: migration.overwrites || !isEnabled }, { path, wanted });
          const reason = 'ACME accounts and external account bindings are not imported: clients must register again';
          migration.report.addFinding(path, 'incomplete', reason);
        },
      };
    },
  };
}
