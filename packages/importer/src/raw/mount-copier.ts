import { hash } from 'node:crypto';
import { forEachConcurrently, listNames, type MigrationContext, type Mount } from '../migration.ts';
import { getStringField, ResponseError } from '../migration-client.ts';
import { mapConcurrently, type RawCollection, type RawEntry, type RawImporter } from './collection.ts';
import { findRawImporter } from './importers.ts';
import { openNamespaceStorage, StorageFormatError } from './storage.ts';

/**
 * Largest collection that is read completely while client writes are paused, which takes about a second.
 * This also finds changes that bypassed the cluster.
 */
const rawEntriesAlwaysReadMax = 200;

/** The validated contents of one collection. */
interface CollectionChanges {
  readonly collection: RawCollection;
  /** The names of all objects in the source. */
  readonly names: readonly string[];
  readonly changed: readonly { readonly path: string; readonly entry: RawEntry; readonly digest: string }[];
}

export interface CopyOptions {
  /** True during a switch: objects that only the target has are reported, or deleted with `--overwrite`. */
  readonly isSwitching: boolean;
  /** Paths that clients have written since the last copy. If absent, every object is read. */
  readonly written?: readonly string[];
  /** Called between reading and writing. Returns false if the target has no usable mount. */
  readonly ensureMount?: () => Promise<boolean>;
}

/** Returns a copier for the mount, or undefined without `--raw` or if the API returns all of the mount's data. */
export async function openRawMountCopier(
  migration: MigrationContext,
  mount: Mount,
): Promise<RawMountCopier | undefined> {
  const { raw, from, to, parallel } = migration;
  const createImporter = findRawImporter(mount);
  if (raw === undefined || createImporter === undefined) return undefined;
  const uuid = getStringField(mount.info, 'uuid');
  if (uuid === '') throw new StorageFormatError(mount.path, 'has no uuid in the mount table');
  const folder = `${mount.path.startsWith('auth/') ? 'auth' : 'logical'}/${uuid}/`;
  const root = await openNamespaceStorage(raw, migration);
  const storage = root.below(folder);
  const leases = root.below(`sys/expire/id/${mount.path}`);
  const takeOver = root.below(`lockstep-take-over/${uuid}/`);
  return new RawMountCopier(
    mount.path,
    createImporter({ path: mount.path, storage, leases, takeOver, from, to, parallel }),
  );
}

/**
 * Copies a mount from the source's storage. Each copy reads and validates all changed objects before it writes any, and
 * keeps them only in memory.
 */
export class RawMountCopier {
  readonly importer: RawImporter;
  readonly #mountPath: string;
  /** The objects that this copier has written successfully, by path. */
  readonly #copied = new Map<string, { readonly digest: string; readonly isVolatile: boolean }>();

  constructor(mountPath: string, importer: RawImporter) {
    this.#mountPath = mountPath;
    this.importer = importer;
  }

  /** Copies the objects that are new or have changed since this copier's last copy. Problems go to the report. */
  async copy(migration: MigrationContext, options: CopyOptions): Promise<void> {
    const all: CollectionChanges[] = [];
    migration.report.clearFailures(this.#mountPath);
    try {
      for (const collection of this.importer.collections) all.push(await this.#read(migration, collection, options));
    } catch (error) {
      if (!(error instanceof ResponseError)) throw error;
      return migration.report.addFinding(this.#mountPath, 'failed', `${error.message}; nothing was changed`);
    }
    if ((await options.ensureMount?.()) === false) return;
    for (const changes of all.toReversed()) await this.#removeDeleted(migration, changes, options);
    for (const changes of all) await this.#write(migration, changes, options);
  }

  #getPath(collection: RawCollection, name: string): string {
    return `${this.#mountPath}${collection.path}${name === '' ? '' : `/${name}`}`;
  }

  async #read(
    { parallel }: MigrationContext,
    collection: RawCollection,
    { written }: CopyOptions,
  ): Promise<CollectionChanges> {
    const names = await collection.list();
    // Client writes may be held now. In a large collection, read only the objects that they can have changed.
    const readsAll = written === undefined || names.length <= rawEntriesAlwaysReadMax;
    const segments = new Set(written?.flatMap((path) => path.toLowerCase().split('/')));
    const isStale = (name: string): boolean =>
      readsAll ||
      segments.has(name.toLowerCase()) ||
      this.#copied.get(this.#getPath(collection, name))?.isVolatile !== false;
    const changed = await mapConcurrently(names.filter(isStale), parallel, async (name) => {
      const path = this.#getPath(collection, name);
      const entry = await collection.read(name);
      if (entry === undefined) return [];
      const digest = hash('sha256', JSON.stringify(entry.state), 'base64');
      return this.#copied.get(path)?.digest === digest ? [] : [{ path, entry, digest }];
    });
    return { collection, names, changed: changed.flat() };
  }

  async #removeDeleted(
    migration: MigrationContext,
    { collection, names }: CollectionChanges,
    { isSwitching }: CopyOptions,
  ): Promise<void> {
    const { remove } = collection;
    if (remove === undefined || (!isSwitching && this.#copied.size === 0)) return;
    const kept = new Set(names);
    const targetOnly = (await listNames(migration.to, this.#getPath(collection, ''))).filter((name) => !kept.has(name));
    await forEachConcurrently(migration, targetOnly, {
      pathOf: (name) => this.#getPath(collection, name),
      move: async (name) => {
        const path = this.#getPath(collection, name);
        const wasCopied = this.#copied.has(path);
        migration.report.clearFailures(path);
        if (isSwitching && (wasCopied || migration.overwrites)) {
          await remove(name);
          this.#copied.delete(path);
        } else if (isSwitching)
          migration.report.addFinding(path, 'differs', 'only this cluster has it; --overwrite deletes it');
        else if (wasCopied)
          migration.report.addFinding(path, 'differs', 'it was deleted in the source Vault after it was copied');
      },
    });
  }

  async #write(
    migration: MigrationContext,
    { changed }: CollectionChanges,
    { isSwitching }: CopyOptions,
  ): Promise<void> {
    await forEachConcurrently(migration, changed, {
      pathOf: ({ path }) => path,
      move: async ({ path, entry, digest }) => {
        // While the mount is forwarded, an object that was copied earlier has no local changes to protect.
        const wasCopied = this.#copied.has(path);
        const overwrites = migration.overwrites || (isSwitching && wasCopied);
        if (wasCopied) this.#copied.set(path, { digest: '', isVolatile: true });
        migration.report.clearFailures(path);
        await entry.write({ ...migration, overwrites, replaces: isSwitching && overwrites, isSwitching }, path);
        if (!migration.report.hasFailures(path))
          this.#copied.set(path, { digest, isVolatile: entry.isVolatile === true });
      },
    });
  }
}
