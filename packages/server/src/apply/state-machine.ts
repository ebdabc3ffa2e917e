import { LockstepError } from '@lockstep/contract/errors';
import { type LogIndex, LogIndex as toLogIndex, type MountId, type Term, TimeMs } from '@lockstep/contract/ids';
import type { CommittedEntry, StateMachine } from '@lockstep/core/port';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import type { Barrier } from '@lockstep/seal/barrier';
import type { SealConfiguration } from '@lockstep/seal/seal-configuration';
import { applyTransaction, requireSupportedFactVersion, type TransactionResult } from './apply-transaction.ts';
import {
  decodeControlEntry,
  bootstrapLogPosition,
  decodeActiveSealConfiguration,
  type PendingRestore,
} from './control-entry.ts';
import { appendEvents } from './event-history.ts';
import { applyStepWorkMax } from '../limits.ts';
import type { EventRecord } from './facts.generated.ts';
import { writeLastRecovery } from './last-rollback.ts';
import { internalMountId, rootNamespaceMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { rejectOutdatedState, rejectUnfinishedMove } from './outdated-data.ts';
import type { PendingWrites } from './pending-writes.ts';
import { recordRecovery, writeCarriedRecoveries } from './recoveries.ts';
import type { SealController } from './seal-controller.ts';
import type { LogEntryWriteBuffer, StateDb } from '@lockstep/storage/state-db';
import { decodeTransaction } from './transaction.ts';
import { findEngineForMountId } from './mount-engines.ts';
import { isInWritableNamespace } from './namespace-mounts.ts';
import { readTimeRewinds } from './cluster-time.ts';
import { runUntil, startWorkMeter } from './work.ts';

/**
 * Maximum number of log entries after a restore that may still be encrypted with the pre-restore keys. The leader can
 * append such entries while the restore is being committed.
 */
const logEntriesWithPreRestoreKeysMax = 10_000;
/** Counted work at which a dry run stops. It suffices for the largest KV move. */
const dryRunWorkMax = 48_000;
/** Counted work from which a transaction that exceeds a quota in its dry run is not proposed. */
const earlyRefusalWorkMin = 1_000;

/**
 * Installs snapshot restores once they are committed. Later log entries are not applied until the restore completes.
 */
export interface SnapshotRestoreInstaller {
  readonly pending: PendingRestore | undefined;
  readonly begin: (pending: PendingRestore) => void;
  /** Drops the pending restore if a Raft snapshot at `index` already includes it. */
  readonly onSnapshotInstalled: (index: LogIndex) => void;
}

/** What a transaction would cost if it were applied to the current state. */
export interface DryRun {
  /** In units of `LogEntryWriteBuffer.work`. */
  readonly work: number;
  /** Set if the transaction exceeds a quota, and should not be proposed. */
  readonly refusal?: TransactionResult;
}

/** An entry that is being applied. Nothing of it is visible yet, so it can be dropped and started again. */
interface UnfinishedEntry {
  readonly index: LogIndex;
  readonly writer: LogEntryWriteBuffer;
  readonly steps: Generator<void, void>;
}

const timeKey = 'log-time';

/** The Raft state machine: decrypts committed entries and applies their transactions in log order. */
export class NodeStateMachine implements StateMachine {
  readonly #state: StateDb;
  readonly #barrier: Barrier;
  readonly #sealController: SealController;
  readonly #pendingWrites: PendingWrites;
  readonly #onFatal: (error: unknown) => void;
  readonly #onSealConfiguration: () => void;
  readonly #restores: SnapshotRestoreInstaller;
  readonly #onDivergence: () => void;
  readonly #isLeaderInTerm: (term: Term) => boolean;
  /** Committed seal configuration changes that are stored only after an earlier snapshot restore has completed. */
  #deferredControl: CommittedEntry[] = [];
  #lastTimeMs = 0;
  #timeOffsetMs = 0;
  /** Set if this build does not support the state's fact version. No entry is applied afterwards. */
  #isStateRefused = false;
  /** Dropped whenever the keys or the state may have been replaced. */
  #unfinished: UnfinishedEntry | undefined;
  /** Work since `apply` last yielded. It spans calls, because one event loop turn can have many. */
  #stepWork = 0;

  constructor(options: {
    readonly state: StateDb;
    readonly sealController: SealController;
    readonly pendingWrites: PendingWrites;
    readonly onFatal: (error: unknown) => void;
    readonly onSealConfiguration: () => void;
    readonly restores: SnapshotRestoreInstaller;
    /** Called if another node's state differs and no majority shows which state is correct. */
    readonly onDivergence: () => void;
    /** Returns true if this node is the leader now, and `term` is its current term. */
    readonly isLeaderInTerm: (term: Term) => boolean;
  }) {
    this.#state = options.state;
    this.#sealController = options.sealController;
    this.#barrier = options.sealController.barrier;
    this.#pendingWrites = options.pendingWrites;
    this.#onFatal = options.onFatal;
    this.#onSealConfiguration = options.onSealConfiguration;
    this.#restores = options.restores;
    this.#onDivergence = options.onDivergence;
    this.#isLeaderInTerm = options.isLeaderInTerm;
  }

  readonly encoder = (): ReturnType<StateMachine['encoder']> => this.#barrier.entryEncoder();

  readonly memberSealer = (): ReturnType<StateMachine['memberSealer']> => this.#barrier.memberSealer();

  readonly isAuthentic = ({ index, term, data: sealed }: CommittedEntry): boolean => {
    try {
      this.#barrier.openEntry({ index, term, sealed });
      return true;
    } catch (error) {
      if (error instanceof LockstepError) return false;
      throw error;
    }
  };

  readonly isBootstrapEntry = (control: Uint8Array): boolean => {
    if (this.#sealController.isInitialized || this.isCorrupt()) return false;
    try {
      const { bootstrap, restore, recovery } = decodeControlEntry(control);
      return bootstrap.length > 0 && restore === undefined && recovery === undefined;
    } catch {
      // A peer may have sent a malformed entry. Report it as not being a bootstrap entry, instead of throwing.
      return false;
    }
  };

  readonly lastTimeMs = (): number => this.#lastTimeMs;

  readonly timeOffsetMs = (): number => this.#timeOffsetMs;

  /** Returns the cluster time of the last applied entry. */
  readonly lastClusterTimeMs = (): TimeMs => TimeMs(this.#lastTimeMs - this.#timeOffsetMs);

  readonly appliedIndex = (): LogIndex => this.#state.appliedIndex;

  readonly control = (entry: CommittedEntry): void => {
    if (entry.index <= this.#state.controlIndex) return;
    this.#unfinished = undefined;
    const { seal, restore, recovery } = decodeControlEntry(entry.data);
    // A forced recovery needs no further work here. Raft has already changed the membership, and `#applyRecovery`
    // updates the state later.
    if (recovery !== undefined) return this.#pendingWrites.committed(entry.index, entry.term);
    if (restore !== undefined) {
      // Start the snapshot restore, but do not mark its log entry as processed yet. If the node crashes during the
      // restore, it must replay the log from this entry.
      const deferredSeal = this.#takeDeferredSeal();
      if (seal !== undefined) this.#sealController.replace(seal);
      this.#restores.begin({ index: entry.index, restore, seal: seal ?? deferredSeal });
    } else if (this.#restores.pending === undefined) {
      this.#applyControl(entry);
    } else {
      // The restore needs an unsealed node, and this entry may have retired the keys that would unseal it.
      if (seal !== undefined) this.#sealController.adopt(seal);
      this.#deferredControl.push(entry);
    }
    this.#onSealConfiguration();
    this.#pendingWrites.committed(entry.index, entry.term);
  };

  /**
   * Drops the seal changes that waited for a restore which a later one supersedes. Returns the configuration to store
   * with the later snapshot, or undefined if there was no change.
   */
  #takeDeferredSeal(): SealConfiguration | undefined {
    const hasChange = this.#deferredControl.splice(0).some(({ data }) => decodeControlEntry(data).seal !== undefined);
    return hasChange ? this.#sealController.configuration : undefined;
  }

  #applyDeferredControl(): void {
    if (this.#restores.pending !== undefined) return;
    for (const entry of this.#deferredControl.splice(0))
      if (entry.index > this.#state.controlIndex) this.#applyControl(entry);
  }

  #applyControl(entry: CommittedEntry): void {
    const { seal, bootstrap } = decodeControlEntry(entry.data);
    // If two requests initialize the cluster concurrently, the first in the log wins.
    if (bootstrap.length > 0 && this.#state.controlRecord !== undefined) return;
    // If two seal changes are based on the same version, the first in the log wins.
    const { controlRecord } = this.#state;
    if (
      seal !== undefined &&
      controlRecord !== undefined &&
      seal.version <= decodeActiveSealConfiguration(controlRecord).version
    )
      return;
    this.#state.writeControl(entry.index, entry.data);
    if (seal !== undefined) this.#sealController.adopt(seal);
  }

  /** Marks the snapshot restore at `index` as complete, so that later log entries can be applied. */
  restored({ index }: PendingRestore): void {
    this.#applyDeferredControl();
    if (!this.#sealController.isSealed) this.restoreTime();
    this.#onSealConfiguration();
    this.#pendingWrites.snapshotInstalled(index);
  }

  readonly isCorrupt = (): boolean => this.#state.integrity.corruption !== undefined;

  /**
   * Marks the state as corrupt if there is a gap between the last applied entry and the log, which starts after
   * `index`. The node must then fetch a peer's state.
   */
  checkLogGap(index: LogIndex): void {
    const { appliedIndex, integrity } = this.#state;
    if (appliedIndex < index && !this.isCorrupt())
      integrity.markCorrupt(`it ends at entry ${appliedIndex}, but the log begins after ${index}`);
  }

  readonly checkpoint: NonNullable<StateMachine['checkpoint']> = () => this.#state.integrity.checkpoint();

  readonly digestAt: NonNullable<StateMachine['digestAt']> = (index) => this.#state.integrity.digestAt(index);

  readonly onDigestMismatch: NonNullable<StateMachine['onDigestMismatch']> = ({ index, isOutvoted }) => {
    if (isOutvoted) this.#state.integrity.markCorrupt(`it differs from the majority's state at entry ${index}`);
    else this.#onDivergence();
  };

  readonly apply: StateMachine['apply'] = (entries) => {
    for (const entry of entries) this.#pendingWrites.committed(entry.index, entry.term);
    const unfinished = this.#unfinished;
    this.#unfinished = undefined;
    if (this.#isStateRefused || this.#state.isBehind || !this.#isReadable()) return false;
    // Values would be encrypted with a key that is not stored yet. The pending restore overwrites these entries anyway.
    if (this.#deferredControl.length > 0) return false;
    const pending = this.#restores.pending;
    try {
      for (const entry of entries) {
        if (entry.index >= (pending?.index ?? Number.POSITIVE_INFINITY)) break;
        // Skip entries that were already applied before a restart, or whose changes a snapshot restore has replaced.
        if (entry.index <= this.#state.appliedIndex) continue;
        if (this.#resumeRestore(entry)) return false;
        // A leader's term begins with a no-op entry, so here its state has all that earlier leaders committed.
        if (entry.type === 'noop' && this.#isLeaderInTerm(entry.term))
          rejectUnfinishedMove(this.#state.mountState(rootNamespaceMounts.system));
        const current = unfinished?.index === entry.index ? unfinished : this.#beginEntry(entry);
        if (!this.#continueEntry(current)) return { appliedCount: entries.indexOf(entry) };
      }
    } catch (error) {
      // Corruption was detected while applying. The Raft node fetches a snapshot from a peer and resumes from there.
      if (this.isCorrupt()) return false;
      // Skipping an entry that cannot be decrypted or applied would make this node diverge.
      this.#onFatal(error);
    }
    return pending === undefined;
  };

  /** Applies a transaction to a buffer that is then discarded. Never throws, because the real apply reports errors. */
  dryRun(encoded: Uint8Array): DryRun {
    if (!this.#isReadable()) return { work: 0 };
    const writer = this.#state.beginDryRun();
    const readWork = startWorkMeter(writer);
    try {
      const transaction = decodeTransaction(encoded);
      const context = {
        index: toLogIndex(this.#state.appliedIndex + 1),
        timeMs: TimeMs(Math.max(this.lastClusterTimeMs(), transaction.decidedMs ?? 0)),
        timeOffsetMs: this.#timeOffsetMs,
        restoredIndex: this.#state.restored?.index ?? 0,
      };
      const steps = applyTransaction(writer, transaction, context, resolveEngine);
      const { done, value } = runUntil(steps, () => writer.work >= dryRunWorkMax);
      const isOverQuota = done === true && value.kind === 'conflict' && value.expect.kind === 'quota-exceeded';
      // A small transaction is refused in log order. Its refusal can show that a passcode is right, and so must follow
      // the counts of concurrent wrong guesses.
      if (isOverQuota && writer.work >= earlyRefusalWorkMin) return { work: readWork(), refusal: value };
    } catch {
      // The work until the error is the best estimate.
    }
    return { work: readWork() };
  }

  /**
   * A pending restore with other encryption keys makes the state unreadable. Earlier log entries may no longer decrypt
   * either, and the snapshot overwrites their changes anyway.
   */
  #isReadable(): boolean {
    return !this.#sealController.isSealed && !this.isCorrupt() && this.#restores.pending?.seal === undefined;
  }

  /**
   * Loads the timestamp of the last applied entry from the state. Called after unsealing and after the state is
   * replaced.
   */
  restoreTime(): void {
    this.#unfinished = undefined;
    // The state cannot be read if it is corrupt, or if a pending restore has already replaced the encryption keys.
    if (this.#restores.pending?.seal !== undefined || this.isCorrupt()) return;
    const stored = this.#readInternal(timeKey);
    this.#timeOffsetMs = readTimeRewinds({ get: (key) => this.#readInternal(key) }, this.#state.restored).offsetMs;
    const storedMs = stored === undefined ? 0 : Number(Buffer.from(stored).toString());
    this.#lastTimeMs = Math.max(storedMs, this.#state.restored?.timeMs ?? 0);
    this.#requireKnownFacts();
  }

  /**
   * Restarts the snapshot restore that a log entry requests. Returns false for other entries. A node must repeat a
   * restore if its state was later replaced by an older snapshot from a peer.
   */
  #resumeRestore({ type, index, data }: CommittedEntry): boolean {
    if (type !== 'control') return false;
    const { seal, restore } = decodeControlEntry(data);
    if (restore === undefined) return false;
    // A pending restore is a later one. It supersedes this one, whose file may have been deleted.
    if (this.#restores.pending === undefined) this.#restores.begin({ index, restore, seal });
    return true;
  }

  /** Stops the node if the state uses a fact version that is too new or too old for this build. */
  #requireKnownFacts(): void {
    try {
      const system = this.#state.mountState(rootNamespaceMounts.system);
      requireSupportedFactVersion(readFactVersion(system), rootNamespaceMounts.system);
      if (this.#isBootstrapped()) rejectOutdatedState(system);
    } catch (error) {
      if (this.isCorrupt()) return;
      this.#isStateRefused = true;
      this.#onFatal(error);
    }
  }

  #readInternal(key: string): Uint8Array | undefined {
    try {
      return this.#state.mountState(internalMountId).get(key);
    } catch (error) {
      // Ignore the error if the state is corrupt. The node reads the timestamp again after fetching a snapshot from a
      // peer.
      if (this.isCorrupt()) return undefined;
      throw error;
    }
  }

  #beginEntry(entry: CommittedEntry): UnfinishedEntry {
    const writer = this.#state.beginEntry(entry.index);
    return { index: entry.index, writer, steps: this.#applyEntry(entry, writer) };
  }

  /** Returns false if the step ends before the entry does. */
  #continueEntry(entry: UnfinishedEntry): boolean {
    const readWork = startWorkMeter(entry.writer);
    const { done = false } = runUntil(entry.steps, () => this.#stepWork + readWork() >= applyStepWorkMax);
    this.#stepWork = done ? this.#stepWork + readWork() : 0;
    if (!done) this.#unfinished = entry;
    return done;
  }

  /** Changes nothing but `writer` before its last yield. */
  *#applyEntry(entry: CommittedEntry, writer: LogEntryWriteBuffer): Generator<void, void> {
    const body = this.#open(entry);
    const results: TransactionResult[] = [];
    let events: readonly EventRecord[] = [];
    const { index: restoredIndex = 0, timeMs: restoredMs = 0 } = this.#state.restored ?? {};
    writeCarriedRecoveries(this.#state, writer);
    let logTimeMs = entry.type === 'control' ? this.#applyRecovery(writer, entry) : this.#lastTimeMs;
    let timeOffsetMs = this.#timeOffsetMs;
    if (body !== undefined) {
      logTimeMs = writeLogTime(writer, Math.max(body.timeMs, logTimeMs));
      for (const transaction of body.transactions) {
        yield;
        const context = { index: entry.index, timeMs: TimeMs(logTimeMs - timeOffsetMs), timeOffsetMs, restoredIndex };
        results.push(yield* applyTransaction(writer, decodeTransaction(transaction), context, resolveEngine));
        timeOffsetMs = readTimeRewinds(writer.mount(internalMountId), this.#state.restored).offsetMs;
      }
      // The only control entry with transactions is the bootstrap entry, which sets the first fact version.
      if (entry.type === 'control') rejectOutdatedState(writer.mount(rootNamespaceMounts.system));
      events = results.flatMap((result) => (result.kind === 'applied' ? (result.events ?? []) : []));
      appendEvents(
        writer.mount(rootNamespaceMounts.event),
        { index: entry.index, timeMs: TimeMs(logTimeMs - timeOffsetMs), events },
        { restoredIndex, restoredMs },
      );
    }
    yield* this.#state.storeEntry(entry.index, writer);
    this.#lastTimeMs = logTimeMs;
    this.#timeOffsetMs = timeOffsetMs;
    this.#pendingWrites.entryApplied(entry.index, entry.term, results);
    if (events.length > 0) this.#pendingWrites.events.listener?.onEvents({ index: entry.index, events });
  }

  /** Returns the log time after the control entry. */
  #applyRecovery(writer: LogEntryWriteBuffer, { index, data }: CommittedEntry): number {
    const system = writer.mount(rootNamespaceMounts.system);
    const { recovery } = decodeControlEntry(data);
    recordRecovery(system, recovery);
    // A recovery before the bootstrap entry rolls nothing back, and must not make the state look bootstrapped.
    if (recovery === undefined || !this.#isBootstrapped()) return this.#lastTimeMs;
    // Give the recovery a later timestamp than every earlier log entry, even if the recovering machine's clock is
    // behind.
    const timeMs = writeLogTime(writer, Math.max(recovery.atMs + this.#timeOffsetMs, this.#lastTimeMs + 1));
    writeLastRecovery(writer.mount(internalMountId), { ...recovery, index, timeMs }, this.#state.restored);
    return timeMs;
  }

  #open(entry: CommittedEntry): { readonly timeMs: number; readonly transactions: readonly Uint8Array[] } | undefined {
    switch (entry.type) {
      case 'transactions':
        return this.#openTransactions(entry);
      case 'control': {
        const { bootstrap } = decodeControlEntry(entry.data);
        if (bootstrap.length === 0 || this.#isBootstrapped()) return undefined;
        return this.#barrier.openEntry({ ...bootstrapLogPosition, sealed: bootstrap });
      }
      case 'noop':
      case 'membership':
        return undefined;
      default:
        return entry.type satisfies never;
    }
  }

  /**
   * Decrypts a log entry's transactions. Returns undefined if the entry must be skipped.
   *
   * Restoring another cluster's snapshot replaces the encryption keys. The leader uses the old keys until the restore
   * commits, so the next few entries may not decrypt. Every node skips them, because they are based on the discarded
   * state.
   */
  #openTransactions({ index, term, data }: CommittedEntry): ReturnType<Barrier['openEntry']> | undefined {
    try {
      return this.#barrier.openEntry({ index, term, sealed: data });
    } catch (error) {
      const restoredIndex = this.#state.restored?.index ?? Number.NEGATIVE_INFINITY;
      const hasOtherKeys = (this.#sealController.configuration?.restoredInto ?? '') !== '';
      const mayPredateRestore = hasOtherKeys && index - restoredIndex <= logEntriesWithPreRestoreKeysMax;
      if (error instanceof LockstepError && error.code !== 'sealed' && mayPredateRestore) return undefined;
      throw error;
    }
  }

  /**
   * Returns true if the cluster is bootstrapped. Reads only the state, so the result is the same on every node and on
   * replay.
   */
  #isBootstrapped(): boolean {
    const hasLogTime = this.#state.mountState(internalMountId).get(timeKey) !== undefined;
    return hasLogTime || this.#state.restored !== undefined;
  }

  /** Returns the fact version that the cluster uses, or 0 if the state is unreadable. */
  readonly neededVersion = (): number =>
    this.#isReadable() ? readFactVersion(this.#state.mountState(rootNamespaceMounts.system)) : 0;

  readonly installedSnapshot = (): ReturnType<NonNullable<StateMachine['installedSnapshot']>> =>
    this.#state.installedSnapshot;

  readonly spaceShortage: NonNullable<StateMachine['spaceShortage']> = () => this.#state.spaceShortage.current;
  readonly takeSnapshot: StateMachine['takeSnapshot'] = (reader, done) => this.#state.sender.open(reader, done);
  readonly readSnapshot: StateMachine['readSnapshot'] = (at, done) => this.#state.sender.read(at, done);
  readonly receiveSnapshot: StateMachine['receiveSnapshot'] = (at, done) => this.#state.receiveSnapshot(at, done);
  readonly receivedBytes: StateMachine['receivedBytes'] = (id) => this.#state.receivedBytes(id);

  readonly installSnapshot = (meta: SnapshotMeta, done: (ok: boolean) => void): void => {
    this.#unfinished = undefined;
    this.#state.installSnapshot(meta, (installed) => {
      if (installed) {
        const control = this.#state.controlRecord;
        if (control !== undefined) this.#sealController.adopt(decodeActiveSealConfiguration(control));
        this.#restores.onSnapshotInstalled(toLogIndex(meta.index));
        this.#applyDeferredControl();
        this.#onSealConfiguration();
        if (!this.#sealController.isSealed) this.restoreTime();
        this.#pendingWrites.snapshotInstalled(toLogIndex(meta.index));
      }
      done(installed);
    });
  };
}

function writeLogTime(writer: LogEntryWriteBuffer, timeMs: number): TimeMs {
  writer.mount(internalMountId).put(timeKey, Buffer.from(String(timeMs)));
  return TimeMs(timeMs);
}

function resolveEngine(writer: LogEntryWriteBuffer, mount: MountId): ReturnType<typeof findEngineForMountId> {
  if (!isInWritableNamespace(writer, mount)) return undefined;
  return findEngineForMountId(mount, writer.mount(getSiblingMounts(mount).system));
}
