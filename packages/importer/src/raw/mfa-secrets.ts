// Imports the users' TOTP secrets for login MFA. The source stores each key by itself, and keeps it after the secret is
// destroyed. Only the entity, a protobuf message in the identity store, says whether the user is enrolled.
import { hash } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { bytes, embed, message, repeatedEmbed, text, uint, WireError } from '@lockstep/contract/wire';
import { getObjectField } from '@lockstep/contract/json';
import { forEachConcurrently, listNames, type MigrationContext } from '../migration.ts';
import { getStringField, type MigrationClient } from '../migration-client.ts';
import { readObjectState, recordImport, reportLocalDeletion } from '../records.ts';
import { mapConcurrently, reportImport, sendImport } from './collection.ts';
import { openNamespaceStorage, type RawStorage, StorageFormatError } from './storage.ts';
import { totpAlgorithms } from './totp.ts';

const totpCodec = message({ period: uint(2), algorithm: uint(3), digits: uint(4), skew: uint(5) });
const enrollmentCodec = message({ methodId: text(1), secret: embed(2, message({ totp: embed(2, totpCodec) })) });
const entityCodec = message({ id: text(2), name: text(3), enrollments: repeatedEmbed(10, enrollmentCodec) });
const bucketCodec = message({
  items: repeatedEmbed(2, message({ any: embed(2, message({ typeUrl: text(1), value: bytes(2) })) })),
});
type Entity = ReturnType<typeof entityCodec.decode>;

interface StoredSecret {
  readonly entityName: string;
  /** False if the secret was destroyed in the source. */
  readonly isEnrolled: boolean;
  readonly fields: JsonObject;
}

const routes = 'identity/mfa/method/totp';

/** Imports the secrets of one method. Run it after the entities and the method. */
export async function importMfaSecrets(
  migration: MigrationContext,
  raw: MigrationClient,
  methodId: string,
): Promise<void> {
  const secrets = await readSecrets(migration, await openNamespaceStorage(raw, migration), methodId);
  const group = `${routes}/${methodId}`;
  await forEachConcurrently(migration, secrets, {
    pathOf: ({ entityName }) => `${group}/${entityName}`,
    move: (secret) => writeSecret(migration, methodId, secret),
  });
}

async function readSecrets(
  migration: MigrationContext,
  storage: RawStorage,
  methodId: string,
): Promise<readonly StoredSecret[]> {
  const folder = `sys/mfa/totpkeys/${methodId}/`;
  const entities = await readEntities(migration, storage);
  const withKey = new Set(await storage.list(folder));
  const secrets = await mapConcurrently(entities, migration.parallel, async ({ id, name, enrollments }) => {
    const enrollment = enrollments.find((item) => item.methodId === methodId);
    if (enrollment === undefined && !withKey.has(id)) return [];
    const stored = await storage.require(`${folder}${id}`);
    const key = stored.text('key', /^[A-Za-z2-7]+=*$/);
    if (enrollment === undefined) return [{ entityName: name, isEnrolled: false, fields: { key } }];
    const totp = enrollment.secret?.totp ?? stored.reject('belongs to an entity without TOTP settings');
    const algorithm = totpAlgorithms[totp.algorithm] ?? stored.reject('has an unsupported algorithm');
    return [{ entityName: name, isEnrolled: true, fields: { ...totp, algorithm, key } }];
  });
  return secrets.flat();
}

async function readEntities({ from, parallel }: MigrationContext, storage: RawStorage): Promise<readonly Entity[]> {
  const mount = getObjectField((await from.request('GET', 'sys/mounts')) ?? {}, 'identity/');
  const folder = `logical/${getStringField(mount, 'uuid')}/packer/buckets/`;
  const hasEntities = (await listNames(from, 'identity/entity/id')).length > 0;
  const buckets = await mapConcurrently(await storage.list(folder), parallel, async (name) =>
    decodeBucket(`${folder}${name}`, (await storage.readBytes(`${folder}${name}`)) ?? Buffer.alloc(0)),
  );
  const entities = buckets.flat();
  if (hasEntities && entities.length === 0) throw new StorageFormatError(folder, 'has no entities');
  return entities;
}

function decodeBucket(key: string, stored: Uint8Array): readonly Entity[] {
  try {
    return bucketCodec.decode(stored).items.map(({ any }) => {
      if (any?.typeUrl.endsWith('/identity.Entity') !== true) throw new WireError('not an entity');
      return entityCodec.decode(any.value);
    });
  } catch (error) {
    throw error instanceof WireError ? new StorageFormatError(key, 'is not a bucket of entities') : error;
  }
}

async function writeSecret(migration: MigrationContext, methodId: string, secret: StoredSecret): Promise<void> {
  const { to, report, isDryRun, overwrites, comparesOnly } = migration;
  const group = `${routes}/${methodId}`;
  const path = `${group}/${secret.entityName}`;
  const entityId = getStringField(await to.request('GET', `identity/entity/name/${secret.entityName}`), 'id');
  if (entityId === '' && (await readObjectState(migration, `identity/entity/name/${secret.entityName}`)) === 'imported')
    return;
  const ids = { method_id: methodId, entity_id: entityId };
  const send = async (context: MigrationContext, replace: boolean) =>
    context.isDryRun && (entityId === '' || (await to.request('GET', group)) === undefined)
      ? { isChanged: true, conflict: '' }
      : await sendImport(context, `${routes}/admin-import`, { ...ids, ...secret.fields, replace });
  if (secret.isEnrolled) {
    // A secret that the user enrolls again in the source has another record.
    const recordPath = `${path}/${hash('sha256', getStringField(secret.fields, 'key')).slice(0, 8)}`;
    const state = await readObjectState(migration, recordPath);
    const wasDestroyed = state === 'imported' && (await send({ ...migration, isDryRun: true }, false)).isChanged;
    if (wasDestroyed && reportLocalDeletion(migration, recordPath, state)) return;
    const result = await send(migration, overwrites);
    if (result.conflict === '') await recordImport(migration, { path: recordPath, state });
    if (comparesOnly === true && result.isChanged)
      return report.addFinding(path, 'differs', 'it has not been imported');
    return reportImport(migration, path, result, group);
  }
  const { isChanged, conflict } = await send({ ...migration, isDryRun: true }, false);
  if (isChanged || conflict !== '') return;
  // The target still has the secret that was destroyed in the source, for example because a phone was lost.
  if (comparesOnly === true)
    return report.addFinding(path, 'differs', 'it was destroyed in the source Vault: import again');
  if (!isDryRun) await to.request('POST', `${routes}/admin-destroy`, ids);
  report.count(group, 'moved');
}
