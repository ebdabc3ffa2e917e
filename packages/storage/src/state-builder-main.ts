// Entry point of the thread of a `StateBuilder`.
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { syncPath } from '@lockstep/platform/files';
import { type DigestKeys, DigestVerifier } from './digest-verifier.ts';
import { invalidSnapshotError, type SnapshotHeader, SnapshotParser } from './snapshot-file.ts';
import { StateDatabase } from './state-database.ts';
import { readStateMetadata, type StateMetadata, writeStateMetadata } from './state-metadata.ts';
import { stateStorageKeyPrefix } from './state-key.ts';
import { serveCalls } from './storage-thread.ts';

export interface BuildSettings {
  /** Directory of the new database. */
  readonly path: string;
  /** ID of the local cluster, which may differ from the ID in the snapshot. */
  readonly clusterId: string;
  /** Keys with which to verify the values, and the log index of the keyring that they come from. */
  readonly verification?: { readonly keys: DigestKeys | undefined; readonly controlIndex: number };
}

export type StateBuilderCalls = {
  readonly begin: (settings: BuildSettings) => Promise<void>;
  readonly write: (chunk: Uint8Array) => Promise<void>;
  readonly dropKeys: (nothing: undefined) => Promise<void>;
  readonly verify: (id: string | undefined) => Promise<SnapshotHeader>;
  readonly commit: (metadata: StateMetadata) => Promise<void>;
  readonly destroy: (nothing: undefined) => Promise<void>;
};

/** Copies the records of a snapshot into a new database. */
class DatabaseWriter {
  readonly #settings: BuildSettings;
  readonly #database: StateDatabase;
  readonly #parser = new SnapshotParser();
  readonly verifier: DigestVerifier;

  constructor(settings: BuildSettings, database: StateDatabase) {
    this.#settings = settings;
    this.#database = database;
    this.verifier = new DigestVerifier(settings.verification?.keys);
  }

  async write(chunk: Uint8Array): Promise<void> {
    const records = this.#parser.push(chunk).map(({ key, value }) => [key.toString(), value] as const);
    // A node that missed a key rotation gets the new key only with the snapshot. Like a sealed node, it cannot verify
    // the values until then.
    if ((this.#parser.header?.control?.index ?? 0) > (this.#settings.verification?.controlIndex ?? 0))
      this.verifier.dropKeys();
    if (records.some(([fullKey]) => !fullKey.startsWith(stateStorageKeyPrefix)))
      throw invalidSnapshotError('contains a key outside the state prefix');
    // Verify the records while RocksDB writes them.
    const writing = this.#database.write(records);
    try {
      for (const [fullKey, value] of records) this.verifier.add(fullKey, value);
    } finally {
      await writing;
    }
  }

  verify(id: string | undefined): SnapshotHeader {
    const header = this.#parser.finish(id);
    const { digest = header.digest } = this.verifier;
    if (digest !== undefined && header.digest !== undefined && Buffer.compare(digest, header.digest) !== 0)
      throw new LockstepError('corrupt', 'the snapshot does not match its digest');
    return { ...header, digest };
  }

  async commit(metadata: StateMetadata): Promise<void> {
    const { clusterId, path } = this.#settings;
    await writeStateMetadata(this.#database, clusterId, metadata);
    readStateMetadata(this.#database, clusterId);
    this.verifier.dropKeys();
    await this.#database.close();
    await syncPath(dirname(path));
  }

  async destroy(): Promise<void> {
    this.verifier.dropKeys();
    await this.#database.destroy();
  }
}

function createCalls(): StateBuilderCalls {
  let writer: DatabaseWriter | undefined;
  const requireWriter = (): DatabaseWriter => {
    assert(writer !== undefined, 'the database must be open');
    return writer;
  };
  return {
    begin: async (settings) => {
      // Tests reuse the thread. If this call fails, `destroy` must not delete the previous database.
      writer = undefined;
      await rm(settings.path, { recursive: true, force: true });
      await mkdir(settings.path, { recursive: true, mode: 0o700 });
      writer = new DatabaseWriter(settings, new StateDatabase(settings.path, 'bulk-load'));
    },
    write: (chunk) => requireWriter().write(chunk),
    dropKeys: async () => writer?.verifier.dropKeys(),
    verify: async (id) => requireWriter().verify(id),
    commit: (metadata) => requireWriter().commit(metadata),
    destroy: async () => writer?.destroy(),
  };
}

serveCalls(createCalls());
