import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import { startSnapshotPull } from '@lockstep/core/snapshot/snapshot-pull';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import {
  encodeControlEntry,
  decodeActiveSealConfiguration,
  type PendingRestore,
} from '../../../apply/control-entry.ts';
import { decryptSnapshotFile } from '@lockstep/storage/snapshot-archive/decrypt-snapshot';
import type { StateDb } from '@lockstep/storage/state-db';
import { restoreFileRetentionMs, restoreRetryMs } from './limits.ts';
import type { RestoreFileStore } from './restore-file-store.ts';

export interface RestoreInstallerOptions {
  readonly folder: RestoreFileStore;
  readonly state: StateDb;
  /** Returns the cipher that decrypts snapshot files, or undefined while the node is sealed. */
  readonly sealer: () => RecordSealer | undefined;
  /** Called after the snapshot has replaced the state. */
  readonly onRestored: (restored: PendingRestore) => void;
  /** Called when an attempt to download or install the snapshot fails. The attempt is retried. */
  readonly onFailure: (error: unknown) => void;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
}

/** Access to the peers from which restore files are downloaded. */
export interface RestorePeerTransport {
  readonly pull: SnapshotDownloader;
  /** Lists the other members, leader first, because it is the most likely to have the file. */
  readonly others: () => readonly NodeId[];
}

/**
 * Installs committed restores on this node.
 *
 * A control entry identifies a saved snapshot by its hash. Each node must have or download that file before it applies
 * later entries. The leader proposes the entry only after a quorum has stored the file, so any surviving quorum has a
 * copy.
 *
 * The new state is built separately and swapped in atomically and durably at the entry's index. A crash before the swap
 * leaves the old state, and replaying the log repeats the restore.
 */
export class RestoreInstaller {
  readonly #options: RestoreInstallerOptions;
  #peers: RestorePeerTransport | undefined;
  #pending: PendingRestore | undefined;
  #isRunning = false;
  #isClosed = false;
  #stopPause: () => void = () => undefined;
  readonly #downloads = new Map<string, Promise<boolean>>();
  /** Retention deadline of each file that a restore may need, by id, in monotonic milliseconds. */
  readonly #retainUntilMs = new Map<string, number>();

  constructor(options: RestoreInstallerOptions) {
    this.#options = options;
  }

  get pending(): PendingRestore | undefined {
    return this.#pending;
  }

  /** Attaches the peers once they are available, and resumes any pending restore. */
  connect(peers: RestorePeerTransport): void {
    this.#peers = peers;
    this.wake();
  }

  /**
   * Starts installing a committed restore, superseding any pending one. Later entries must not be applied until it is
   * installed.
   */
  begin(pending: PendingRestore): void {
    // An earlier, unfinished restore may have brought new encryption keys. Keep them unless this one brings its own.
    this.#pending = { ...pending, seal: pending.seal ?? this.#pending?.seal };
    this.wake();
  }

  /** Drops the pending restore if a Raft snapshot at `index` already covers it. */
  onSnapshotInstalled(index: LogIndex): void {
    if (this.#pending !== undefined && this.#pending.index <= index) this.#pending = undefined;
  }

  /** Resumes a pending restore, for example after the node is unsealed. */
  wake(): void {
    if (this.#isRunning || this.#isClosed) return;
    this.#isRunning = true;
    void this.#run();
  }

  /**
   * Serves a peer's request for a chunk of a snapshot file, or for confirmation that this node has stored it. Returns
   * undefined if the file is unavailable.
   */
  async read(
    resource: RestoreTransferResource,
    range: { readonly offset: number; readonly bytesMax: number },
  ): Promise<Chunk | undefined> {
    if (resource.kind === 'file') return await this.#options.folder.read({ id: resource.id, ...range });
    if (range.offset >= receipt.length) return { data: receipt.subarray(receipt.length), total: receipt.length };
    return (await this.retainFile(resource.id)) ? { data: receipt, total: receipt.length } : undefined;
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
        const sealer = this.#options.sealer();
        if (sealer === undefined) return false;
        await this.#install(pending, sealer);
      } else await this.#pause();
    } catch (error) {
      this.#options.onFailure(error);
      // Delete a corrupt local copy, so that the retry downloads the file from a peer.
      if (error instanceof LockstepError && error.code === 'invalid-input')
        await this.#options.folder.remove(pending.restore.savedId);
      await this.#pause();
    }
    return true;
  }

  async #install(pending: PendingRestore, sealer: RecordSealer): Promise<void> {
    const { folder, state, onRestored } = this.#options;
    const { index, restore } = pending;
    const { savedId, timeMs, versionOffset } = restore;
    const target = folder.decryptedPath(savedId);
    const { saved } = await decryptSnapshotFile({ path: folder.savedPath(savedId), target, sealer });
    if (this.#pending !== pending) return;
    await state.restore({
      snapshotPath: target,
      id: saved.snapshotId,
      control: { index, data: this.#controlRecord(pending) },
      restored: { index, savedId, timeMs, versionOffset },
    });
    if (this.#pending === pending) this.#pending = undefined;
    onRestored(pending);
    // Keep the encrypted file, because a lagging peer may still need it.
    await folder.removeDecrypted(savedId);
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

  /** Deletes restore files that are no longer needed. */
  async #pruneFiles(): Promise<void> {
    const { folder, state, nowMs } = this.#options;
    for (const [id, untilMs] of this.#retainUntilMs) if (untilMs <= nowMs()) this.#retainUntilMs.delete(id);
    const retained = [...this.#retainUntilMs.keys(), this.#pending?.restore.savedId, state.restored?.savedId];
    await folder.keepOnly(new Set(retained.filter((id) => id !== undefined)));
  }

  #pullFrom(from: NodeId, id: string): Promise<boolean> {
    const { folder, setTimer, onFailure } = this.#options;
    const peers = this.#peers;
    if (peers === undefined) return Promise.resolve(false);
    const machine = {
      receivedBytes: () => folder.receivedBytes(id),
      receiveSnapshot: (range: { offset: number; data: Uint8Array }, done: (ok: boolean) => void) => {
        folder.receive({ ...range, id }).then(
          () => done(true),
          (error: unknown) => {
            onFailure(error);
            done(false);
          },
        );
      },
    };
    return new Promise((resolve) => {
      startSnapshotPull(
        { pull: peers.pull, machine, setTimer },
        { from, id: formatRestoreFileResourceName(id) },
        resolve,
      );
    });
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

const filePrefix = 'saved/';
const receiptPrefix = 'held/';

/** Returns the resource name for downloading a restore file from a peer. */
export function formatRestoreFileResourceName(id: string): string {
  return `${filePrefix}${id}`;
}

/**
 * Returns the resource name that means "store this restore file". A peer that receives a request for this name
 * downloads the file, then responds with a one-byte acknowledgment.
 */
export function formatRestoreReceiptResourceName(id: string): string {
  return `${receiptPrefix}${id}`;
}

export interface RestoreTransferResource {
  readonly kind: 'file' | 'receipt';
  readonly id: string;
}

interface Chunk {
  readonly data: Uint8Array;
  readonly total: number;
}

const receipt: Uint8Array = Uint8Array.of(1);

/** Parses a restore resource name. Returns undefined for other names, such as Raft snapshot ids. */
export function parseRestoreResource(name: string): RestoreTransferResource | undefined {
  const match = /^(saved|held)\/([0-9a-f]{64})$/.exec(name);
  return match === null ? undefined : { kind: match[1] === 'saved' ? 'file' : 'receipt', id: match[2] ?? '' };
}
