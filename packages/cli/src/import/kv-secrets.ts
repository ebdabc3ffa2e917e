import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { batchBytesMax } from './limits.ts';
import { type ListedSecret, versionedSecrets } from './listed-secrets.ts';
import { each, type Move, namesAt, removeHere, reportLoss } from './move.ts';
import { moveObject } from './objects.ts';
import { Refusal, type Side, textIn } from './side.ts';

/** Imports all secrets of a KV version 1 or 2 mount. `mount` must end with a slash. */
export async function moveSecrets(move: Move, mount: string, isVersioned: boolean): Promise<void> {
  if (isVersioned) await moveMountSettings(move, mount);
  const secrets = isVersioned ? versionedSecrets(move, mount) : plainSecrets(move.from, mount, '');
  await each<ListedSecret>(move, secrets, {
    pathOf: ({ path }) => `${mount}${path}`,
    move: async (secret) =>
      isVersioned ? await moveVersions(move, mount, secret) : await moveOnlyVersion(move, mount, secret.path),
  });
}

/**
 * Imports a KV mount's configuration, so that `max_versions` applies before the first write. Default settings are
 * replaced even without `--overwrite`.
 */
export async function moveMountSettings(move: Move, mount: string): Promise<void> {
  const path = `${mount}config`;
  const isDefault = isSame(settingsOf((await move.to.ask('GET', path)) ?? {}), settingsOf({}));
  await moveObject({ ...move, overwrites: move.overwrites || isDefault }, path, { path: 'config', is: 'one' });
}

/** Yields secrets depth-first, holding only the listings of the current folder and its ancestors in memory. */
export async function* plainSecrets(side: Side, root: string, folder: string): AsyncGenerator<ListedSecret> {
  for (const name of await namesAt(side, `${root}${folder}`.replace(/\/$/, ''))) {
    if (name.endsWith('/')) yield* plainSecrets(side, root, `${folder}${name}`);
    else yield { path: `${folder}${name}` };
  }
}

export async function moveOnlyVersion(move: Move, mount: string, path: string): Promise<void> {
  const { from, to, report } = move;
  const at = `${mount}${path}`;
  const theirs = await from.ask('GET', at);
  move.onRead?.(at, theirs);
  if (theirs === undefined) return await removeHere(move, at);
  const ours = await to.ask('GET', at);
  if (isSame(ours, theirs)) return report.count(mount, 'same');
  if (ours !== undefined && !move.overwrites)
    return report.find(at, 'differs', 'its content differs here; --overwrite replaces it');
  if (!move.isDryRun) {
    await to.ask('POST', at, theirs);
    if (!isSame(await to.ask('GET', at), theirs)) return report.find(at, 'failed', 'the value read back differs from the one written');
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
export async function moveVersions(move: Move, mount: string, listed: ListedSecret): Promise<void> {
  const { from, to, report } = move;
  const { path } = listed;
  const at = `${mount}metadata/${path}`;
  const theirs = listed.theirs ?? (await from.ask('GET', at));
  const name = `${mount}${path}`;
  const versions = versionsOf(theirs ?? {});
  move.onRead?.(name, theirs && [versions, settingsOf(theirs)]);
  if (theirs === undefined) return await removeHere(move, at);
  if (theirs['metadata_cas_required'] === true)
    reportLoss(move, name, 'Lockstep does not support metadata_cas_required', ['metadata_cas_required']);
  const ours = listed.ours === 'absent' ? undefined : (listed.ours ?? (await to.ask('GET', at)));
  const newest = Number(ours?.['current_version'] ?? 0);
  const missing = versions.filter(({ number }) => number > newest);
  const differing = await differingVersion(move, { mount, path }, versions, ours);
  if (differing !== undefined) {
    if (move.replaces !== true) return report.find(name, 'differs', differing);
    await to.ask('DELETE', at);
    return await moveVersions(move, mount, { path, theirs, ours: 'absent' });
  }
  for (const [change, numbers] of deletionsToFollow(versions, ours)) {
    if (!move.overwrites)
      return report.find(
        name,
        'differs',
        `--overwrite would ${change} version ${numbers.join(', ')}, as in the old Vault`,
      );
    if (!move.isDryRun) await to.ask('POST', `${mount}${change}/${path}`, { versions: numbers });
  }
  const isNew = ours === undefined;
  const settings = settingsOf(theirs);
  const hasOtherSettings = !isSame(settingsOf(ours ?? {}), settings);
  if (!isNew && missing.length === 0 && !hasOtherSettings) return report.count(mount, 'same');
  if (!move.isDryRun) {
    if (hasOtherSettings) await to.ask('POST', at, settings);
    await importVersions(move, { mount, path }, theirs, missing);
  }
  report.count(mount, 'moved');
}

interface SecretPlace {
  readonly mount: string;
  readonly path: string;
}

/** Writes the missing versions in size-limited batches and verifies them by reading them back. */
async function importVersions(
  move: Move,
  { mount, path }: SecretPlace,
  metadata: JsonObject,
  missing: readonly Version[],
): Promise<void> {
  const { to, report } = move;
  const times = {
    created_time: metadata['created_time'],
    updated_time: metadata['updated_time'],
    oldest_version: metadata['oldest_version'] ?? 0,
  };
  let batch: { [number: string]: Json } = {};
  let bytes = 0;
  const send = async (): Promise<void> => {
    await to.ask('POST', `${mount}import/${path}`, { ...times, versions: batch });
    for (const [number, sent] of Object.entries(batch)) {
      const { data } = sent as JsonObject;
      if (data !== undefined && !isSame(await contentOf(to, { mount, path }, Number(number)), data))
        throw new Refusal(0, `version ${number} differs when read back`);
    }
    [batch, bytes] = [{}, 0];
  };
  for (const version of missing) {
    const { number, created, deletion, isDestroyed } = version;
    const data = isDestroyed ? undefined : await contentOf(move.from, { mount, path }, number);
    if (!isDestroyed && data === undefined && (await hasVersion(move.from, { mount, path }, number)))
      report.find(
        `${mount}${path}`,
        'incomplete',
        `version ${number} is deleted, and can't be read: it is here as destroyed; undelete it there first to keep it`,
      );
    const size = data === undefined ? 0 : JSON.stringify(data).length;
    if (bytes > 0 && bytes + size > batchBytesMax) await send();
    batch[number] = {
      created_time: created,
      deletion_time: deletion,
      destroyed: data === undefined,
      ...(data === undefined ? {} : { data }),
    };
    bytes += size;
  }
  if (Object.keys(batch).length > 0 || missing.length === 0) await send();
}

/** Returns a description of the first conflict between the two version histories, if any. */
async function differingVersion(
  move: Move,
  place: SecretPlace,
  theirs: readonly Version[],
  ours: JsonObject | undefined,
): Promise<string | undefined> {
  const here = new Map(versionsOf(ours ?? {}).map((version) => [version.number, version]));
  const newestThere = theirs.at(-1)?.number ?? 0;
  if (Number(ours?.['current_version'] ?? 0) > newestThere)
    return `it has newer versions here than version ${newestThere} in the old Vault`;
  // The target has only outdated versions that the source has already dropped.
  if (move.replaces === true && here.size > 0 && !theirs.some(({ number }) => here.has(number)))
    return 'it has no version in common with the old Vault';
  for (const version of theirs) {
    const known = here.get(version.number);
    if (known === undefined) continue;
    if (Date.parse(known.created) !== Date.parse(version.created))
      return `version ${version.number} was written here too, at another time`;
    if (known.isDestroyed && !version.isDestroyed && !isDeleted(version))
      return `version ${version.number} is destroyed here, but readable in the old Vault`;
    if (move.goesByTimes || isDeleted(known) || known.isDestroyed || version.isDestroyed) continue;
    const held = await contentOf(move.from, place, version.number);
    if (held !== undefined && !isSame(await contentOf(move.to, place, version.number), held))
      return `version ${version.number} has different content here`;
  }
  return undefined;
}

/** Returns the versions that were deleted, undeleted or destroyed on the source since they were imported. */
function deletionsToFollow(theirs: readonly Version[], ours: JsonObject | undefined): readonly [string, number[]][] {
  const here = new Map(versionsOf(ours ?? {}).map((version) => [version.number, version]));
  const changes: { readonly [change: string]: number[] } = { destroy: [], delete: [], undelete: [] };
  for (const { number, isDestroyed, deletion } of theirs) {
    const known = here.get(number);
    if (known === undefined || known.isDestroyed) continue;
    if (isDestroyed) changes['destroy']?.push(number);
    else if (deletion === '' && known.deletion !== '') changes['undelete']?.push(number);
    // A version scheduled for deletion may have been deleted early.
    else if (deletion !== '' && !isDeleted(known) && !(Date.parse(known.deletion) <= Date.parse(deletion)))
      changes['delete']?.push(number);
  }
  return Object.entries(changes).filter(([, versions]) => versions.length > 0);
}

/** Returns whether the deletion time has passed. With `delete_version_after`, it can be in the future. */
function isDeleted({ deletion }: Version): boolean {
  return Date.parse(deletion) <= Date.now();
}

/**
 * Returns whether a version still exists. It may have been removed or displaced by newer versions since it was listed.
 */
async function hasVersion(side: Side, { mount, path }: SecretPlace, version: number): Promise<boolean> {
  return versionsOf((await side.ask('GET', `${mount}metadata/${path}`)) ?? {}).some(({ number }) => number === version);
}

async function contentOf(side: Side, { mount, path }: SecretPlace, version: number): Promise<JsonObject | undefined> {
  const answer = await side.ask('GET', `${mount}data/${path}`, undefined, { version });
  return (answer?.['data'] as JsonObject | null | undefined) ?? undefined;
}

function versionsOf(metadata: JsonObject): readonly Version[] {
  return Object.entries((metadata['versions'] ?? {}) as JsonObject)
    .map(([number, given]) => {
      const version = given as JsonObject;
      const times = { created: textIn(version, 'created_time'), deletion: textIn(version, 'deletion_time') };
      return { number: Number(number), ...times, isDestroyed: version['destroyed'] === true };
    })
    .sort((a, b) => a.number - b.number);
}

function settingsOf({
  custom_metadata = null,
  max_versions = 0,
  cas_required = false,
  delete_version_after = '0s',
}: JsonObject): JsonObject {
  return { custom_metadata: custom_metadata ?? {}, max_versions, cas_required, delete_version_after };
}

/** Compares JSON values, ignoring key order and number representation. Returns false if either is undefined. */
export function isSame(a: Json | undefined, b: Json | undefined): boolean {
  return a !== undefined && b !== undefined && isDeepStrictEqual(plain(a), plain(b));
}

function plain(value: Json): unknown {
  return JSON.parse(JSON.stringify(value));
}
