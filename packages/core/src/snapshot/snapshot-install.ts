import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { EntryApplier } from '../state/apply-feed.ts';
import type { StateMachine } from '../port.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership, Message, SnapshotMeta } from '../raft/types.ts';
import type { SnapshotDownload } from './snapshot-pull.ts';

type SnapshotMessage = Extract<Message, { type: 'snapshot' }>;

/** Downloads a snapshot into the state machine's `receiveSnapshot`. Calls `done(true)` once it is complete. */
export type SnapshotPuller = (
  offer: { readonly from: NodeId; readonly meta: SnapshotMeta },
  done: (ok: boolean) => void,
) => SnapshotDownload;

export interface SnapshotInstallerOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly machine: StateMachine;
  readonly feed: EntryApplier;
  readonly membership: () => Membership;
  readonly pull: SnapshotPuller;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
  readonly enter: (run: () => void) => void;
  /** Called after the state is durably replaced by a snapshot at `index`. */
  readonly onStateReplaced: (index: LogIndex) => void;
}

type InstallState =
  | { readonly step: 'none' }
  /** `fallback` is the latest offer of another snapshot, which is downloaded if this one fails. */
  | (SnapshotDownload & { readonly step: 'pulling'; readonly meta: SnapshotMeta; readonly fallback?: SnapshotMessage })
  /**
   * A snapshot is being downloaded to replace a corrupt state. It may be older than that state. The log is kept if it
   * contains the snapshot's index.
   */
  | { readonly step: 'replacing'; readonly cancel: () => void }
  | { readonly step: 'installing'; readonly meta: SnapshotMeta }
  /** The state has been replaced, but the log has not been reset yet. */
  | { readonly step: 'installed'; readonly meta: SnapshotMeta };

/**
 * Installs snapshots on a follower in three steps:
 * 1. Download the snapshot.
 * 2. Atomically replace the state and record the snapshot's log position.
 * 3. Reset the Raft log.
 *
 * `recoverStartupState` handles a crash between steps 2 and 3.
 */
export class SnapshotInstaller {
  readonly #options: SnapshotInstallerOptions;
  /** Peers whose snapshot of another epoch has been logged. */
  readonly #forgers = new Set<NodeId>();
  #install: InstallState = { step: 'none' };
  installedCount = 0;

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
  }

  /** Whether the log and the state are temporarily inconsistent. The node must not campaign during this time. */
  get isInstalling(): boolean {
    return this.#install.step === 'installing' || this.#install.step === 'installed';
  }

  /**
   * Handles the leader's offer of a snapshot. If this node has already committed past it, nothing is downloaded and
   * Raft replies with its commit index.
   */
  handleOffer(message: SnapshotMessage): void {
    const { core, feed, machine, log } = this.#options;
    const { meta, from } = message;
    if (meta.index <= core.commit) return core.step(message);
    // Refuse the snapshot if the state machine does not implement `installedSnapshot`. Crash recovery needs that
    // method.
    if (machine.installedSnapshot === undefined) return log('snapshot-refused', { index: meta.index, from });
    if (!this.#checkEpoch(from, meta)) return;
    if (this.isBusy) return this.#deferOffer(message);
    if (feed.applied >= meta.index) return this.#handleInstalled(meta, true);
    const download = this.#options.pull({ from, meta }, (ok) => this.#handlePulled(meta, ok));
    this.#install = { step: 'pulling', meta, ...download };
  }

  /** Whether a snapshot is being downloaded or installed. */
  get isBusy(): boolean {
    return this.#install.step !== 'none';
  }

  /**
   * Replaces a corrupt state with a peer's snapshot, even an older one. Later entries are replayed from the local log.
   */
  replaceState(offer: { readonly from: NodeId; readonly meta: SnapshotMeta }, done: (ok: boolean) => void): void {
    const { pull, feed, machine, enter } = this.#options;
    const { from, meta } = offer;
    if (!this.#checkEpoch(from, meta)) return done(false);
    const { cancel } = pull(offer, (hasAll) => {
      if (this.#install.step !== 'replacing' || this.#install.cancel !== cancel) return;
      if (!hasAll) {
        this.#install = { step: 'none' };
        return done(false);
      }
      this.#install = { step: 'installing', meta };
      feed.pause();
      machine.installSnapshot(meta, (installed) =>
        enter(() => {
          if (installed) this.#handleStateReplaced(meta.index);
          this.#handleInstalled(meta, installed);
          if (installed) feed.resume();
          done(installed);
        }),
      );
    });
    this.#install = { step: 'replacing', cancel };
  }

  /** Tells Raft about an installed snapshot once a leader is known. Call once per loop iteration. */
  deliver(): void {
    if (this.#install.step !== 'installed') return;
    const { core, feed, id } = this.#options;
    const { meta } = this.#install;
    if (core.commit < meta.index) {
      if (core.leader === 0 || core.leader === id) return;
      // Attribute the snapshot to the current leader, even if an earlier leader sent it. This is safe because snapshots
      // hold only committed data.
      core.step({ type: 'snapshot', from: core.leader, to: id, term: core.term, meta });
      if (core.commit < meta.index) return;
    }
    this.#install = { step: 'none' };
    feed.unpause();
  }

  close(): void {
    if (this.#install.step === 'pulling' || this.#install.step === 'replacing') this.#install.cancel();
    this.#install = { step: 'none' };
  }

  /**
   * Returns false for a snapshot that would change the epoch of a node that has joined. A recovery excludes all nodes
   * but its own, so such a snapshot is forged. The node would issue a proof of that epoch, and fence its cluster.
   */
  #checkEpoch(from: NodeId, meta: SnapshotMeta): boolean {
    const { core, membership, log } = this.#options;
    const epoch = meta.membership.memberList?.epoch ?? 0;
    if (core.lastIndex === 0 || epoch === (membership().memberList?.epoch ?? 0)) return true;
    if (!this.#forgers.has(from)) log('snapshot-refused', { index: meta.index, from, epoch });
    this.#forgers.add(from);
    return false;
  }

  /**
   * Handles an offer that arrives while another snapshot is in progress. A download continues for as long as it works,
   * even from a former leader, so that frequent elections cannot keep a large transfer from finishing.
   */
  #deferOffer(message: SnapshotMessage): void {
    const install = this.#install;
    if (install.step !== 'pulling' || install.meta.id === message.meta.id) return;
    this.#install = { ...install, fallback: message };
    install.stopRetrying();
  }

  #handlePulled(meta: SnapshotMeta, ok: boolean): void {
    if (this.#install.step !== 'pulling' || this.#install.meta !== meta) return;
    const { feed, machine, enter } = this.#options;
    const { fallback } = this.#install;
    // Abandon the snapshot if the download failed, or if the state machine reached the snapshot's index during the
    // download.
    if (!ok || feed.applied >= meta.index) {
      this.#install = { step: 'none' };
      if (fallback !== undefined) this.handleOffer(fallback);
      return;
    }
    this.#install = { step: 'installing', meta };
    feed.pause();
    machine.installSnapshot(meta, (installed) => enter(() => this.#handleInstalled(meta, installed)));
  }

  #handleInstalled(meta: SnapshotMeta, ok: boolean): void {
    const { feed } = this.#options;
    if (!ok) {
      this.#install = { step: 'none' };
      return feed.unpause();
    }
    if (feed.applied < meta.index) this.#handleStateReplaced(meta.index);
    this.#install = { step: 'installed', meta };
    this.deliver();
  }

  #handleStateReplaced(index: LogIndex): void {
    this.installedCount++;
    this.#options.feed.replaced(index);
    this.#options.onStateReplaced(index);
  }
}
