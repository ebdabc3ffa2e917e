import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { secretImportBatchBytesMax } from './limits.ts';
import { type ListedKvSecret, walkVersionedSecrets } from './listed-secrets.ts';
import {
  forEachConcurrently,
  type MigrationContext,
  listNames,
  deleteFromTarget,
  reportUnenforcedRestriction,
} from './migration.ts';
import { importObject } from './objects.ts';
import { ResponseError, type MigrationClient, getStringField } from './migration-client.ts';

/** Imports all secrets of a KV version 1 or 2 mount. `mount` must end with a slash. */
export async function importKvSecrets(migration: MigrationContext, mount: string, isVersioned: boolean): Promise<void> {
  if (isVersioned) await importKvSettings(migration, mount);
  const secrets = isVersioned ? walkVersionedSecrets(migration, mount) : walkSecrets(migration.from, mount, '');
  await forEachConcurrently<ListedKvSecret>(migration, secrets, {
    pathOf: ({ path }) => `${mount}${path}`,
    move: async (secret) =>
      isVersioned
        ? await importKvV2Secret(migration, mount, secret)
        : await importKvV1Secret(migration, mount, secret.path),
  });
}

/**
 * Imports a KV mount's configuration. Call before importing secrets, so that `max_versions` applies to them. If the
 * target still has the default configuration, it is replaced even without `--overwrite`.
 */
export async function importKvSettings(migration: MigrationContext, mount: string): Promise<void> {
  const path = `${mount}config`;
  const isDefault = isJsonEqual(getSettings((await migration.to.request('GET', path)) ?? {}), getSettings({}));
  await importObject({ ...migration, overwrites: migration.overwrites || isDefault }, path, {
    path: 'config',
    is: 'one',
  });
}

/** Yields secrets depth-first, holding only the listings of the current folder and its ancestors in memory. */
export async function* walkSecrets(
  server: MigrationClient,
  root: string,
  folder: string,
): AsyncGenerator<ListedKvSecret> {
  for (const name of await listNames(server, `${root}${folder}`.replace(/\/$/, ''))) {
    if (name.endsWith('/')) yield* walkSecrets(server, root, `${folder}${name}`);
    else yield { path: `${folder}${name}` };
  }
}

export async function importKvV1Secret(migration: MigrationContext, mount: string, path: string): Promise<void> {
  const { from, to, report } = migration;
  const at = `${mount}${path}`;
  const source = await from.request('GET', at);
  migration.onRead?.(at, source);
  if (source === undefined) return await deleteFromTarget(migration, at);
  const target = await to.request('GET', at);
  if (isJsonEqual(target, source)) return report.count(mount, 'same');
  if (target !== undefined && !migration.overwrites)
    return report.addFinding(at, 'differs', 'its content differs here; --overwrite replaces it');
  if (!migration.isDryRun) {
    await to.request('POST', at, source);
    if (!isJsonEqual(await to.request('GET', at), source))
      return report.addFinding(at, 'failed', 'the value read back differs from the one written');
  }
  report.count(mount, 'moved');
}

interface Version {
  readonly number: number;
  readonly created: string;
  readonly deletion: string;
  readonly isDestroyed: boolean;
}

/**
 * Imports a secret's settings and versions, preserving numbers and timestamps. Existing versions are compared with the
 * source.
 */
export async function importKvV2Secret(
  migration: MigrationContext,
  mount: string,
  listed: ListedKvSecret,
): Promise<void> {
  const { from, to, report } = migration;
  const { path } = listed;
  const at = `${mount}metadata/${path}`;
  const source = listed.source ?? (await from.request('GET', at));
  const name = `${mount}${path}`;
  const versions = parseVersions(source ?? {});
  migration.onRead?.(name, source && [versions, getSettings(source)]);
  if (source === undefined) return await deleteFromTarget(migration, at);
  if (source['metadata_cas_required'] === true)
    reportUnenforcedRestriction(migration, name, 'Lockstep does not support metadata_cas_required', [
      'metadata_cas_required',
    ]);
  const target = listed.target === 'absent' ? undefined : (listed.target ?? (await to.request('GET', at)));
  const newest = Number(target?.['current_version'] ?? 0);
  const missing = versions.filter(({ number }) => number > newest);
  const differing = await findVersionConflict(migration, { mount, path }, versions, target);
  if (differing !== undefined) {
    if (migration.replaces !== true) return report.addFinding(name, 'differs', differing);
    await to.request('DELETE', at);
    return await importKvV2Secret(migration, mount, { path, source, target: 'absent' });
  }
  for (const [change, numbers] of findDeletionChanges(versions, target, migration.getTimeMs())) {
    if (!migration.overwrites)
      return report.addFinding(
        name,
        'differs',
        `--overwrite would ${change} version ${numbers.join(', ')}, as in the source Vault`,
      );
    if (!migration.isDryRun) await to.request('POST', `${mount}${change}/${path}`, { versions: numbers });
  }
  reportDeletedVersions(migration, name, versions, target);
  const isNew = target === undefined;
  const settings = getSettings(source);
  const hasOtherSettings = !isJsonEqual(getSettings(target ?? {}), settings);
  if (!isNew && missing.length === 0 && !hasOtherSettings) return report.count(mount, 'same');
  if (!migration.isDryRun) {
    if (hasOtherSettings) await to.request('POST', at, settings);
    await importVersions(migration, { mount, path }, source, missing);
  }
  report.count(mount, 'moved');
}

/** Reports the versions that the source can undelete and the target cannot, also if an earlier import copied them. */
function reportDeletedVersions(
  { report, getTimeMs }: MigrationContext,
  name: string,
  source: readonly Version[],
  target: JsonObject | undefined,
): void {
  const kept = new Set(parseVersions(target ?? {}).flatMap(({ number, isDestroyed }) => (isDestroyed ? [] : [number])));
  const lost = source.filter(
    (version) => isDeleted(version, getTimeMs()) && !version.isDestroyed && !kept.has(version.number),
  );
  if (lost.length > 0) report.addFinding(name, 'incomplete', describeDeletedVersions(lost.map(({ number }) => number)));
}

function describeDeletedVersions(numbers: readonly number[]): string {
  return `version ${numbers.join(', ')} is deleted and can't be read, so it is destroyed here; to keep it, undelete it in the source Vault before the switch`;
}

interface SecretLocation {
  readonly mount: string;
  readonly path: string;
}

/** Writes the missing versions in size-limited batches and verifies them by reading them back. */
async function importVersions(
  migration: MigrationContext,
  { mount, path }: SecretLocation,
  metadata: JsonObject,
  missing: readonly Version[],
): Promise<void> {
  const { to, report } = migration;
  const times = {
    created_time: metadata['created_time'],
    updated_time: metadata['updated_time'],
    oldest_version: metadata['oldest_version'] ?? 0,
  };
  let batch: { [number: string]: Json } = {};
  let bytes = 0;
  const send = async (): Promise<void> => {
    await to.request('POST', `${mount}import/${path}`, { ...times, versions: batch });
    for (const [number, sent] of Object.entries(batch)) {
      const { data } = sent as JsonObject;
      if (data !== undefined && !isJsonEqual(await readVersion(to, { mount, path }, Number(number)), data))
        throw new ResponseError(0, `version ${number} differs when read back`);
    }
    batch = {};
    bytes = 0;
  };
  for (const version of missing) {
    const { number, created, deletion, isDestroyed } = version;
    const data = isDestroyed ? undefined : await readVersion(migration.from, { mount, path }, number);
    // The version may have been deleted after its metadata was read.
    if (
      !isDestroyed &&
      !isDeleted(version, migration.getTimeMs()) &&
      data === undefined &&
      (await hasVersion(migration.from, { mount, path }, number))
    )
      report.addFinding(`${mount}${path}`, 'incomplete', describeDeletedVersions([number]));
    const size = data === undefined ? 0 : JSON.stringify(data).length;
    if (bytes > 0 && bytes + size > secretImportBatchBytesMax) await send();
    batch[number] = {
      created_time: created,
      created_by: getObjectField(getObjectField(metadata, 'versions') ?? {}, String(number))?.['created_by'],
      deletion_time: deletion,
      destroyed: data === undefined,
      ...(data === undefined ? {} : { data }),
    };
    bytes += size;
  }
  if (Object.keys(batch).length > 0 || missing.length === 0) await send();
}

/** Returns a description of the first conflict between the two version histories, if any. */
async function findVersionConflict(
  migration: MigrationContext,
  location: SecretLocation,
  source: readonly Version[],
  target: JsonObject | undefined,
): Promise<string | undefined> {
  const targetVersions = new Map(parseVersions(target ?? {}).map((version) => [version.number, version]));
  const newestThere = source.at(-1)?.number ?? 0;
  if (Number(target?.['current_version'] ?? 0) > newestThere)
    return `it has newer versions here than version ${newestThere} in the source Vault`;
  // Report a conflict if the source and the target have no version of the secret in common.
  if (
    migration.replaces === true &&
    targetVersions.size > 0 &&
    !source.some(({ number }) => targetVersions.has(number))
  )
    return 'it has no version in common with the source Vault';
  const nowMs = migration.getTimeMs();
  for (const version of source) {
    const known = targetVersions.get(version.number);
    if (known === undefined) continue;
    if (Date.parse(known.created) !== Date.parse(version.created))
      return `version ${version.number} was written here too, at another time`;
    if (known.isDestroyed && !version.isDestroyed && !isDeleted(version, nowMs))
      return `version ${version.number} is destroyed here, but readable in the source Vault`;
    if (migration.trustsTimestamps || isDeleted(known, nowMs) || known.isDestroyed || version.isDestroyed) continue;
    const sourceData = await readVersion(migration.from, location, version.number);
    if (sourceData !== undefined && !isJsonEqual(await readVersion(migration.to, location, version.number), sourceData))
      return `version ${version.number} has different content here`;
  }
  return undefined;
}

/** Returns the versions that were deleted, undeleted or destroyed on the source since they were imported. */
function findDeletionChanges(
  source: readonly Version[],
  target: JsonObject | undefined,
  nowMs: number,
): readonly [string, number[]][] {
  const targetVersions = new Map(parseVersions(target ?? {}).map((version) => [version.number, version]));
  const changes: { readonly [change: string]: number[] } = { destroy: [], delete: [], undelete: [] };
  for (const { number, isDestroyed, deletion } of source) {
    const known = targetVersions.get(number);
    if (known === undefined || known.isDestroyed) continue;
    if (isDestroyed) changes['destroy']?.push(number);
    else if (deletion === '' && known.deletion !== '') changes['undelete']?.push(number);
    // The source has a deletion time for this version. Delete the version on the target too, unless it is already
    // deleted there or scheduled for deletion by that time.
    else if (deletion !== '' && !isDeleted(known, nowMs) && !(Date.parse(known.deletion) <= Date.parse(deletion)))
      changes['delete']?.push(number);
  }
  return Object.entries(changes).filter(([, versions]) => versions.length > 0);
}

/** Returns whether the deletion time has passed. With `delete_version_after`, it can be in the future. */
function isDeleted({ deletion }: Version, nowMs: number): boolean {
  return Date.parse(deletion) <= nowMs;
}

/** Returns whether the secret's metadata on `server` still lists `version`. */
async function hasVersion(server: MigrationClient, { mount, path }: SecretLocation, version: number): Promise<boolean> {
  return parseVersions((await server.request('GET', `${mount}metadata/${path}`)) ?? {}).some(
    ({ number }) => number === version,
  );
}

async function readVersion(
  server: MigrationClient,
  { mount, path }: SecretLocation,
  version: number,
): Promise<JsonObject | undefined> {
  const response = await server.request('GET', `${mount}data/${path}`, undefined, { version });
  return (response?.['data'] as JsonObject | null | undefined) ?? undefined;
}

function parseVersions(metadata: JsonObject): readonly Version[] {
  return Object.entries((metadata['versions'] ?? {}) as JsonObject)
    .map(([number, input]) => {
      const version = input as JsonObject;
      const times = {
        created: getStringField(version, 'created_time'),
        deletion: getStringField(version, 'deletion_time'),
      };
      return { number: Number(number), ...times, isDestroyed: version['destroyed'] === true };
    })
    .sort((a, b) => a.number - b.number);
}

function getSettings({
  custom_metadata = null,
  max_versions = 0,
  cas_required = false,
  delete_version_after = '0s',
}: JsonObject): JsonObject {
  return { custom_metadata: custom_metadata ?? {}, max_versions, cas_required, delete_version_after };
}

/** Compares JSON values, ignoring key order and number representation. Returns false if either is undefined. */
export function isJsonEqual(a: Json | undefined, b: Json | undefined): boolean {
  return a !== undefined && b !== undefined && isDeepStrictEqual(normalizeJson(a), normalizeJson(b));
}

/**
 * Prepares a JSON value for comparison by converting each number to a canonical string. Real strings get a prefix, to
 * keep `"0"` distinct from `0`.
 */
function normalizeJson(value: Json): unknown {
  return JSON.parse(JSON.stringify(value), (_key, item: unknown, context?: { readonly source?: string }) => {
    if (typeof item === 'number') return normalizeNumber(context?.source ?? String(item));
    return typeof item === 'string' ? `"${item}` : item;
  });
}

/** Returns a JSON number's significant digits and exponent, without rounding: `1.50` and `15e-1` give `.15e1`. */
function normalizeNumber(source: string): string {
  const [, sign = '', whole = '', fraction = '', exponent = '0'] =
    /^(-?)(\d+)(?:\.(\d+))?(?:e(.+))?$/i.exec(source) ?? [];
  const digits = /[1-9](?:\d*[1-9])?/.exec(whole + fraction);
  return digits === null ? '0' : `${sign}.${digits[0]}e${Number(exponent) + whole.length - digits.index}`;
}
