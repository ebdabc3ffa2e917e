import { importableObjectsByAuthType, normalizeAuthType } from '../kinds.ts';
import { createSecretIdCollection } from './approle.ts';
import { createAwsImporter } from './aws.ts';
import { createCrlCollection, createUserCollection, secretReadersByAuthType } from './auth-methods.ts';
import {
  createObjectCollection,
  createSettingsCollection,
  type RawCollection,
  type RawImporter,
  type RawMount,
} from './collection.ts';
import { createDatabaseImporter } from './database.ts';
import { createPkiImporter } from './pki.ts';
import { createSshCollections } from './ssh.ts';
import { readPluginStorage, StagedEntryCopier } from './staged-entries.ts';
import { createTotpCollection } from './totp.ts';
import { createTransitImporter } from './transit.ts';
import { isBuiltIn } from '../mount-support.ts';
import type { Mount } from '../migration.ts';

type CreateImporter = (mount: RawMount) => RawImporter;

/** Returns the raw importer for a mount's type. KV has none, because its API returns all of its data. */
export function findRawImporter(source: Mount): CreateImporter | undefined {
  const { path, type } = source;
  if (!isBuiltIn(source)) return createPluginImporter;
  if (!path.startsWith('auth/')) return importersByEngineType.get(type);
  return (mount) => ({ collections: createAuthCollections(mount, normalizeAuthType(type)) });
}

function createPluginImporter(mount: RawMount): RawImporter {
  const staged = new StagedEntryCopier(mount, () => readPluginStorage(mount));
  return {
    collections: [staged.collection],
    staged,
    // Only an auth method can be switched while the source Vault runs.
    takeOver: async ({ to }) => {
      await to.request('POST', 'sys/import/take-over', { mounts: [mount.path] });
    },
  };
}

const importersByEngineType: ReadonlyMap<string, CreateImporter> = new Map<string, CreateImporter>([
  ['transit', createTransitImporter],
  ['totp', (mount) => ({ collections: [createTotpCollection(mount)] })],
  ['pki', createPkiImporter],
  ['aws', createAwsImporter],
  ['database', createDatabaseImporter],
  ['ssh', (mount) => ({ collections: createSshCollections(mount) })],
]);

function createAuthCollections(mount: RawMount, type: string): readonly RawCollection[] {
  if (type === 'userpass') return [createUserCollection(mount)];
  const objects = (importableObjectsByAuthType[type] ?? [])
    .filter(({ unsupportedReason }) => unsupportedReason === undefined)
    .map((kind) =>
      createObjectCollection(mount, { ...kind, sourceOnlyList: undefined }, secretReadersByAuthType[type]?.[kind.path]),
    );
  if (type === 'approle') return [...objects, createSecretIdCollection(mount)];
  if (type === 'cert')
    return [createSettingsCollection(mount, 'config', 'certs'), ...objects, createCrlCollection(mount)];
  return objects;
}
