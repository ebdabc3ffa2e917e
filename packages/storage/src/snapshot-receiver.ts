import { LockstepError } from '@lockstep/contract/errors';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import type { DiskBudget, DiskReservation } from './disk-budget.ts';
import { incomingSnapshotIdleTimeoutMs } from './limits.ts';
import { invalidSnapshotError, parseSnapshotIndex } from './snapshot-file.ts';
import { type NewDatabase, StateBuilder } from './state-builder.ts';
import type { StateIntegrityTracker } from './state-integrity.ts';

/** Disk space for a new database, as a multiple of its snapshot's size. Covers RocksDB's indexes and filters. */
const incomingSnapshotSpaceRatio = 1.1;
/** Maximum size of an incoming snapshot. Far above any realistic state, but stops a peer from sending without limit. */
const receivedSnapshotBytesMax = 1024 * 1024 * 1024 * 1024;

export interface ReceivedChunk {
  readonly id: string;
  readonly offset: number;
  readonly data: Uint8Array;
  /** Size of the snapshot in bytes, or the sender's estimate. */
  readonly total: number;
}

export interface SnapshotReceiverOptions {
  readonly budget: DiskBudget;
  readonly integrity: Pick<StateIntegrityTracker, 'exportKeys'>;
  readonly allocateDatabase: () => NewDatabase;
  /** Returns the log index of the node's own keyring. */
  readonly controlIndex: () => number;
  /** Called with an error that no caller receives. */
  readonly onFailure: (error: unknown) => void;
}

interface Incoming {
  readonly id: string;
  readonly target: NewDatabase;
  readonly builder: StateBuilder;
  readonly reservation: DiskReservation;
  readonly idleTimer: NodeJS.Timeout;
  bytes: number;
}

const purpose = "receiving a peer's snapshot";

/**
 * Builds a new database from a peer's snapshot as it arrives, beside the active one. One snapshot is received at a
 * time. A partial database is deleted after an error, when another snapshot begins, or when no more data arrives.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #incoming: Incoming | undefined;
  /** The snapshot that `finish` is verifying. */
  #finishing: Incoming | undefined;
  #discarding: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  receivedBytes(id: string): number {
    return this.#incoming?.id === id ? this.#incoming.bytes : 0;
  }

  /** @throws {LockstepError} `disk-full`, or `invalid-input` for an unexpected offset or malformed data. */
  async receive({ id, offset, data, total }: ReceivedChunk): Promise<void> {
    if (offset === 0 && this.#incoming?.id !== id) {
      // Free the space of an abandoned snapshot before reserving more.
      this.#discard(this.#incoming);
      await this.#discarding;
    }
    if (this.#isClosed) throw new LockstepError('unavailable', 'this node is stopping');
    if (offset !== this.receivedBytes(id))
      throw new LockstepError(
        'invalid-input',
        `snapshot chunk has offset ${offset}, expected ${this.receivedBytes(id)}`,
      );
    if (total > receivedSnapshotBytesMax)
      throw new LockstepError('too-large', `snapshot exceeds ${receivedSnapshotBytesMax} bytes`);
    const neededBytes = Math.ceil(total * incomingSnapshotSpaceRatio);
    const incoming = this.#incoming?.id === id ? this.#incoming : this.#begin(id, neededBytes);
    try {
      incoming.reservation.resize(neededBytes);
      incoming.reservation.recordWritten(data.length);
      incoming.reservation.signal.throwIfAborted();
      incoming.bytes += data.length;
      incoming.idleTimer.refresh();
      await incoming.builder.write(data);
    } catch (error) {
      this.#discard(incoming);
      throw error;
    }
  }

  /**
   * Verifies the received snapshot, makes its database durable and returns the database's number. Deletes the database
   * if this fails, or if `check` throws.
   */
  async finish(meta: SnapshotMeta, check: () => void): Promise<number> {
    const incoming = this.#incoming;
    if (incoming?.id !== meta.id) throw invalidSnapshotError('has not been received');
    this.#incoming = undefined;
    this.#finishing = incoming;
    clearTimeout(incoming.idleTimer);
    const { builder, target, reservation } = incoming;
    try {
      check();
      // The ID of a streamed snapshot has no hash, because the sender chose it before reading the data.
      const header = await builder.verify(parseSnapshotIndex(meta.id) === undefined ? undefined : meta.id);
      const { clusterId, applied, control, restored, digest } = header;
      if (clusterId !== target.clusterId)
        throw invalidSnapshotError(`belongs to cluster ${clusterId}, not ${target.clusterId}`);
      if (applied !== meta.index) throw invalidSnapshotError(`has index ${applied}, expected ${meta.index}`);
      await builder.commit({ applied, control, installed: meta, restored, digest });
      return target.number;
    } catch (error) {
      await builder.discard();
      throw error;
    } finally {
      this.#finishing = undefined;
      reservation.release();
    }
  }

  dropKeys(): void {
    for (const incoming of [this.#incoming, this.#finishing]) incoming?.builder.dropKeys();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#discard(this.#incoming);
    await this.#discarding;
  }

  #begin(id: string, neededBytes: number): Incoming {
    const { budget, integrity, allocateDatabase, controlIndex, onFailure } = this.#options;
    this.#discard(this.#incoming);
    const reservation = budget.reserve(purpose, neededBytes);
    const target = allocateDatabase();
    const verification = { keys: integrity.exportKeys(), controlIndex: controlIndex() };
    const incoming: Incoming = {
      id,
      target,
      builder: new StateBuilder({ ...target, verification }),
      reservation,
      idleTimer: setTimeout(() => this.#discard(incoming), incomingSnapshotIdleTimeoutMs).unref(),
      bytes: 0,
    };
    reservation.signal.addEventListener('abort', () => {
      if (incoming === this.#incoming) onFailure(reservation.signal.reason);
      this.#discard(incoming);
    });
    this.#incoming = incoming;
    return incoming;
  }

  #discard(incoming: Incoming | undefined): void {
    if (incoming === undefined || incoming !== this.#incoming) return;
    this.#incoming = undefined;
    clearTimeout(incoming.idleTimer);
    incoming.reservation.release();
    this.#discarding = Promise.all([this.#discarding, incoming.builder.discard().catch(this.#options.onFailure)]);
  }
}
