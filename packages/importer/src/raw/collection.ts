// The parts of a mount that `--raw` copies, and the steps that all engines share.
import type { JsonObject } from '@lockstep/client/client';
import type { ImportableObjectKind } from '../kinds.ts';
import { listNames, type MigrationContext } from '../migration.ts';
import { getStringField, type MigrationClient, ResponseError } from '../migration-client.ts';
import { importObject, writeObjectToTarget } from '../objects.ts';
import type { RawStorage, StoredObject } from './storage.ts';

/** One mount of the source Vault. */
export interface RawMount {
  /** The mount path, with a trailing slash. */
  readonly path: string;
  readonly storage: RawStorage;
  /** The folder of the mount's leases. */
  readonly leases: RawStorage;
  /** A folder that the source does not use. It has the progress of a take-over that disables the mount. */
  readonly takeOver: RawStorage;
  readonly from: MigrationClient;
  readonly to: MigrationClient;
  readonly parallel: number;
}

/** Imports one type of mount. An instance serves one command, and may remember the entries that it has copied. */
export interface RawImporter {
  /** The mount's contents, in the order in which they must be written. */
  readonly collections: readonly RawCollection[];
  /** Set if the mount awaits a take-over. `collections` includes its entries. */
  readonly staged?: {
    readonly read: () => Promise<StagedEntries>;
    readonly write: (migration: MigrationContext, entries: StagedEntries) => Promise<void>;
    readonly detachLeases: () => Promise<void>;
    readonly disableSource: () => Promise<void>;
    readonly deleteDetachedLeases: () => Promise<void>;
  };
  /** Reports conditions that make a switch unsafe. */
  readonly checkSwitch?: (migration: MigrationContext) => Promise<void>;
  /** Starts the automatic rotations that only one server may run. It is called after a switch, and can be repeated. */
  readonly takeOver?: (migration: MigrationContext) => Promise<void>;
}

/** Values by their key in `sys/import/staged`. */
export type StagedEntries = ReadonlyMap<string, Buffer>;

/** A set of named objects, or a single object, whose name is then empty. */
export interface RawCollection {
  /** Path relative to the mount, used in the report. */
  readonly path: string;
  readonly list: () => Promise<readonly string[]>;
  /** Reads and validates an object without changing anything. Returns undefined if it does not exist. */
  readonly read: (name: string) => Promise<RawEntry | undefined>;
  /** Deletes an object from the target, which lists its objects at `path`. Absent if objects are never deleted. */
  readonly remove?: (name: string) => Promise<unknown>;
}

export interface RawEntry {
  /** The source's data. An entry is written again only if this has changed. */
  readonly state: unknown;
  /** True if the entry can change without a request that names it. */
  readonly isVolatile?: boolean;
  readonly write: (migration: RawMigration, path: string) => Promise<void>;
}

export interface RawMigration extends MigrationContext {
  /** True during a switch. The source then serves the mount, so its keys and settings take precedence. */
  readonly isSwitching: boolean;
}

export const listSingleObject = async (): Promise<readonly string[]> => [''];

/** Reports whether a differing setting or secret on the target is replaced by the source's. */
export const prefersSource = ({ isSwitching, overwrites }: RawMigration): boolean => isSwitching || overwrites;

/**
 * Returns a collection of the objects that both servers list at `path`. `read` receives the source's API response, so
 * that an object whose storage entry is missing is an error, and is not taken for a deleted one.
 */
export function createListedCollection(
  mount: RawMount,
  path: string,
  read: (name: string, source: JsonObject) => Promise<RawEntry>,
): Required<RawCollection> {
  const at = `${mount.path}${path}`;
  return {
    path,
    list: () => listNames(mount.from, at),
    read: async (name) => {
      const source = await mount.from.request('GET', `${at}/${name}`);
      return source === undefined ? undefined : await read(name, source);
    },
    remove: (name) => mount.to.request('DELETE', `${at}/${name}`),
  };
}

/**
 * Returns a collection of roles or configurations that the API returns.
 *
 * @param readSecrets - Extracts the write-only fields from the storage entry, whose key must equal the API path.
 */
export function createObjectCollection(
  mount: RawMount,
  kind: ImportableObjectKind,
  readSecrets?: (stored: StoredObject) => JsonObject,
): RawCollection {
  const read = async (key: string, source: JsonObject): Promise<RawEntry> => {
    const secrets = readSecrets?.(await mount.storage.require(key));
    const { subresource } = kind;
    const below = subresource && (await mount.from.request('GET', `${mount.path}${key}/${subresource}`));
    return {
      state: [source, secrets, below],
      write: async (migration, path) => {
        const given = secrets === undefined ? migration.given : new Map([[path, secrets]]);
        // Secrets cannot be read back, so write them even if the other fields are equal.
        const rewrites = secrets !== undefined && prefersSource(migration);
        await importObject({ ...migration, given, rewrites }, path, kind);
      },
    };
  };
  if (kind.is === 'many')
    return createListedCollection(mount, kind.path, (name, source) => read(`${kind.path}/${name}`, source));
  return {
    path: kind.path,
    list: listSingleObject,
    read: async () => {
      const source = await mount.from.request('GET', `${mount.path}${kind.path}`);
      const isUnwritten = async (defaults: JsonObject): Promise<boolean> =>
        kind.isUnconfigured?.(defaults) === true && (await mount.storage.readBytes(kind.path)) === undefined;
      if (source === undefined) return { state: null, write: (migration, path) => removeObject(migration, path, kind) };
      return (await isUnwritten(source)) ? undefined : await read(kind.path, source);
    },
  };
}

/**
 * Handles a single object that the source lacks. A copy from an earlier import could allow more than the source does.
 */
async function removeObject(migration: RawMigration, path: string, kind: ImportableObjectKind): Promise<void> {
  const current = migration.isSwitching ? await migration.to.request('GET', path) : undefined;
  if (current === undefined || kind.isUnconfigured?.(current) === true) return;
  if (migration.overwrites) await migration.to.request('DELETE', path);
  else migration.report.addFinding(path, 'differs', 'only this cluster has it; --overwrite deletes it');
}

/**
 * Returns a collection for settings that exist with default values in a new mount. Fields that Lockstep lacks are left
 * out, so use it only for settings that do not restrict access.
 *
 * @param contentsPath - Path that lists the mount's contents. While it is empty, the defaults are replaced.
 */
export function createSettingsCollection(mount: RawMount, path: string, contentsPath: string): RawCollection {
  return {
    path,
    list: listSingleObject,
    read: async () => {
      const source = await mount.from.request('GET', `${mount.path}${path}`);
      if (source === undefined) return undefined;
      return {
        state: source,
        write: async (migration, at) => {
          const current = await mount.to.request('GET', at);
          // Vault returns 0 for a default cache size, but rejects that value in a write.
          const known = Object.entries(source).filter(
            ([field]) => (current === undefined || field in current) && !field.endsWith('_cache_size'),
          );
          const isNew = (await listNames(mount.to, `${mount.path}${contentsPath}`)).length === 0;
          const overwrites = isNew || prefersSource(migration);
          await writeObjectToTarget({ ...migration, overwrites }, { path: at, wanted: Object.fromEntries(known) });
        },
      };
    },
  };
}

export interface ImportResult {
  readonly isChanged: boolean;
  /** Number of changed items, if the route counts them. */
  readonly changedCount?: number | undefined;
  /** A difference that the server did not resolve, or an empty string. */
  readonly conflict: string;
}

/** Sends a request to one of the target's `import/…` routes. `route` is the full API path. */
export async function sendImport(
  { to, isDryRun }: MigrationContext,
  route: string,
  body: JsonObject,
): Promise<ImportResult> {
  const response = await to.request('POST', route, { ...body, ...(isDryRun ? { dry_run: true } : {}) });
  // In a dry run, the mount or role may not exist yet.
  if (response === undefined && !isDryRun)
    throw new ResponseError(404, `this cluster has no ${route}: import its role, or upgrade the cluster`);
  const count = response?.['changed_count'];
  return {
    isChanged: response?.['changed'] !== false,
    changedCount: typeof count === 'number' ? count : undefined,
    conflict: getStringField(response, 'conflict'),
  };
}

/** Adds the result of importing the object at `path` to the report. `group` defaults to the path's folder. */
export function reportImport(
  { report }: MigrationContext,
  path: string,
  { isChanged, conflict }: ImportResult,
  group: string = path.slice(0, path.lastIndexOf('/')),
): void {
  if (conflict === '') report.count(group, isChanged ? 'moved' : 'same');
  else report.addFinding(path, 'differs', conflict);
}

/** Splits a list into batches of at most `size` items. */
export function splitIntoBatches<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}

/** Maps items with at most `parallel` calls in flight. Rejects with the first error. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  parallel: number,
  map: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = [];
  for (const batch of splitIntoBatches(items, parallel)) results.push(...(await Promise.all(batch.map(map))));
  return results;
}
