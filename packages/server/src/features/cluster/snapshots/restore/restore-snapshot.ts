import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { Barrier } from '@lockstep/seal/barrier';
import { unwrapRootKeyWithAutoSeals } from '@lockstep/seal/open-root-key';
import { decodeSealConfiguration, type SealConfiguration, findShamirSeal } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry } from '../../../../apply/control-entry.ts';
import { captureRecoveries } from '../../../../apply/recoveries.ts';
import { rootNamespaceMounts, clusterMounts } from '@lockstep/storage/mounts';
import type { PendingWrites } from '../../../../apply/pending-writes.ts';
import { decryptSnapshotFile } from '@lockstep/storage/snapshot-archive/decrypt-snapshot';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import type { SealController } from '../../../../apply/seal-controller.ts';
import { SnapshotReader } from '@lockstep/storage/snapshot-file';
import type { StateDb } from '@lockstep/storage/state-db';
import { namespaceCountKey } from '@lockstep/engine-system/namespaces/keys';
import { requestDeadlineMs } from '../../../../limits.ts';
import { awaitedMemberUpdatesMax, restoreInstallTimeoutMs, restoreReplicationTimeoutMs } from './limits.ts';
import { type MemberSpaceOptions, releaseMemberSpace, reserveMemberSpace } from './reserve-member-space.ts';
import type { RestoreFile, RestoreFileStore } from './restore-file-store.ts';
import type { RestoreInstaller } from './restore-installer.ts';
import { checkFactVersion } from '../check-fact-version.ts';
import { replicateRestoreFile } from './replicate-restore-file.ts';
import type { Carryover, RestoreCapture, RestoreContext } from '../../../../request/record-rules.ts';

export interface SnapshotRestorerDependencies {
  readonly clusterId: string;
  readonly state: StateDb;
  readonly sealController: SealController;
  readonly consensus: ConsensusNode;
  readonly pendingWrites: PendingWrites;
  readonly folder: RestoreFileStore;
  readonly restores: RestoreInstaller;
  readonly carryovers: readonly Carryover[];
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
  readonly seal: SealConfiguration | undefined;
  readonly needsShares: boolean;
  /** The members of which a quorum has the file. */
  readonly members: string;
}

const createMembershipError = (): LockstepError =>
  new LockstepError(
    'failed-precondition',
    "the cluster's membership is being changed; nothing was restored, try again when that is done",
  );

/**
 * Runs a restore on the leader: verifies the file, replicates it to a quorum, commits the restore entry and waits for
 * local installation.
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
    const { folder, carryovers } = this.#deps;
    const { force } = request;
    const file = await this.#receive(request);
    const { id, saved } = file;
    const prepared = await this.#prepare(file, request).catch(async (error: unknown) => {
      const needed = [this.#deps.state.restored?.savedId, this.#deps.restores.pending?.restore.savedId];
      if (!needed.includes(id)) await folder.remove(id);
      await releaseMemberSpace(this.#getMembers(), id);
      throw error;
    });
    const { needsShares } = prepared;
    const { nowMs, offsetMs } = await this.#deps.readTime();
    const warnings: string[] = [];
    const savedMs = saved.logTimeMs + saved.timeOffsetMs;
    const context: RestoreContext = {
      isForced: force,
      needsShares,
      isFromOtherCluster: saved.clusterId !== this.#deps.clusterId,
      savedMs,
      ageMs: nowMs + offsetMs - savedMs,
      warn: (message) => void warnings.push(message),
    };
    // Each carryover surrounds the later ones and the commit.
    const run = ([carry, ...rest]: readonly Carryover[], captures: readonly RestoreCapture[]): Promise<LogIndex> =>
      carry === undefined
        ? this.#commit({ ...prepared, id, saved, request, captures })
        : carry((capture) => run(rest, captures.concat(capture ?? [])), context);
    return { index: await run(carryovers, []), saved, isSealed: needsShares, warnings };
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

  /**
   * Verifies and replicates the file before the restore is proposed. For a forced restore, returns the new seal
   * configuration, and sets `needsShares` if operators will have to unseal the cluster with the snapshot's key shares.
   */
  async #prepare(file: RestoreFile, request: RestoreRequest): Promise<PreparedRestore> {
    const { force, verifiedId, signal } = request;
    const { id, saved } = file;
    await this.#deps.restores.retainFile(id);
    this.#requireReady();
    await reserveMemberSpace(this.#getMembers(), file);
    const seal = force ? this.#buildRestoredSeal(saved) : undefined;
    const needsShares = seal !== undefined && !(await this.#verifyWithSeal(id, seal));
    if (seal === undefined) await this.#requireDecrypts(id, this.#deps.sealController.barrier);
    else if (needsShares && verifiedId !== id) await this.#verifyWithoutShares(id, saved);
    await this.#replicate(id, signal);
    const members = this.#describeMembers();
    // Replication takes a while, in which a disk may have filled or a member may have been replaced.
    await this.#deps.restores.reserve({ id, bytes: file.bytes, storedBytes: file.bytes });
    await reserveMemberSpace(this.#getMembers(), file);
    this.#requireMembersSupport(saved);
    this.#requireReady();
    return { seal, needsShares, members };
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

  /**
   * Verifies that the snapshot can be decrypted with the keyring that it contains. A forced restore discards the
   * cluster's keys, so an undecryptable snapshot would make the cluster unusable.
   *
   * @returns False if the check is impossible without key shares.
   */
  async #verifyWithSeal(id: string, seal: SealConfiguration): Promise<boolean> {
    const { clusterId, sealController } = this.#deps;
    const signal = AbortSignal.timeout(requestDeadlineMs);
    const rootKey = await unwrapRootKeyWithAutoSeals(seal, sealController.autoSeals, signal).catch((cause: unknown) => {
      if (findShamirSeal(seal) !== undefined) return undefined;
      throw new LockstepError(
        'failed-precondition',
        `the file's keys are protected by seals that this node can't open (${seal.seals.map(({ name }) => name).join(', ')}); configure one of them on the nodes first`,
        { cause },
      );
    });
    if (rootKey === undefined) return false;
    const barrier = new Barrier({ clusterId, random: randomBytes });
    try {
      barrier.unseal(seal, rootKey);
      await this.#requireDecrypts(id, barrier);
      return true;
    } catch (cause) {
      if (!(cause instanceof LockstepError)) throw cause;
      throw new LockstepError('invalid-input', "the file was modified: its own keys don't decrypt it", { cause });
    } finally {
      barrier.seal();
      rootKey.wipe();
    }
  }

  /**
   * Throws unless the cluster's current keyring can decrypt the snapshot. Skips the check if this cluster has no mounts
   * or namespaces, and the snapshot comes from another cluster. Vault's disaster recovery procedure relies on this
   * exception.
   */
  async #verifyWithoutShares(id: string, saved: SavedSnapshot): Promise<void> {
    const { state, sealController, clusterId } = this.#deps;
    const { mounts } = readMountTable(state.mountState(rootNamespaceMounts.system));
    const hasNamespaces = state.mountState(clusterMounts.namespace).get(namespaceCountKey) !== undefined;
    if (mounts.length === 0 && !hasNamespaces && saved.clusterId !== clusterId) return;
    try {
      await this.#requireDecrypts(id, sealController.barrier);
    } catch (cause) {
      if (!(cause instanceof LockstepError) || cause.code !== 'failed-precondition') throw cause;
      throw new LockstepError(
        'failed-precondition',
        'the snapshot was modified or has other keys than this cluster; nothing was changed. ' +
          'Check it with its key shares (lockstep snapshot restore --force --verify FILE), ' +
          'or restore it into a new cluster',
        { cause },
      );
    }
  }

  /** Decrypts the whole file once, to ensure that every node with the keys can install it. */
  async #requireDecrypts(id: string, barrier: Barrier): Promise<void> {
    const reader = await SnapshotReader.from(
      decryptSnapshotFile(this.#deps.folder.savedPath(id), () => barrier.snapshots()),
    );
    try {
      for await (const _records of reader.records());
    } finally {
      await reader.close();
    }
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
  async #chooseTime(
    saved: SavedSnapshot,
    request: RestoreRequest,
  ): Promise<{ readonly timeMs: number; readonly timeOffsetMs: number }> {
    const { nowMs, offsetMs } = await this.#deps.readTime();
    // The restore must be later than every record in the snapshot, or a limited-use credential would count as newer.
    const clusterTimeMs = Math.max(saved.logTimeMs + 1, nowMs - ((await request.measureRewindMs?.()) ?? 0));
    const timeOffsetMs = Math.max(saved.timeOffsetMs, nowMs + offsetMs - clusterTimeMs);
    return { timeMs: clusterTimeMs + timeOffsetMs, timeOffsetMs };
  }

  async #commit(
    options: PreparedRestore & {
      readonly id: string;
      readonly saved: SavedSnapshot;
      readonly request: RestoreRequest;
      readonly captures: readonly RestoreCapture[];
    },
  ): Promise<LogIndex> {
    const { consensus } = this.#deps;
    const { id, saved, seal, needsShares } = options;
    const time = await this.#chooseTime(saved, options.request);
    // A record that entered the log after the captures, and before the restore, would be acknowledged and lost.
    using held = new DisposableStack();
    held.use(consensus.holdTransactions());
    const { lastIndex, term } = consensus.status().raft;
    await this.#waitUntilApplied(lastIndex);
    const carried = { containments: undefined, recoveries: captureRecoveries(this.#deps.state) };
    for (const capture of options.captures) Object.assign(carried, await capture());
    // The leader of a new cluster updates its members' records by itself, which must not fail the restore.
    for (let count = 0; count < awaitedMemberUpdatesMax && consensus.status().raft.isMembershipPending; count++)
      await this.#waitUntilApplied(consensus.status().raft.lastIndex);
    this.#requireReady();
    if (consensus.status().raft.isMembershipPending || this.#describeMembers() !== options.members)
      throw createMembershipError();
    if (consensus.status().raft.term !== term)
      throw new LockstepError('no-leader', 'the leader has changed; nothing was restored, try again');
    const restore = { savedId: id, ...time, versionOffset: this.#versionOffset(saved), ...carried };
    // Nodes ignore a seal configuration unless it is newer than theirs. A rotation or rewrap may have changed theirs
    // while the file was replicated, and so may each entry that is not applied yet.
    const latest =
      (this.#deps.sealController.configuration?.version ?? 0) + consensus.status().raft.lastIndex - lastIndex;
    const restored = seal && { ...seal, version: Math.max(seal.version, latest) + 1 };
    const data = encodeControlEntry({ seal: restored, bootstrap: new Uint8Array(0), restore });
    const proposed = this.#propose(data, needsShares);
    held.dispose();
    return await proposed;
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
