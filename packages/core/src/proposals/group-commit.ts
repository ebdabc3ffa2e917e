import { assert } from '@lockstep/contract/errors';
import type { LogStore } from '../log/log-store.ts';
import type { Message, PersistBatch } from '../raft/types.ts';

/**
 * Maximum size of one batched log write. Small enough that even a slow disk syncs it well within an election timeout.
 */
const logWriteBytesMax = 8 * 1024 * 1024;

interface PendingBatch {
  readonly batch: PersistBatch;
  readonly messages: Message[];
}

/** Sequence number of the last batch that reached the disk, and the messages that were waiting for it. */
export interface PersistedBatchResult {
  readonly sequence: number;
  readonly messages: readonly Message[];
}

/**
 * Combines Raft's write batches into larger disk writes, one write at a time. Holds back each dependent message until
 * its batch and all earlier batches are durable.
 *
 * A batch that changes only the commit index needs no fsync. It is deferred until the next write or flush.
 */
export class GroupCommit {
  readonly #store: LogStore;
  readonly #onDurable: (durable: PersistedBatchResult) => void;
  #waiting: PendingBatch[] = [];
  #writing: readonly PendingBatch[] = [];

  /** @param onDurable - Called from the store's write callback. */
  constructor(store: LogStore, onDurable: (durable: PersistedBatchResult) => void) {
    this.#store = store;
    this.#onDurable = onDurable;
  }

  /** Whether every batch has been written. */
  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#writing.length === 0;
  }

  /** Queues a batch and the messages that depend on it. Returns the messages that can be sent immediately. */
  add(batch: PersistBatch | undefined, messages: readonly Message[]): readonly Message[] {
    if (batch !== undefined) {
      assert(batch.mustSync || isLogUnchanged(batch), `batch ${batch.sequence} changes the log and asks for no fsync`);
      this.#waiting.push({ batch, messages: [] });
    }
    const pending = this.#waiting.findLast(mustSync) ?? this.#writing.findLast(mustSync);
    if (pending === undefined) return messages;
    pending.messages.push(...messages);
    return [];
  }

  /**
   * Writes the queued batches, unless a write is already in progress. If no batch needs an fsync, writes only when
   * `flush` is true.
   */
  start(flush: boolean): void {
    if (this.#writing.length > 0 || this.#waiting.length === 0) return;
    if (!flush && !this.#waiting.some(mustSync)) return;
    const writing = this.#take();
    this.#writing = writing;
    this.#store.write(
      writing.map((pending) => pending.batch),
      () => {
        this.#writing = [];
        const sequence = writing.reduce((last, pending) => Math.max(last, pending.batch.sequence), 0);
        this.#onDurable({ sequence, messages: writing.flatMap((pending) => pending.messages) });
      },
    );
  }

  #take(): PendingBatch[] {
    let bytes = 0;
    let count = 0;
    for (const { batch } of this.#waiting) {
      for (const entry of batch.entries) bytes += entry.data.length;
      if (bytes > logWriteBytesMax && count > 0) break;
      count++;
    }
    return this.#waiting.splice(0, count);
  }
}

function mustSync(pending: PendingBatch): boolean {
  return pending.batch.mustSync;
}

function isLogUnchanged(batch: PersistBatch): boolean {
  return batch.entries.length === 0 && batch.truncateFrom === undefined && batch.snapshot === undefined;
}
