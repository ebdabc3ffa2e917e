import { importableObjectsByAuthType, normalizeAuthType } from '../kinds.ts';
import { createSecretIdCollection } from './approle.ts';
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
import { createTotpCollection } from './totp.ts';
import { createTransitImporter } from './transit.ts';
import type { Mount } from '../migration.ts';

type CreateImporter = (mount: RawMount) => RawImporter;

/** Returns the raw importer for a mount's type. KV has none, because its API returns all of its data. */
export function findRawImporter({ path, type }: Mount): CreateImporter | undefined {
  if (!path.startsWith('auth/')) return importersByEngineType.get(type);
  const authType = normalizeAuthType(type);
  return authType in importableObjectsByAuthType
    ? (mount) => ({ collections: createAuthCollections(mount, authType) })
    : undefined;
}

const importersByEngineType: ReadonlyMap<string, CreateImporter> = new Map<string, CreateImporter>([
  ['transit', createTransitImporter],
  ['totp', (mount) => ({ collections: [createTotpCollection(mount)] })],
  ['pki', createPkiImporter],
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
