import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { LogIndex, TimeMs } from '@lockstep/contract/ids';
import type {
  CommittedEntry,
  EntryEncoder,
  PeerMessageCipher,
  StateMachine,
  OpenSnapshot,
  SnapshotRecipient,
} from '@lockstep/core/port';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { PendingWrites } from '@lockstep/server/apply/pending-writes';
import { emptyBenchState, type BenchStateMachineData, BenchStateFiles } from './state-files.ts';

const headBytes = 12;
/** A reusable array of successful outcomes, long enough for all transactions of any log entry. */
const applied = Array.from({ length: 4096 }, () => ({ kind: 'applied', results: [] }) as const);

/**
 * Minimal state machine for measuring consensus alone. It keeps a transaction count and a checksum, persisted every
 * second to allow compaction. Snapshots are padded to a configurable size.
 */
export class BenchStateMachine implements StateMachine {
  readonly pendingWrites: PendingWrites;
  readonly #files: BenchStateFiles;
  #state: BenchStateMachineData;

  static async open(directory: string, snapshotBytes: number): Promise<BenchStateMachine> {
    const files = await BenchStateFiles.open(directory, snapshotBytes);
    return new BenchStateMachine(files, (await files.load()) ?? emptyBenchState);
  }

  private constructor(files: BenchStateFiles, state: BenchStateMachineData) {
    this.#files = files;
    this.#state = state;
    this.pendingWrites = new PendingWrites(LogIndex(state.index));
  }

  get transactions(): number {
    return this.#state.transactions;
  }

  get digest(): number {
    return this.#state.digest;
  }

  /** Resolves with the index up to which the state is on disk. */
  async sync(): Promise<LogIndex> {
    const state = this.#state;
    await this.#files.save(state);
    return LogIndex(state.index);
  }

  encoder(): EntryEncoder {
    return encoder;
  }

  memberSealer(): PeerMessageCipher {
    return memberSealer;
  }

  isAuthentic(): boolean {
    return true;
  }

  isBootstrapEntry(): boolean {
    return false;
  }

  lastTimeMs(): number {
    return TimeMs(this.#state.timeMs);
  }

  apply(entries: readonly CommittedEntry[]): boolean {
    for (const { index, term, type, data } of entries) {
      const before = this.#state;
      const digest = crc32(data, before.digest);
      if (type === 'transactions') {
        const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
        const transactions = before.transactions + view.getUint32(8, true);
        this.#state = { ...before, index, digest, transactions, timeMs: view.getFloat64(0, true) };
      } else {
        this.#state = { ...before, index, digest };
      }
      this.pendingWrites.entryApplied(index, term, applied);
    }
    return true;
  }

  control(): void {}

  appliedIndex(): LogIndex {
    return LogIndex(this.#state.index);
  }

  takeSnapshot(_reader: SnapshotRecipient, done: (snapshot: OpenSnapshot | undefined) => void): void {
    const state = this.#state;
    // The file stays until the benchmark ends.
    const file = { index: LogIndex(state.index), isOpen: () => true, close: () => undefined };
    this.#files.writeSnapshot(state).then((id) => done({ ...file, id }), exitWithError);
  }

  readSnapshot(
    at: { readonly id: string; readonly offset: number; readonly bytesMax: number },
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ): void {
    this.#files.readSnapshot(at).then(done, () => done(undefined));
  }

  receiveSnapshot(
    at: { readonly id: string; readonly offset: number; readonly data: Uint8Array },
    done: (ok: boolean) => void,
  ): void {
    this.#files.receive(at).then(() => done(true), exitWithError);
  }

  receivedBytes(id: string): number {
    return this.#files.receivedBytes(id);
  }

  installSnapshot(meta: SnapshotMeta, done: (ok: boolean) => void): void {
    this.#files.install(meta).then((state) => {
      this.#state = state;
      this.pendingWrites.snapshotInstalled(meta.index);
      done(true);
    }, exitWithError);
  }

  installedSnapshot(): SnapshotMeta | undefined {
    return this.#state.installed;
  }
}

/** Leaves forwarded proposals unencrypted, like log entries, so that only consensus is measured. */
const memberSealer: PeerMessageCipher = {
  seal: (_position, plaintext) => plaintext,
  open: (_position, sealed) => sealed,
  mac: (message) => message,
};

const encoder: EntryEncoder = { encode: (_position, timeMs, transactions) => encodeEntry(timeMs, transactions) };

/** Exits the process, because an I/O error invalidates the benchmark. */
function exitWithError(error: unknown): void {
  process.stderr.write(`bench machine: ${error instanceof Error ? error.stack : String(error)}\n`);
  process.exit(1);
}

/** Encodes an entry as a timestamp (f64), a count (u32) and length-prefixed (u32) transactions, all little-endian. */
function encodeEntry(timeMs: number, transactions: readonly Uint8Array[]): Uint8Array {
  let length = headBytes;
  for (const transaction of transactions) length += 4 + transaction.length;
  const bytes = Buffer.allocUnsafeSlow(length);
  bytes.writeDoubleLE(timeMs, 0);
  bytes.writeUInt32LE(transactions.length, 8);
  let at = headBytes;
  for (const transaction of transactions) {
    bytes.writeUInt32LE(transaction.length, at);
    bytes.set(transaction, at + 4);
    at += 4 + transaction.length;
  }
  return bytes;
}
