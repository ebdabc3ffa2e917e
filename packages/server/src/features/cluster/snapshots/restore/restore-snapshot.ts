import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import { decodeSealConfiguration, type SealConfiguration } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry } from '../../../../apply/control-entry.ts';
import { captureRecoveries } from '../../../../apply/recoveries.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { PendingWrites } from '../../../../apply/pending-writes.ts';
import { decryptSnapshotFile } from '@lockstep/storage/snapshot-archive/decrypt-snapshot';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import type { SealController } from '../../../../apply/seal-controller.ts';
import type { StateDb } from '@lockstep/storage/state-db';
import { requestDeadlineMs } from '../../../../limits.ts';
import { freedSpaceDelayMs, restoreInstallTimeoutMs, restoreReplicationTimeoutMs } from './limits.ts';
import { type MemberSpaceOptions, releaseMemberSpace, reserveMemberSpace } from './reserve-member-space.ts';
import type { RestoreFile, RestoreFileStore } from './restore-file-store.ts';
import type { RestoreInstaller } from './restore-installer.ts';
import { checkFactVersion } from '../check-fact-version.ts';
import { replicateRestoreFile } from './replicate-restore-file.ts';
import type { Carryover, RestoreContext, RestoreSteps } from '../../../../request/record-rules.ts';
import type { Secret } from '@lockstep/contract/secret';
import { correctSnapshot, type RestoreTerms } from './correct-snapshot.ts';
import { openSnapshotKeys } from './snapshot-keys.ts';
import { type SnapshotKeys, StagedState } from './staged-state.ts';
import type { EngineRunner } from '../../../../request/runtime-interfaces.ts';

/** Maximum consecutive membership entries for which a restore waits. A new cluster has up to two for each member. */
const awaitedMemberUpdatesMax = 32;

export interface SnapshotRestorerDependencies extends RestoreSteps {
  readonly runtime: EngineRunner;
  readonly clusterId: string;
  readonly state: StateDb;
  readonly sealController: SealController;
  readonly consensus: ConsensusNode;
  readonly pendingWrites: PendingWrites;
  readonly folder: RestoreFileStore;
  readonly restores: RestoreInstaller;
  readonly pull: SnapshotDownloader;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  /** Returns the leader's API address, or undefined if there is no leader. */
  readonly leaderAddress: () => string | undefined;
  /** Returns the current cluster time from the leader, after a quorum has confirmed its leadership. */
  readonly readTime: () => Promise<{ readonly nowMs: number; readonly offsetMs: number }>;
}

export interface RestoreRequest {
  readonly data: AsyncIterable<Uint8Array>;
  /** Approximate size of `data`, if known. A restore that cannot fit is then refused before the upload. */
  readonly expectedBytes?: number | undefined;
  /**
   * Accepts a file that this cluster's keys cannot decrypt, such as one from another cluster or from before a forced
   * restore.
   */
  readonly force: boolean;
  /** SHA-256 of a snapshot that the caller has authenticated with its key shares, in hexadecimal. */
  readonly verifiedId?: string | undefined;
  /** The token that requests the restore. */
  readonly caller?: Secret | undefined;
  /**
   * Returns by how many milliseconds the restore sets the cluster time back. It never goes back beyond the snapshot.
   */
  readonly measureRewindMs?: (() => Promise<number>) | undefined;
  /** Aborted when the client disconnects. Cancels the restore if it has not been proposed yet. */
  readonly signal: AbortSignal;
}

export interface RestoreResult {
  /** Log index at which the state was replaced. */
  readonly index: LogIndex;
  readonly saved: SavedSnapshot;
  /** True if an operator must unseal the nodes with the snapshot's key shares. */
  readonly isSealed: boolean;
  readonly warnings: readonly string[];
}

interface PreparedRestore {
  readonly file: RestoreFile;
  readonly request: RestoreRequest;
  readonly seal: SealConfiguration | undefined;
  /** Undefined if only the snapshot's key shares can decrypt it. */
  readonly keys: SnapshotKeys | undefined;
  readonly context: RestoreContext;
}

/** The cluster time before and after a restore, and the log time with its offset. */
type RestoreTime = Pick<RestoreTerms, 'currentMs' | 'restoredMs' | 'logTimeMs'> & { readonly timeOffsetMs: number };

const unrelatedWarning =
  'the snapshot is from another cluster, so the credentials that ended after it was saved work again; ' +
  'repeat the later revocations, removals and containments';

const createMembershipError = (): LockstepError =>
  new LockstepError(
    'failed-precondition',
    "the cluster's membership is being changed; nothing was restored, try again when that is done",
  );

/**
 * Runs a restore on the leader: verifies the file, corrects it, replicates the result to a quorum, commits the restore
 * entry and waits for local installation.
 */
export class SnapshotRestorer {
  readonly #deps: SnapshotRestorerDependencies;
  #isRestoring = false;

  constructor(deps: SnapshotRestorerDependencies) {
    this.#deps = deps;
  }

  /**
   * Restores a snapshot. Throws `outcome-unknown` if the restore may still take effect. Any other rejection leaves the
   * cluster unchanged.
   */
  async restore(request: RestoreRequest): Promise<RestoreResult> {
    this.#requireReady();
    if (this.#isRestoring)
      throw new LockstepError('failed-precondition', 'another restore is in progress on this node');
    this.#isRestoring = true;
    try {
      return await this.#restore(request);
    } finally {
      this.#isRestoring = false;
      if (this.#deps.restores.pending === undefined) this.#deps.restores.space.release();
    }
  }

  async #restore(request: RestoreRequest): Promise<RestoreResult> {
    const { folder, carryovers, restores } = this.#deps;
    const file = await this.#receive(request);
    const { saved } = file;
    try {
      await restores.retainFile(file.id);
      this.#requireReady();
      await reserveMemberSpace(this.#getMembers(), file);
      const seal = request.force ? this.#buildRestoredSeal(saved) : undefined;
      using opened = await openSnapshotKeys(
        this.#deps,
        { ...file, path: folder.savedPath(file.id) },
        { ...request, seal },
      );
      const { keys, needsShares } = opened;
      const warnings: string[] = [];
      const warn = (message: string): void => void warnings.push(message);
      const context: RestoreContext = { isForced: request.force, needsShares, warn };
      // Each carryover surrounds the later ones and the commit.
      const run = ([carry, ...rest]: readonly Carryover[]): Promise<LogIndex> =>
        carry === undefined ? this.#commit({ file, request, seal, keys, context }) : carry(() => run(rest), context);
      return { index: await run(carryovers), saved, isSealed: needsShares, warnings };
    } catch (error) {
      await this.#abandon(file.id, error);
      throw error;
    }
  }

  /** Frees the space of a file whose restore has failed, unless that restore may still take effect. */
  async #abandon(id: string, error: unknown): Promise<void> {
    if (error instanceof LockstepError && error.code === 'outcome-unknown') return;
    await this.#removeUnlessNeeded(id);
    await releaseMemberSpace(this.#getMembers(), id);
  }

  async #removeUnlessNeeded(id: string): Promise<void> {
    const { folder, state, restores } = this.#deps;
    if (![state.restored?.savedId, restores.pending?.restore.savedId].includes(id)) await folder.remove(id);
  }

  /** Stores the upload, and reserves space for it as it grows. */
  async #receive({ data, force, expectedBytes = 0 }: RestoreRequest): Promise<RestoreFile> {
    const { folder, restores, clusterId } = this.#deps;
    await restores.reserve({ bytes: expectedBytes, storedBytes: 0 });
    return await folder.write(data, {
      validateHeader: (saved) => {
        validateHeader(saved, { clusterId, force });
        this.#requireMembersSupport(saved);
      },
      beforeWrite: async (storedBytes, bytes) => {
        if (storedBytes + bytes > expectedBytes) await restores.reserve({ bytes: storedBytes + bytes, storedBytes });
        restores.space.recordWritten(bytes);
      },
    });
  }

  /** Throws if the file would raise the fact version while a member may be unable to read it. */
  #requireMembersSupport({ factVersion }: SavedSnapshot): void {
    const { state, consensus } = this.#deps;
    if (factVersion <= readFactVersion(state.mountState(rootNamespaceMounts.system))) return;
    const { id, membership, members, reports } = consensus.status();
    const behind = listMemberIds(membership)
      .filter((node) => node !== id && (reports.get(node)?.build.supportedVersion ?? 0) < factVersion)
      .map((node) => members.find((member) => member.node === node)?.name ?? node);
    if (behind.length > 0)
      throw new LockstepError(
        'failed-precondition',
        `the file was saved after an upgrade to fact version ${factVersion}, ` +
          `and these nodes are unreachable or run an older version: ${behind.join(', ')}; ` +
          'upgrade and start them, or restore a snapshot from before the upgrade',
      );
  }

  #getMembers(): MemberSpaceOptions {
    const { consensus, pull, setTimer } = this.#deps;
    return { status: consensus.status(), pull, setTimer };
  }

  /** Returns the leader's address, or undefined if this node is the leader or none is known. */
  getRedirectAddress(): string | undefined {
    return this.#deps.consensus.status().raft.role === 'leader' ? undefined : this.#deps.leaderAddress();
  }

  /** Throws unless this node is the unsealed leader and has no pending restore or joint configuration. */
  #requireReady(): void {
    const { consensus, sealController, restores, leaderAddress } = this.#deps;
    const { raft, membership } = consensus.status();
    if (raft.role !== 'leader') {
      const address = leaderAddress();
      throw new LockstepError(
        'no-leader',
        address === undefined
          ? 'the cluster has no leader at the moment; nothing was changed, try again shortly'
          : `this node is not the leader; send the restore to ${address}`,
      );
    }
    if (sealController.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
    if (restores.pending !== undefined)
      throw new LockstepError('failed-precondition', 'a restore is being installed; wait for it to finish');
    if (membership.votersOutgoing.length > 0) throw createMembershipError();
  }

  /** Returns a text that changes when a node joins, leaves or gets another role. */
  #describeMembers(): string {
    const { voters, learners } = this.#deps.consensus.status().membership;
    return JSON.stringify([voters, learners]);
  }

  /** Builds the seal configuration that a forced restore adopts from the file. */
  #buildRestoredSeal(saved: SavedSnapshot): SealConfiguration {
    const { clusterId, consensus } = this.#deps;
    const fileSeal = decodeSealConfiguration(saved.seal);
    // Automatic key rotation counts the log entries since `keyFromIndex`. Restart that count at this cluster's last log
    // index.
    const keyFromIndex = consensus.status().raft.lastIndex;
    return { ...fileSeal, restoredInto: clusterId, keyFromIndex };
  }

  async #replicate(id: string, signal: AbortSignal): Promise<void> {
    const { consensus, pull, setTimer } = this.#deps;
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(restoreReplicationTimeoutMs)]);
    const membership = (): ReturnType<ConsensusNode['status']>['membership'] => consensus.status().membership;
    const { id: self } = consensus.status();
    if (!(await replicateRestoreFile({ id, self, membership, pull, setTimer, signal: deadline })))
      throw new LockstepError(
        'unavailable',
        'the file did not reach a quorum of nodes; nothing was changed, try again',
      );
  }

  /** Chooses the log time and its offset, so that neither this cluster's log time nor the snapshot's goes back. */
  async #chooseTime(saved: SavedSnapshot, rewindMs: number): Promise<RestoreTime> {
    const { nowMs: currentMs, offsetMs } = await this.#deps.readTime();
    // The restore must be later than every record in the snapshot, or a limited-use credential would count as newer.
    const restoredMs = Math.max(saved.logTimeMs + 1, currentMs - rewindMs);
    const timeOffsetMs = Math.max(saved.timeOffsetMs, currentMs + offsetMs - restoredMs);
    return { currentMs, restoredMs, timeOffsetMs, logTimeMs: restoredMs + timeOffsetMs };
  }

  async #commit(prepared: PreparedRestore): Promise<LogIndex> {
    const { consensus } = this.#deps;
    const { keys, request, context } = prepared;
    await using staging = new AsyncDisposableStack();
    const staged = keys && staging.use(await this.#stage(prepared.file, keys));
    const rewindMs = (await request.measureRewindMs?.()) ?? 0;
    this.#requireReady();
    // A revocation that entered the log after the corrections, and before the restore, would be acknowledged and lost.
    using held = new DisposableStack();
    held.use(consensus.holdTransactions());
    const { lastIndex, term } = consensus.status().raft;
    await this.#waitUntilApplied(lastIndex);
    const recoveries = captureRecoveries(this.#deps.state);
    if (staged === undefined) context.warn(unrelatedWarning);
    const file = staged === undefined ? prepared.file : await this.#correct(prepared, staged, rewindMs);
    try {
      await staging.disposeAsync();
      const members = await this.#distribute(file, request.signal);
      const { logTimeMs: timeMs, timeOffsetMs } = await this.#chooseTime(file.saved, rewindMs);
      this.#requireReady();
      if (consensus.status().raft.isMembershipPending || this.#describeMembers() !== members)
        throw createMembershipError();
      if (consensus.status().raft.term !== term)
        throw new LockstepError('no-leader', 'the leader has changed; nothing was restored, try again');
      const versionOffset = this.#versionOffset(file.saved);
      const restore = { savedId: file.id, timeMs, timeOffsetMs, versionOffset, recoveries, containments: undefined };
      // Nodes ignore a seal configuration unless it is newer than theirs. A rotation or rewrap may have changed theirs
      // while the file was replicated, and so may each entry that is not applied yet.
      const latest =
        (this.#deps.sealController.configuration?.version ?? 0) + consensus.status().raft.lastIndex - lastIndex;
      const seal = prepared.seal && { ...prepared.seal, version: Math.max(prepared.seal.version, latest) + 1 };
      const proposed = this.#propose(
        encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore }),
        context.needsShares,
      );
      held.dispose();
      return await proposed;
    } catch (error) {
      held.dispose();
      if (file !== prepared.file) await this.#abandon(file.id, error);
      throw error;
    }
  }

  /** Builds a temporary database from the file, in the space that is reserved for the restored state. */
  #stage({ id, saved }: RestoreFile, keys: SnapshotKeys): Promise<StagedState> {
    const { folder, restores } = this.#deps;
    const chunks = restores.space.watchStaged(decryptSnapshotFile(folder.savedPath(id), keys.snapshots));
    return StagedState.open({ directory: folder.stagingPath, saved, keys, chunks });
  }

  /** Runs the restore rules, and returns the file to restore. A corrected file takes the place of the uploaded one. */
  async #correct(
    { file, request, context }: PreparedRestore,
    staged: StagedState,
    rewindMs: number,
  ): Promise<RestoreFile> {
    const { consensus, runtime, rules, folder, restores } = this.#deps;
    const { membership, raft } = consensus.status();
    const { isRelated, warnings } = await correctSnapshot(runtime, staged, {
      ...(await this.#chooseTime(file.saved, rewindMs)),
      rules,
      expectedIndex: raft.lastIndex + 1,
      members: listMemberIds(membership),
      caller: request.caller,
    });
    for (const warning of isRelated ? warnings : [unrelatedWarning]) context.warn(warning);
    if (!staged.isChanged) return file;
    await this.#removeUnlessNeeded(file.id);
    const corrected = await folder.write(staged.save());
    await restores.retainFile(corrected.id);
    return corrected;
  }

  /**
   * Waits until a quorum has the file, and each reachable member has room to install it.
   *
   * @returns The members of which a quorum has the file.
   */
  async #distribute(file: RestoreFile, signal: AbortSignal): Promise<string> {
    const { consensus, restores, setTimer } = this.#deps;
    await this.#replicate(file.id, signal);
    const members = this.#describeMembers();
    // Replication takes a while, in which a disk may have filled or a member may have been replaced.
    const reserve = (): Promise<void> => restores.reserve({ id: file.id, bytes: file.bytes, storedBytes: file.bytes });
    await reserve().catch(async () => {
      // The disk budget may still count the temporary database.
      await new Promise<void>((resolve) => setTimer(freedSpaceDelayMs, resolve));
      await reserve();
    });
    await reserveMemberSpace(this.#getMembers(), file);
    this.#requireMembersSupport(file.saved);
    // The leader of a new cluster updates its members' records by itself, which must not fail the restore.
    for (let count = 0; count < awaitedMemberUpdatesMax && consensus.status().raft.isMembershipPending; count++)
      await this.#waitUntilApplied(consensus.status().raft.lastIndex);
    return members;
  }

  #waitUntilApplied(index: LogIndex): Promise<void> {
    const { pendingWrites } = this.#deps;
    return pendingWrites.waits.until<void>(
      performance.now() + requestDeadlineMs,
      (resolve) => pendingWrites.whenApplied(index, resolve),
      (_, reject) =>
        reject(new LockstepError('unavailable', 'earlier writes did not commit; nothing was restored, try again')),
    );
  }

  /** Appends the entry before it returns, and resolves when the restore has taken effect. */
  async #propose(data: Uint8Array, needsShares: boolean): Promise<LogIndex> {
    const { consensus, pendingWrites } = this.#deps;
    const unknown = new LockstepError(
      'outcome-unknown',
      'the restore was proposed but not confirmed, and may still take effect: check the cluster before trying again',
    );
    return await pendingWrites.waits.until<LogIndex>(
      performance.now() + restoreInstallTimeoutMs,
      (resolve, reject) =>
        consensus.proposeControl(data, (outcome) => {
          if (outcome.kind === 'refused')
            reject(
              new LockstepError(
                'no-leader',
                `the restore proposal was rejected (${outcome.reason}); nothing was changed, try again`,
              ),
            );
          else if (outcome.kind === 'unknown') reject(unknown);
          else
            pendingWrites.whenControl(outcome.index, outcome.term, (isOurs) => {
              if (!isOurs)
                reject(
                  new LockstepError(
                    'no-leader',
                    'another log entry replaced the restore; nothing was changed, try again',
                  ),
                );
              // The restore is installed only after a manual unseal, so do not wait for it.
              else if (needsShares) resolve(outcome.index);
              else pendingWrites.whenApplied(outcome.index, () => resolve(outcome.index));
            });
        }),
      (_, reject) => reject(unknown),
    );
  }

  /**
   * Returns the offset that is added to a write's log index to get the written value's version. The offset gives writes
   * after the restore higher versions than any value in the snapshot.
   */
  #versionOffset(saved: SavedSnapshot): number {
    const { state, consensus } = this.#deps;
    const currentOffset = state.restored?.versionOffset ?? 0;
    const newest = saved.index + saved.versionOffset;
    return newest <= consensus.status().raft.lastIndex + currentOffset ? currentOffset : newest;
  }
}

/**
 * Rejects a snapshot whose data format is too new or too old for this build. Also rejects another cluster's snapshot,
 * unless the restore is forced.
 */
function validateHeader(saved: SavedSnapshot, to: { readonly clusterId: string; readonly force: boolean }): void {
  checkFactVersion(saved);
  if (!to.force && saved.clusterId !== to.clusterId)
    throw new LockstepError(
      'failed-precondition',
      `the file belongs to cluster ${saved.clusterId}, not ${to.clusterId}: restore it by force if you have its unseal keys`,
    );
}
