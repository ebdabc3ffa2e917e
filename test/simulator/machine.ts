import { LogIndex } from '@lockstep/contract/ids';
import type {
  CommittedEntry,
  EntryEncoder,
  PeerMessageCipher,
  StateMachine,
  OpenSnapshot,
  SnapshotRecipient,
} from '@lockstep/core/port';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import {
  type AppliedTransaction,
  applyEntry,
  cloneKeyValueState,
  decodeKeyValueState,
  createKeyValueState,
  encodeKeyValueState,
  type KeyValueState,
} from './key-value.ts';
import { snapshotChunkBytes, snapshotStallTimeoutMs } from './limits.ts';
import { encodeStateMachineEntry } from './machine-entry.ts';
import type { SeededRandom } from './random.ts';
import { assertInvariant } from './violation.ts';

/** Disk contents of the state machine. A crash preserves `synced` and a random prefix of `unsynced`. */
export interface StateMachineDisk {
  synced: KeyValueState;
  /** Entries applied after `synced`, oldest first. */
  unsynced: CommittedEntry[];
  installed: SnapshotMeta | undefined;
}

export function createStateMachineDisk(): StateMachineDisk {
  return {
    synced: createKeyValueState(),
    unsynced: [],
    installed: undefined,
  };
}

export interface StateMachineOptions {
  readonly disk: StateMachineDisk;
  /** Snapshot ID prefix, unique per node and restart. */
  readonly name: string;
  readonly nowMs: () => number;
  /** Calls `done` after a simulated disk delay, unless the node crashes first. */
  readonly scheduleIo: (done: () => void) => void;
  /** Like `scheduleIo`, with a longer delay for operations on the whole state. */
  readonly scheduleBulkIo: (done: () => void) => void;
  readonly onApply: (entry: CommittedEntry, applied: readonly AppliedTransaction[], state: KeyValueState) => void;
  readonly onInstall: (state: KeyValueState, meta: SnapshotMeta) => void;
  /** Called when the state machine can accept entries again. */
  readonly onReady: () => void;
  /** Called if a restore became durable just before the process crashed. */
  readonly onRestored: (entry: CommittedEntry, state: KeyValueState) => void;
}

/**
 * Fake cipher for peer messages. It uses no key: `seal` prepends the associated data, and `open` verifies that prefix.
 */
const memberSealer: PeerMessageCipher = {
  mac: (message) => message,
  seal: (context, plaintext) => Buffer.concat([context, plaintext]),
  open: (context, sealed) =>
    Buffer.compare(sealed.subarray(0, context.length), context) === 0 ? sealed.slice(context.length) : undefined,
};

/** The key-value state machine of one simulated node. */
export class SimulatedStateMachine implements StateMachine {
  isSealed = false;
  isStateCorrupt = false;
  canTakeSnapshots = true;
  readonly #options: StateMachineOptions;
  readonly #disk: StateMachineDisk;
  #state: KeyValueState;
  #installing: { readonly state: KeyValueState; readonly meta: SnapshotMeta } | undefined;
  #snapshotsTaken = 0;
  /** Open snapshots and partial downloads are lost in a crash. */
  readonly #snapshots = new Map<string, { readonly bytes: Uint8Array; sentBytes: number; progressMs: number }>();
  #received: { readonly id: string; readonly bytes: Uint8Array } | undefined;
  /** The restore entry currently being applied. */
  #restoring: CommittedEntry | undefined;
  /** Log index of the last control entry (a backup restore) that this state machine received. */
  #lastControlIndex = 0;

  constructor(options: StateMachineOptions) {
    this.#options = options;
    this.#disk = options.disk;
    this.#state = cloneKeyValueState(options.disk.synced);
  }

  get state(): KeyValueState {
    return this.#state;
  }

  encoder(): EntryEncoder | undefined {
    return this.isSealed ? undefined : { encode: encodeStateMachineEntry };
  }

  memberSealer(): PeerMessageCipher | undefined {
    return this.isSealed ? undefined : memberSealer;
  }

  isCorrupt(): boolean {
    return this.isStateCorrupt;
  }

  isAuthentic(): boolean {
    return true;
  }

  isBootstrapEntry(): boolean {
    return false;
  }

  lastTimeMs(): number {
    return this.#state.timeMs;
  }

  appliedIndex(): LogIndex {
    return LogIndex(this.#state.index);
  }

  apply(entries: readonly CommittedEntry[]): boolean {
    if (this.isSealed || this.isStateCorrupt || this.#restoring !== undefined) return false;
    for (const entry of entries) {
      // Skip entries that are redelivered after a restore.
      if (entry.index <= this.#state.index) continue;
      if (entry.type === 'control') {
        this.#restore(entry);
        return false;
      }
      this.#disk.unsynced.push(entry);
      this.#apply(entry);
    }
    return true;
  }

  control({ index }: CommittedEntry): void {
    assertInvariant(
      'control entries are offered at commit, in order',
      index > this.#lastControlIndex,
      () => `control entry ${index} was offered after ${this.#lastControlIndex}`,
    );
    this.#lastControlIndex = index;
  }

  #apply(entry: CommittedEntry): void {
    this.#options.onApply(entry, applyEntry(this.#state, entry), this.#state);
  }

  /** Starts a restore. Later entries are not applied until the restored state is durable. */
  #restore(entry: CommittedEntry): void {
    assertInvariant(
      'control entries are offered before they are applied',
      entry.index <= this.#lastControlIndex,
      () => `control entry ${entry.index} was applied before it was offered`,
    );
    this.#restoring = entry;
    this.#options.scheduleBulkIo(() => {
      // A snapshot has superseded the restore.
      if (this.#restoring !== entry) return;
      this.#restoring = undefined;
      // The entry is redelivered after the node is unsealed.
      if (this.isSealed) return;
      this.#apply(entry);
      this.#markSynced(cloneKeyValueState(this.#state));
      this.#options.onReady();
    });
  }

  /** Fsyncs the current state and passes the durable index to `done`. */
  sync(done: (index: LogIndex) => void): void {
    const state = cloneKeyValueState(this.#state);
    this.#options.scheduleIo(() => {
      if (state.index > this.#disk.synced.index) this.#markSynced(state);
      done(LogIndex(this.#disk.synced.index));
    });
  }

  takeSnapshot(_reader: SnapshotRecipient, done: (snapshot: OpenSnapshot | undefined) => void): void {
    const id = `${this.#options.name}-${this.#snapshotsTaken++}`;
    const bytes = encodeKeyValueState(this.#state);
    const index = LogIndex(this.#state.index);
    this.#options.scheduleIo(() => {
      if (!this.canTakeSnapshots) return done(undefined);
      this.#snapshots.set(id, { bytes, sentBytes: 0, progressMs: this.#options.nowMs() });
      done({ id, index, isOpen: () => this.#isSnapshotOpen(id), close: () => this.#snapshots.delete(id) });
    });
  }

  readSnapshot(
    at: { readonly id: string; readonly offset: number; readonly bytesMax: number },
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ): void {
    const snapshot = this.#snapshots.get(at.id);
    if (snapshot === undefined || !this.#isSnapshotOpen(at.id)) return done(undefined);
    const end = at.offset + Math.min(at.bytesMax, snapshotChunkBytes);
    const sentBytes = Math.min(end, snapshot.bytes.length);
    if (sentBytes > snapshot.sentBytes) Object.assign(snapshot, { sentBytes, progressMs: this.#options.nowMs() });
    // Like a view of the real state, report the size only with the last chunk.
    done({ data: snapshot.bytes.subarray(at.offset, end), total: Math.min(end + 1, snapshot.bytes.length) });
  }

  #isSnapshotOpen(id: string): boolean {
    const progressMs = this.#snapshots.get(id)?.progressMs ?? Number.NEGATIVE_INFINITY;
    if (this.#options.nowMs() - progressMs >= snapshotStallTimeoutMs) this.#snapshots.delete(id);
    return this.#snapshots.has(id);
  }

  receiveSnapshot(
    at: { readonly id: string; readonly offset: number; readonly data: Uint8Array },
    done: (ok: boolean) => void,
  ): void {
    this.#options.scheduleIo(() => {
      const before = this.#getReceived(at.id);
      if (before.length !== at.offset) return done(false);
      this.#received = { id: at.id, bytes: Buffer.concat([before, at.data]) };
      done(true);
    });
  }

  receivedBytes(id: string): number {
    return this.#getReceived(id).length;
  }

  #getReceived(id: string): Uint8Array {
    return this.#received?.id === id ? this.#received.bytes : new Uint8Array(0);
  }

  installSnapshot(meta: SnapshotMeta, done: (ok: boolean) => void): void {
    const state = decodeKeyValueState(this.#getReceived(meta.id));
    this.#received = undefined;
    if (state === undefined || state.index !== meta.index) return done(false);
    this.#installing = { state, meta };
    this.#options.scheduleBulkIo(() => {
      // A concurrent restore has already advanced the state to or past the snapshot.
      if (this.#state.index >= meta.index) {
        this.#installing = undefined;
        return done(false);
      }
      this.#switchToSnapshot();
      this.#options.onInstall(state, meta);
      done(true);
    });
  }

  installedSnapshot(): SnapshotMeta | undefined {
    return this.#disk.installed;
  }

  /**
   * Simulates a crash that loses a random number of the newest unsynced entries. A snapshot install or backup restore
   * in progress either completes or is discarded.
   */
  crash(random: SeededRandom): void {
    const { meta } = this.#installing ?? {};
    if (meta !== undefined && meta.index > this.#state.index && random.chance(0.5)) this.#switchToSnapshot();
    else if (this.#restoring?.index === this.#state.index + 1 && random.chance(0.5)) {
      applyEntry(this.#state, this.#restoring);
      this.#markSynced(cloneKeyValueState(this.#state));
      this.#options.onRestored(this.#restoring, this.#state);
    }
    const { unsynced } = this.#disk;
    const survived = cloneKeyValueState(this.#disk.synced);
    for (const entry of unsynced.slice(0, random.below(unsynced.length + 1))) applyEntry(survived, entry);
    this.#disk.synced = survived;
    this.#disk.unsynced = [];
  }

  #switchToSnapshot(): void {
    if (this.#installing === undefined) return;
    const { state, meta } = this.#installing;
    this.#installing = undefined;
    if ((this.#restoring?.index ?? Number.POSITIVE_INFINITY) <= state.index) this.#restoring = undefined;
    this.#disk.synced = cloneKeyValueState(state);
    this.#disk.unsynced = [];
    this.#disk.installed = meta;
    this.#state = cloneKeyValueState(state);
  }

  #markSynced(state: KeyValueState): void {
    this.#disk.synced = state;
    this.#disk.unsynced = this.#disk.unsynced.filter((entry) => entry.index > state.index);
  }
}
