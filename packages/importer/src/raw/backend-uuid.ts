import { getObjectArrayField } from '@lockstep/contract/json';
import type { MigrationContext, Mount } from '../migration.ts';
import { getStringField } from '../migration-client.ts';
import { openNamespaceStorage, StorageFormatError } from './storage.ts';

/**
 * Returns the ID by which a plugin knows its mount. The API omits it, and some plugins put it in their storage keys.
 */
export async function readBackendUuid(migration: MigrationContext, { path, info }: Mount): Promise<string> {
  const uuid = getStringField(info, 'uuid');
  const table = `core/${info['local'] === true ? 'local-' : ''}${path.startsWith('auth/') ? 'auth' : 'mounts'}`;
  const storage = await openNamespaceStorage(migration.raw ?? migration.from, migration);
  // OpenBao stores an entry for each mount if its storage has transactions. Vault stores one table.
  const entry =
    (await storage.read(`${table}/${uuid}`))?.json ??
    getObjectArrayField((await storage.read(table))?.json, 'entries').find((one) => one['uuid'] === uuid);
  if (entry === undefined) throw new StorageFormatError(table, `has no entry for ${path}`);
  return getStringField(entry, 'backend_aware_uuid');
}
