import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import {
  encodeControlEntry,
  decodeActiveSealConfiguration,
  type PendingRestore,
} from '../../../../apply/control-entry.ts';
import { OutdatedDataError, rejectOutdatedSnapshot } from '../../../../apply/outdated-data.ts';
import type { DiskBudget } from '@lockstep/storage/disk-budget';
import { decryptSnapshotFile } from '@lockstep/storage/snapshot-archive/decrypt-snapshot';
import type { StateDb } from '@lockstep/storage/state-db';
import { downloadRestoreFile } from './download-restore-file.ts';
import { freedSpaceDelayMs, restoreFileRetentionMs } from './limits.ts';
import type { RestoreFileStore } from './restore-file-store.ts';
import { type RestoreResource, spaceGranted } from './restore-resource.ts';
import { RestoreSpace } from './restore-space.ts';

/** Interval at which a node deletes the restore files that it no longer needs. */
const restorePruneIntervalMs = 60_000;
/** Failed downloads of a restore file from all peers, after which a node fetches a peer's restored state instead. */
const restoreDownloadRoundsMax = 3;
/** Delay before retrying a restore after a disk error or when no peer has the file. */
const restoreRetryMs = 1_000;

export interface RestoreInstallerOptions {
  readonly folder: RestoreFileStore;
  readonly state: StateDb;
  readonly diskBudget: DiskBudget;
  /** Returns the cipher that decrypts snapshot files, or undefined while the node is sealed. */
  readonly sealer: () => RecordSealer | undefined;
  /** Returns true while the state is rebuilt from the log, whose later entries may need any of the stored files. */
  readonly isRebuilding: () => boolean;
  /** Called after the snapshot has replaced the state. */
  readonly onRestored: (restored: PendingRestore) => void;
  /** Called when an attempt to download or install the snapshot fails. The attempt is retried. */
  readonly onFailure: (error: unknown) => void;
  /** Called if the snapshot is too old for this build. The installer stops, and the node must exit. */
  readonly onFatal: (error: unknown) => void;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
}

/** Access to the peers from which restore files are downloaded. */
export interface RestorePeerTransport {
  readonly pull: SnapshotDownloader;
  /** Lists the other members, leader first, because it is the most likely to have the file. */
  readonly others: () => readonly NodeId[];
  /** Returns true if another member has reported a state that includes the entry at `index`. */
  readonly isAppliedByPeer: (index: LogIndex) => boolean;
  /** Returns true if a present or future member may still have to apply the entry at `index`. */
  readonly mayBeReplayed: (index: LogIndex) => boolean;
}

/**
 * Installs committed restores on this node.
 *
 * A control entry identifies a saved snapshot by its hash. Each node must have or download that file before it applies
 * later entries. The leader proposes the entry only after a quorum has stored the file, so any surviving quorum has a
 * copy. A node deletes its copy only after it has installed the file, and can then supply its state instead.
 *
 * The new state is built separately and swapped in atomically and durably at the entry's index. A crash before the swap
 * leaves the old state, and replaying the log repeats the restore.
 */
export class RestoreInstaller {
  readonly space: RestoreSpace;
  readonly #options: RestoreInstallerOptions;
  #peers: RestorePeerTransport | undefined;
  #pending: PendingRestore | undefined;
  #isRunning = false;
  #isClosed = false;
  #stopPause: () => void = () => undefined;
  #stopPruning: () => void = () => undefined;
  /** Consecutive attempts in which no peer supplied the pending restore's file. */
  #failedRounds = 0;
  /** Time at which the space that a leader asked for is released, in monotonic milliseconds. */
  #reservedUntilMs = Number.POSITIVE_INFINITY;
  readonly #downloads = new Map<string, Promise<boolean>>();
  /** Retention deadline of each file that a restore may need, by id, in monotonic milliseconds. */
  readonly #retainUntilMs = new Map<string, number>();

  constructor(options: RestoreInstallerOptions) {
    this.#options = options;
    this.space = new RestoreSpace(options.diskBudget);
  }

  get pending(): PendingRestore | undefined {
    return this.#pending;
  }

  /** Attaches the peers once they are available, and resumes any pending restore. */
  connect(peers: RestorePeerTransport): void {
    this.#peers = peers;
    this.#schedulePruning();
    this.wake();
  }

  /**
   * Starts installing a committed restore, superseding any pending one. Later entries must not be applied until it is
   * installed.
   */
  begin(pending: PendingRestore): void {
    // An earlier, unfinished restore may have brought new encryption keys. Keep them unless this one brings its own.
    this.#pending = { ...pending, seal: pending.seal ?? this.#pending?.seal };
    this.#failedRounds = 0;
    this.wake();
  }

  /** Drops the pending restore if a Raft snapshot at `index` already covers it. */
  onSnapshotInstalled(index: LogIndex): void {
    if (this.#pending === undefined || this.#pending.index > index) return;
    this.#pending = undefined;
    this.space.release();
  }

  /** Resumes a pending restore, for example after the node is unsealed. */
  wake(): void {
    if (this.#isRunning || this.#isClosed) return;
    this.#isRunning = true;
    void this.#run();
  }

  /** Serves a peer's request. Returns undefined if the file is unavailable. */
  async read(
    resource: RestoreResource,
    range: { readonly offset: number; readonly bytesMax: number },
  ): Promise<Chunk | undefined> {
    if (resource.kind === 'file') return await this.#options.folder.read({ id: resource.id, ...range });
    // The other responses have one chunk.
    if (range.offset > 0) return { data: new Uint8Array(0), total: range.offset };
    if (resource.kind !== 'space') return (await this.retainFile(resource.id)) ? receipt : undefined;
    const data = Buffer.from(await this.#answerSpaceRequest(resource));
    return { data, total: data.length };
  }

  /**
   * Reserves space for a restore file and its database. If the space is short, first deletes the files of earlier
   * restores. Throws `disk-full` if that is not enough.
   *
   * @param file.id - Undefined for an upload, whose id is not known yet.
   */
  async reserve(file: { readonly id?: string; readonly bytes: number; readonly storedBytes: number }): Promise<void> {
    const { folder, setTimer } = this.#options;
    this.#reservedUntilMs = this.#options.nowMs() + restoreFileRetentionMs;
    try {
      this.space.reserve(file.bytes, file.storedBytes);
    } catch (error) {
      const needed = [file.id, this.#pending?.restore.savedId].filter((id) => id !== undefined);
      if (this.#options.isRebuilding() || !(await folder.keepOnly(new Set(needed)))) throw error;
      await new Promise<void>((resolve) => setTimer(freedSpaceDelayMs, resolve));
      this.space.reserve(file.bytes, file.storedBytes);
    }
  }

  async #answerSpaceRequest({ id, bytes }: { readonly id: string; readonly bytes: number }): Promise<string> {
    try {
      if (bytes === 0) this.space.release();
      else await this.reserve({ id, bytes, storedBytes: this.#options.folder.storedBytes(id) });
      return spaceGranted;
    } catch (error) {
      if (error instanceof LockstepError) return error.message;
      throw error;
    }
  }

  /**
   * Downloads the file if needed and retains it for the duration of a restore. Returns false if no node can supply it.
   */
  retainFile(id: string): Promise<boolean> {
    this.#retainUntilMs.set(id, this.#options.nowMs() + restoreFileRetentionMs);
    const inFlight = this.#downloads.get(id);
    if (inFlight !== undefined) return inFlight;
    const download = this.#fetchIfMissing(id).finally(() => this.#downloads.delete(id));
    this.#downloads.set(id, download);
    return download;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopPause();
    this.#stopPruning();
  }

  async #run(): Promise<void> {
    try {
      for (let pending = this.#pending; pending !== undefined && !this.#isClosed; pending = this.#pending)
        // Exit the loop only if the node is still sealed; unsealing calls `wake`, which restarts the loop. If the node
        // was unsealed during this attempt, that call was ignored, so retry now.
        if (!(await this.#tryInstall(pending)) && this.#options.sealer() === undefined) return;
    } finally {
      this.#isRunning = false;
    }
  }

  /** Makes one attempt to install the snapshot. Returns false if the node is sealed and must be unsealed first. */
  async #tryInstall(pending: PendingRestore): Promise<boolean> {
    try {
      if (await this.retainFile(pending.restore.savedId)) {
        if (this.#options.sealer() === undefined) return false;
        await this.#install(pending);
      } else {
        this.#fallBackToPeerState(pending);
        await this.#pause();
      }
    } catch (error) {
      if (error instanceof OutdatedDataError) {
        this.close();
        this.#options.onFatal(error);
        return true;
      }
      this.#options.onFailure(error);
      // Delete a corrupt local copy, so that the retry downloads the file from a peer.
      if (error instanceof LockstepError && error.code === 'invalid-input')
        await this.#options.folder.remove(pending.restore.savedId);
      await this.#pause();
    }
    return true;
  }

  /**
   * Gives up the local state if the file seems to be gone. The node then fetches a peer's state, as after corruption.
   */
  #fallBackToPeerState({ index }: PendingRestore): void {
    if (++this.#failedRounds < restoreDownloadRoundsMax || this.#peers?.isAppliedByPeer(index) !== true) return;
    // The transfer makes its own reservation, and a small volume cannot hold both.
    this.space.release();
    this.#options.state.integrity.markCorrupt(`it precedes the restore at entry ${index}, whose file no peer supplies`);
  }

  async #install(pending: PendingRestore): Promise<void> {
    const { folder, state, sealer, onRestored } = this.#options;
    const { index, restore } = pending;
    const { savedId } = restore;
    if (this.#pending !== pending) return;
    const bytes = folder.storedBytes(savedId);
    await this.reserve({ id: savedId, bytes, storedBytes: bytes });
    await state
      .restore({
        chunks: this.space.recordInstalled(
          decryptSnapshotFile(folder.savedPath(savedId), sealer, rejectOutdatedSnapshot),
        ),
        control: { index, data: this.#controlRecord(pending) },
        restored: { ...restore, index },
      })
      .finally(() => this.space.release());
    if (this.#pending === pending) this.#pending = undefined;
    onRestored(pending);
    await this.#pruneFiles();
  }

  /**
   * Encodes the seal configuration to store with the restored state: the snapshot's for a forced restore, otherwise the
   * current one.
   */
  #controlRecord({ seal }: PendingRestore): Uint8Array {
    const before = this.#options.state.controlRecord;
    const activeSeal = seal ?? (before === undefined ? undefined : decodeActiveSealConfiguration(before));
    if (activeSeal === undefined)
      throw new LockstepError('failed-precondition', 'a restore without keys needs a cluster that is initialized');
    return encodeControlEntry({ seal: activeSeal, bootstrap: new Uint8Array(0), restore: undefined });
  }

  async #fetchIfMissing(id: string): Promise<boolean> {
    const { folder } = this.#options;
    if (folder.has(id)) return true;
    await this.#pruneFiles();
    for (const from of this.#peers?.others() ?? []) {
      if (this.#isClosed) return false;
      if ((await this.#pullFrom(from, id)) && (await folder.complete(id))) return true;
    }
    return false;
  }

  #schedulePruning(): void {
    if (this.#isClosed) return;
    const { setTimer, onFailure, nowMs } = this.#options;
    this.#stopPruning = setTimer(restorePruneIntervalMs, () => {
      if (this.#reservedUntilMs <= nowMs() && this.#pending === undefined) this.space.release();
      this.#pruneFiles().catch(onFailure);
      this.#schedulePruning();
    });
  }

  /** Deletes restore files that are no longer needed. */
  async #pruneFiles(): Promise<void> {
    const { folder, state, nowMs, isRebuilding } = this.#options;
    if (isRebuilding()) return;
    for (const [id, untilMs] of this.#retainUntilMs) if (untilMs <= nowMs()) this.#retainUntilMs.delete(id);
    const { restored } = state;
    const isNeeded = restored !== undefined && this.#peers?.mayBeReplayed(restored.index) !== false;
    const ids = [
      ...this.#retainUntilMs.keys(),
      this.#pending?.restore.savedId,
      isNeeded ? restored.savedId : undefined,
    ];
    await folder.keepOnly(new Set(ids.filter((id) => id !== undefined)));
  }

  /** Downloads the rest of a file from one peer. Rejects if this node cannot store it, and then deletes its part. */
  async #pullFrom(from: NodeId, id: string): Promise<boolean> {
    const { folder } = this.#options;
    if (this.#peers === undefined) return false;
    let isReserved = false;
    const store = async (chunk: Chunk & { readonly offset: number }): Promise<void> => {
      if (!isReserved) await this.reserve({ id, bytes: chunk.total, storedBytes: chunk.offset });
      isReserved = true;
      this.space.recordWritten(chunk.data.length);
      await folder.receive({ ...chunk, id });
    };
    try {
      const source = { pull: this.#peers.pull, setTimer: this.#options.setTimer, from };
      return await downloadRestoreFile(source, { id, offset: folder.receivedBytes(id), store });
    } catch (error) {
      this.space.release();
      await folder.removePartial(id);
      throw error;
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.#options.setTimer(restoreRetryMs, resolve);
      this.#stopPause = () => {
        stop();
        resolve();
      };
    });
  }
}

interface Chunk {
  readonly data: Uint8Array;
  readonly total: number;
}

const receipt: Chunk = { data: Uint8Array.of(1), total: 1 };
