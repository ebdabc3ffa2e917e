import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, Term } from '@lockstep/contract/ids';
import { WireError } from '@lockstep/contract/wire';
import { type EntryBody, entryBodyCodec } from '@lockstep/contract/log.generated';
import type { RecordSealer } from './record-sealer.ts';

/** Maximum transactions per encrypted log entry. The leader's group commit limit is much lower. */
export const transactionsPerEntryMax: number = 64 * 1024;

/** An entry's position in the Raft log. The entry cannot be decrypted at any other position. */
export interface LogEntryPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** Encrypts a log entry as one record with its own derived key, bound to the cluster, index and term. */
export function encryptLogEntry(sealer: RecordSealer, entry: LogEntryPosition & EntryBody): Buffer {
  const { timeMs, transactions } = entry;
  if (transactions.length > transactionsPerEntryMax)
    throw new LockstepError('too-large', `an entry holds at most ${transactionsPerEntryMax} transactions`);
  return sealer.startBatch().seal(encodePosition(entry), entryBodyCodec.encode({ timeMs, transactions }));
}

/**
 * Decrypts a log entry. Throws `internal` for a wrong position, cluster or key, and `unavailable` for an unknown key
 * version.
 */
export function openEntry(sealer: RecordSealer, entry: LogEntryPosition & { readonly sealed: Uint8Array }): EntryBody {
  const plain = sealer.open(encodePosition(entry), entry.sealed);
  try {
    return entryBodyCodec.decode(plain);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new LockstepError('internal', `the decrypted entry at index ${entry.index} is malformed`, {
      cause,
    });
  }
}

function encodePosition({ index, term }: LogEntryPosition): Uint8Array {
  const position = Buffer.allocUnsafe(16);
  position.writeBigUInt64BE(BigInt(index));
  position.writeBigUInt64BE(BigInt(term), 8);
  return position;
}
