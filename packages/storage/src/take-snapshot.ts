import { assert, LockstepError } from '@lockstep/contract/errors';
import type { LogIndex } from '@lockstep/contract/ids';
import { snapshotChunkBytes } from './limits.ts';
import { type CipherAndHasherProvider, StateDigestScanner } from './scan-state.ts';
import type { SnapshotFolder } from './snapshot-folder.ts';
import { decodeStateDigestIfCurrent, type StateDatabase } from './state-directory.ts';
import {
  appliedIndexStorageKey,
  sealConfigStorageKey,
  stateDigestStorageKey,
  getPrefixUpperBound,
  lastRestoreStorageKey,
  stateStorageKeyPrefix,
} from './state-key.ts';
import { appliedIndexRecordCodec, sealConfigRecordCodec, lastRestoreRecordCodec } from './state-records.ts';

/** Maximum records per LevelDB iterator call. `snapshotChunkBytes` also limits each call. */
const recordsPerRead = 1000;

/**
 * Writes a consistent snapshot of the database to a file. Values stay encrypted. Log entries may be applied meanwhile.
 *
 * On an unsealed node, throws if the data is corrupt. This keeps corruption from spreading to peers.
 */
export async function takeSnapshot(options: {
  readonly database: StateDatabase;
  readonly folder: SnapshotFolder;
  readonly clusterId: string;
  readonly keys: CipherAndHasherProvider;
}): Promise<{ readonly id: string; readonly index: LogIndex }> {
  const { database, folder, clusterId, keys } = options;
  const view = database.snapshot();
  try {
    const applied = database.getSync(appliedIndexStorageKey, { snapshot: view });
    assert(applied !== undefined, 'the state must have an applied index');
    const control = database.getSync(sealConfigStorageKey, { snapshot: view });
    const restored = database.getSync(lastRestoreStorageKey, { snapshot: view });
    const index = appliedIndexRecordCodec.decode(applied);
    const header = {
      clusterId,
      applied: index,
      control: control === undefined ? undefined : sealConfigRecordCodec.decode(control),
      restored: restored === undefined ? undefined : lastRestoreRecordCodec.decode(restored),
      digest: decodeStateDigestIfCurrent(database.getSync(stateDigestStorageKey, { snapshot: view }), index),
    };
    const scan = new StateDigestScanner(keys);
    let isScanned = true;
    const id = await folder.write(header, async (writer) => {
      const records = database.iterator<Uint8Array, Uint8Array>({
        gte: Buffer.from(stateStorageKeyPrefix),
        lt: getPrefixUpperBound(stateStorageKeyPrefix),
        keyEncoding: 'view',
        valueEncoding: 'view',
        snapshot: view,
        highWaterMarkBytes: snapshotChunkBytes,
      });
      try {
        for (
          let chunk = await records.nextv(recordsPerRead);
          chunk.length > 0;
          chunk = await records.nextv(recordsPerRead)
        ) {
          isScanned &&= scan.add(chunk);
          await writer.add(chunk);
        }
      } finally {
        await records.close();
      }
      if (isScanned && header.digest !== undefined && !scan.digest.equals(header.digest))
        throw new LockstepError('corrupt', `at entry ${index} the data on disk differs from what was written`);
    });
    return { id, index };
  } finally {
    await view.close();
  }
}
