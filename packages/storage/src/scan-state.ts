import { LockstepError } from '@lockstep/contract/errors';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { digestBytes, type StateRecordHasher } from './state-record-hasher.ts';
import { stateScanChunkBytes, stateScanRecordsPerRead } from './limits.ts';
import type { StateDatabase } from './state-directory.ts';
import { getPrefixUpperBound, stateStorageKeyPrefix } from './state-key.ts';
import { decryptStateValue, type VersionedValue } from './stored-value.ts';

/** Returns the cipher and hasher for a state scan. Returns undefined once the node is sealed, which aborts the scan. */
export type CipherAndHasherProvider = () =>
  | { readonly sealer: RecordSealer; readonly hasher: StateRecordHasher }
  | undefined;

/** Computes the state digest from encrypted records. Throws a corruption error if a record fails to decrypt. */
export class StateDigestScanner {
  readonly digest: Buffer = Buffer.alloc(digestBytes);
  records = 0;
  readonly #keys: CipherAndHasherProvider;

  constructor(keys: CipherAndHasherProvider) {
    this.#keys = keys;
  }

  /** Adds records to the digest. Returns false if the node is sealed, in which case the digest is incomplete. */
  add(records: readonly (readonly [Uint8Array, Uint8Array])[]): boolean {
    const keys = this.#keys();
    if (keys === undefined) return false;
    for (const [key, value] of records) {
      const fullKey = Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString();
      keys.hasher.toggle(this.digest, fullKey, decryptRecord(keys.sealer, fullKey, value));
    }
    this.records += records.length;
    return true;
  }
}

/** Like `decryptStateValue`, but throws a corruption error. */
export function decryptRecord(sealer: Pick<RecordSealer, 'open'>, fullKey: string, value: Uint8Array): VersionedValue {
  try {
    return decryptStateValue(sealer, fullKey, value);
  } catch (cause) {
    throw new LockstepError('corrupt', 'a stored value failed its integrity check', { cause });
  }
}

/**
 * Computes the digest of a LevelDB snapshot, awaiting `throttle` after each chunk to limit disk load. Returns undefined
 * if the node is sealed or `throttle` stops the scan.
 */
export async function scanState(options: {
  readonly database: StateDatabase;
  readonly view: ReturnType<StateDatabase['snapshot']>;
  readonly keys: CipherAndHasherProvider;
  readonly throttle: (bytes: number) => Promise<'continue' | 'stop'>;
}): Promise<Buffer | undefined> {
  const { database, view, keys, throttle } = options;
  const scan = new StateDigestScanner(keys);
  const records = database.iterator<Uint8Array, Uint8Array>({
    gte: Buffer.from(stateStorageKeyPrefix),
    lt: getPrefixUpperBound(stateStorageKeyPrefix),
    keyEncoding: 'view',
    valueEncoding: 'view',
    snapshot: view,
    highWaterMarkBytes: stateScanChunkBytes,
    fillCache: false,
  });
  try {
    for (;;) {
      const chunk = await records.nextv(stateScanRecordsPerRead);
      if (chunk.length === 0) return scan.digest;
      if (!scan.add(chunk)) return undefined;
      const bytes = chunk.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
      if ((await throttle(bytes)) === 'stop') return undefined;
    }
  } finally {
    await records.close();
  }
}
