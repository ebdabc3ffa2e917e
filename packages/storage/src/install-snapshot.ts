import { rm } from 'node:fs/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { type CipherAndHasherProvider, StateDigestScanner } from './scan-state.ts';
import { type SnapshotHeader, SnapshotReader } from './snapshot-file.ts';
import {
  openDatabase,
  readStateMetadata,
  type StateDatabase,
  type StateMetadata,
  syncDatabase,
  writeStateMetadata,
} from './state-directory.ts';
import { stateStorageKeyPrefix } from './state-key.ts';

/**
 * Builds a database in `target` from a peer's snapshot, using `buildDatabaseFromSnapshot`. Also throws `invalid-input` if the
 * snapshot belongs to another cluster or has the wrong index.
 */
export async function buildDatabaseFromPeerSnapshot(options: {
  readonly snapshotPath: string;
  readonly meta: SnapshotMeta;
  readonly clusterId: string;
  readonly target: string;
  readonly keys: CipherAndHasherProvider;
  /** Log index of the node's own keyring. */
  readonly controlIndex: number;
}): Promise<void> {
  const { snapshotPath, meta, clusterId, target } = options;
  // A node that missed a key rotation gets the new key only with the snapshot. Like a sealed node, it cannot verify the
  // values until then.
  let hasNewerKeyring = false;
  const keys: CipherAndHasherProvider = () => (hasNewerKeyring ? undefined : options.keys());
  const buildMetadata = (header: SnapshotHeader): StateMetadata => {
    if (header.clusterId !== clusterId)
      throw invalidSnapshotError(`belongs to cluster ${header.clusterId}, not ${clusterId}`);
    if (header.applied !== meta.index)
      throw invalidSnapshotError(`has index ${header.applied}, expected ${meta.index}`);
    const { applied, control, restored, digest } = header;
    hasNewerKeyring = (control?.index ?? 0) > options.controlIndex;
    return { applied, control, installed: meta, restored, digest };
  };
  await buildDatabaseFromSnapshot({
    openReader: () => SnapshotReader.open(snapshotPath, meta.id),
    clusterId,
    target,
    buildMetadata,
    keys,
  });
}

/**
 * Builds a verified, durable database in `target` from a snapshot's records. Call `setCurrentDatabase` to activate it.
 * On failure, `target` is removed.
 *
 * Works on a sealed node. If `keys` are available, also throws a corruption error if a value fails to decrypt or the
 * digest does not match.
 *
 * @throws {LockstepError} `invalid-input` if the file is corrupt, truncated or does not match its id. Errors from
 * `buildMetadata` propagate.
 */
export async function buildDatabaseFromSnapshot(options: {
  readonly openReader: () => Promise<SnapshotReader>;
  /** ID of the local cluster, which may differ from the ID in the snapshot. */
  readonly clusterId: string;
  readonly target: string;
  readonly buildMetadata: (header: SnapshotHeader) => StateMetadata;
  readonly keys?: CipherAndHasherProvider;
}): Promise<void> {
  const { openReader, clusterId, target, buildMetadata, keys = () => undefined } = options;
  await rm(target, { recursive: true, force: true });
  const reader = await openReader();
  try {
    const metadata = buildMetadata(reader.header);
    const database = await openDatabase(target);
    try {
      const actualDigest = await copyRecords(reader, database, keys);
      if (actualDigest !== undefined && metadata.digest !== undefined && !actualDigest.equals(metadata.digest))
        throw new LockstepError('corrupt', 'the snapshot does not match its digest');
      await writeStateMetadata(database, clusterId, { ...metadata, digest: actualDigest ?? metadata.digest });
      await readStateMetadata(database, clusterId);
    } finally {
      await database.close();
    }
    await syncDatabase(target);
  } catch (error) {
    await rm(target, { recursive: true, force: true });
    throw error;
  } finally {
    await reader.close();
  }
}

/**
 * Copies a snapshot's records into the database. Returns their digest, or undefined if the decryption keys are
 * unavailable.
 */
async function copyRecords(
  reader: SnapshotReader,
  database: StateDatabase,
  keys: CipherAndHasherProvider,
): Promise<Buffer | undefined> {
  const scan = new StateDigestScanner(keys);
  let isScanned = true;
  const prefix = Buffer.from(stateStorageKeyPrefix);
  for await (const records of reader.records()) {
    const batch = database.batch();
    for (const { key, value } of records) {
      if (!key.subarray(0, prefix.length).equals(prefix))
        throw invalidSnapshotError('contains a key outside the state prefix');
      batch.put(key, value, { keyEncoding: 'view' });
    }
    await batch.write();
    isScanned &&= scan.add(records.map(({ key, value }) => [key, value] as const));
  }
  return isScanned ? scan.digest : undefined;
}

function invalidSnapshotError(problem: string): LockstepError {
  return new LockstepError('invalid-input', `the snapshot ${problem}`);
}
