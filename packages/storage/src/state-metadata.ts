import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex } from '@lockstep/contract/ids';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import type { StateDatabase } from './state-database.ts';
import {
  appliedIndexStorageKey,
  batchMarkerStorageKey,
  sealConfigStorageKey,
  stateDigestStorageKey,
  stateIdentityStorageKey,
  installedSnapshotStorageKey,
  lastRestoreStorageKey,
} from './state-key.ts';
import {
  appliedIndexRecordCodec,
  type SealConfigRecord,
  sealConfigRecordCodec,
  digestRecordCodec,
  identityRecordCodec,
  installedSnapshotRecordCodec,
  type LastRestoreRecord,
  lastRestoreRecordCodec,
} from './state-records.ts';

/** Unencrypted metadata stored in the state database. */
export interface StateMetadata {
  readonly applied: LogIndex;
  readonly control: SealConfigRecord | undefined;
  readonly installed: SnapshotMeta | undefined;
  readonly restored: LastRestoreRecord | undefined;
  /** State digest at the applied index, if known. */
  readonly digest: Uint8Array | undefined;
}

const stateFormat = 1;

/**
 * Reads and validates the state's metadata.
 *
 * @throws {LockstepError} `corrupt`, or `failed-precondition` if the state has another format or cluster.
 */
export function readStateMetadata(database: Pick<StateDatabase, 'get'>, clusterId: string): StateMetadata {
  const read = <T>(key: string, codec: { readonly decode: (stored: Uint8Array) => T }): T | undefined => {
    const stored = database.get(key);
    return stored === undefined ? undefined : codec.decode(stored);
  };
  const identity = read(stateIdentityStorageKey, identityRecordCodec);
  const applied = read(appliedIndexStorageKey, appliedIndexRecordCodec);
  if (identity === undefined || applied === undefined)
    throw new LockstepError('corrupt', 'state: its identity or its applied index is missing');
  if (identity.format !== stateFormat)
    throw new LockstepError(
      'failed-precondition',
      `state: unsupported format ${identity.format}, expected ${stateFormat}`,
    );
  if (identity.clusterId !== clusterId)
    throw new LockstepError('failed-precondition', `state: belongs to cluster ${identity.clusterId}, not ${clusterId}`);
  const digest = read(stateDigestStorageKey, digestRecordCodec);
  return {
    applied,
    control: read(sealConfigStorageKey, sealConfigRecordCodec),
    installed: read(installedSnapshotStorageKey, installedSnapshotRecordCodec),
    restored: read(lastRestoreStorageKey, lastRestoreRecordCodec),
    // A digest of another index is stale.
    digest: digest?.index === applied ? digest.digest : undefined,
  };
}

/** Writes the metadata of a new database, as its batch 0. */
export async function writeStateMetadata(
  database: StateDatabase,
  clusterId: string,
  { applied, control, installed, restored, digest }: StateMetadata,
): Promise<void> {
  await database.write([
    [stateIdentityStorageKey, identityRecordCodec.encode({ format: stateFormat, clusterId })],
    [appliedIndexStorageKey, appliedIndexRecordCodec.encode(applied)],
    [sealConfigStorageKey, control && sealConfigRecordCodec.encode(control)],
    [installedSnapshotStorageKey, installed && installedSnapshotRecordCodec.encode(installed)],
    [lastRestoreStorageKey, restored && lastRestoreRecordCodec.encode(restored)],
    [stateDigestStorageKey, digest && digestRecordCodec.encode({ digest, index: applied })],
    [batchMarkerStorageKey(0), new Uint8Array(0)],
  ]);
}
