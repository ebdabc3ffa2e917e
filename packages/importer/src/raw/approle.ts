import { createHmac } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { rawImportBatchSize } from '../limits.ts';
import { listNames, reportUnenforcedRestriction } from '../migration.ts';
import {
  mapConcurrently,
  type RawCollection,
  type RawEntry,
  type RawMount,
  sendImport,
  splitIntoBatches,
} from './collection.ts';
import type { StoredObject } from './storage.ts';

/** A secret ID in the format of `import/secret-ids`. */
interface SecretId extends JsonObject {
  readonly accessor: string;
  readonly num_uses: number;
}

/** Returns a collection with one entry for each role, which holds all of the role's secret IDs. */
export function createSecretIdCollection(mount: RawMount): RawCollection {
  // A secret ID with one use or without a limit can only be deleted, so it is read once.
  const unchangingByKey = new Map<string, SecretId>();
  const sentUsesByAccessor = new Map<string, number>();
  return {
    path: 'secret-ids',
    list: () => listNames(mount.from, `${mount.path}role`),
    read: async (role) => {
      // List the target first. An accessor that it has and the source lacks afterwards is certainly gone.
      const targetAccessors = await listNames(mount.to, `${mount.path}role/${role}/secret-id`);
      if ((await mount.from.request('GET', `${mount.path}role/${role}`)) === undefined) return undefined;
      const stored = await mount.storage.require(`role/${role}`);
      const secretIds = await readSecretIds(mount, { role, stored, unchangingByKey });
      const accessors = new Set(secretIds.map(({ accessor }) => accessor));
      const removed = targetAccessors.filter((accessor) => !accessors.has(accessor));
      return createEntry(mount, { role, hmacKey: stored.text('hmac_key'), secretIds, removed }, sentUsesByAccessor);
    },
  };
}

async function readSecretIds(
  { storage, from, path, parallel }: RawMount,
  options: { readonly role: string; readonly stored: StoredObject; readonly unchangingByKey: Map<string, SecretId> },
): Promise<readonly SecretId[]> {
  const { role, stored, unchangingByKey } = options;
  if (stored.json['lower_case_role_name'] !== true) stored.reject('has a case-sensitive name, as before Vault 0.9.1');
  const prefix = stored.text('secret_id_prefix', /^(?:secret_id(?:_local)?\/)?$/) || 'secret_id/';
  const folder = `${prefix}${createHmac('sha256', stored.text('hmac_key')).update(role).digest('hex')}/`;
  const countListed = async (): Promise<number> => (await listNames(from, `${path}role/${role}/secret-id`)).length;
  let hmacs = await storage.list(folder);
  if (hmacs.length === 0 && (await countListed()) > 0) {
    hmacs = await storage.list(folder);
    if (hmacs.length === 0 && (await countListed()) > 0) stored.reject('has secret IDs in an unknown location');
  }
  // A custom secret ID can be registered again with another accessor, which the accessor list reveals.
  const accessors = new Set(unchangingByKey.size === 0 ? [] : await listNames(from, `${path}role/${role}/secret-id`));
  const secretIds = await mapConcurrently(hmacs, parallel, async (hmac) => {
    const known = unchangingByKey.get(`${folder}${hmac}`);
    if (known !== undefined && accessors.has(known.accessor)) return [known];
    const entry = await storage.read(`${folder}${hmac}`);
    if (entry === undefined) return [];
    const secretId = parseSecretId(hmac, entry);
    if (secretId.num_uses <= 1) unchangingByKey.set(`${folder}${hmac}`, secretId);
    return [secretId];
  });
  return secretIds.flat();
}

function parseSecretId(hmac: string, stored: StoredObject): SecretId {
  if (!/^[0-9a-f]{64}$/.test(hmac)) stored.reject('is not named by an HMAC-SHA256');
  // Early versions of Vault stored the use limit in another field, and still honor it.
  const legacyUses = stored.json['SecretIDNumUses'] === undefined ? 0 : stored.number('SecretIDNumUses');
  const limits = [stored.number('secret_id_num_uses'), legacyUses].filter((uses) => uses > 0);
  return {
    hmac,
    accessor: stored.text('secret_id_accessor'),
    num_uses: limits.length === 0 ? 0 : Math.min(...limits),
    ttl: Math.floor(stored.number('secret_id_ttl') / 1e9),
    created_ms: stored.timeMs('creation_time'),
    expires_ms: stored.timeMs('expiration_time'),
    metadata: stored.json['metadata'] === null ? {} : stored.object('metadata').json,
    cidr_list: stored.list('cidr_list'),
    token_bound_cidrs: stored.list('token_cidr_list'),
  };
}

interface RoleSecretIds {
  readonly role: string;
  readonly hmacKey: string;
  readonly secretIds: readonly SecretId[];
  /** Accessors that only the target has. */
  readonly removed: readonly string[];
}

/** Returns an entry that sends only the secret IDs whose remaining uses differ from those in `sentUsesByAccessor`. */
function createEntry(
  mount: RawMount,
  { role, hmacKey, secretIds, removed }: RoleSecretIds,
  sentUsesByAccessor: Map<string, number>,
): RawEntry {
  return {
    state: secretIds,
    // A login does not name its role.
    isVolatile: secretIds.some(({ num_uses }) => num_uses > 0),
    write: async (migration, path) => {
      const send = (body: JsonObject) =>
        sendImport(migration, `${mount.path}import/secret-ids/${role}`, { hmac_secret: hmacKey, ...body });
      for (const batch of splitIntoBatches(removed, rawImportBatchSize)) await send({ removed_accessors: batch });
      const changed = secretIds.filter(({ accessor, num_uses }) => sentUsesByAccessor.get(accessor) !== num_uses);
      for (const credentials of splitIntoBatches(changed, rawImportBatchSize)) {
        const { isChanged, conflict } = await send({ credentials });
        migration.report.count(`${mount.path}secret-ids`, isChanged ? 'moved' : 'same', credentials.length);
        for (const { accessor, num_uses } of credentials) sentUsesByAccessor.set(accessor, num_uses);
        // After a switch, it is normal that clients have used up secret IDs that the source still has.
        if (conflict !== '' && migration.isSwitching) reportUnenforcedRestriction(migration, path, conflict);
      }
    },
  };
}
