import { LockstepError } from '@lockstep/contract/errors';
import { emptyValue } from '@lockstep/contract/state';
import type { RecordBatchEncryptor } from '@lockstep/seal/aead';
import type { RecordSealer } from '@lockstep/seal/record-sealer';

// A value is stored as a 64-bit version followed by the data. Both are encrypted together. If the data is empty, only
// the version is stored, unencrypted, to save space and time.
//
// An attacker who can write to the disk can empty or delete a value. The attacker cannot forge a value or move it to
// another key.

export interface VersionedValue {
  readonly value: Uint8Array;
  /** Log index of the last write. After a snapshot restore, an offset is added so that versions keep increasing. */
  readonly version: number;
}

const versionBytes = 8;

export function encryptStateValue(batch: RecordBatchEncryptor, fullKey: string, cell: VersionedValue): Uint8Array {
  const plain = Buffer.allocUnsafe(versionBytes + cell.value.length);
  plain.writeUInt32BE(Math.floor(cell.version / 2 ** 32));
  plain.writeUInt32BE(cell.version % 2 ** 32, 4);
  if (cell.value.length === 0) return plain;
  plain.set(cell.value, versionBytes);
  const sealed = batch.seal(fullKey, plain);
  plain.fill(0);
  return sealed;
}

/** Decrypts a stored value. Throws `internal` if it was modified or moved from another key. */
export function decryptStateValue(
  sealer: Pick<RecordSealer, 'open'>,
  fullKey: string,
  stored: Uint8Array,
): VersionedValue {
  if (stored.length === versionBytes) return { value: emptyValue, version: readVersion(stored) };
  const plain = sealer.open(fullKey, stored);
  if (plain.length <= versionBytes) throw new LockstepError('internal', 'decrypted state value is too short');
  return { value: plain.subarray(versionBytes), version: readVersion(plain) };
}

function readVersion(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, versionBytes);
  return view.getUint32(0) * 2 ** 32 + view.getUint32(4);
}
