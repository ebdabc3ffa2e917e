import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { LogIndex, rootNamespace } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import type { PullSnapshot } from '@lockstep/core/peers/snapshot-transfer';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { Barrier } from '@lockstep/seal/barrier';
import { openRootKey } from '@lockstep/seal/open-root-key';
import { decodeSealConfiguration, type SealConfiguration, sharesOf } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry } from '../../../apply/control-entry.ts';
import { rootMounts } from '@lockstep/storage/mounts';
import type { PendingWrites } from '../../../apply/pending-writes.ts';
import { openSaved } from '@lockstep/storage/snapshot-archive/open-saved';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import type { SealKeeper } from '../../../apply/seal-keeper.ts';
import type { StateDb } from '@lockstep/storage/state-db';
import { requestDeadlineMs } from '../../../limits.ts';
import { replaceDeadlineMs, restoreCopies, spreadDeadlineMs } from './limits.ts';
import type { RestoreFolder } from './restore-folder.ts';
import type { Restores } from './restores.ts';
import { spreadToQuorum } from './spread.ts';

export interface RestorerParts {
  readonly clusterId: string;
  readonly state: StateDb;
  readonly keeper: SealKeeper;
  readonly consensus: ConsensusNode;
  readonly pendingWrites: PendingWrites;
  readonly folder: RestoreFolder;
  readonly restores: Restores;
  readonly pull: PullSnapshot;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  /** Returns the leader's API address, or undefined if there is no leader. */
  readonly leaderAddress: () => string | undefined;
  /** Returns the leader's log time, confirmed by a quorum. */
  readonly logTimeMs: () => Promise<number>;
}

export interface RestoreAsked {
  readonly data: AsyncIterable<Uint8Array>;
  /**
   * Accepts a file that this cluster's keys cannot decrypt, such as one from another cluster or from before a forced
   * restore.
   */
  readonly force: boolean;
  /** SHA-256 of a snapshot that the caller has authenticated with its key shares, in hexadecimal. */
  readonly verifiedId?: string | undefined;
  /** Aborted when the client disconnects. Cancels the restore if it has not been proposed yet. */
  readonly signal: AbortSignal;
}

export interface RestoreDone {
  /** Log index at which the state was replaced. */
  readonly index: LogIndex;
  readonly saved: SavedSnapshot;
  /** True if the nodes must be unsealed with the snapshot's keys. */
  readonly isSealed: boolean;
}

/**
 * Runs a restore on the leader: verifies the file, replicates it to a quorum, commits the restore entry and waits for
 * local installation.
 */
export class Restorer {
  readonly #parts: RestorerParts;
  #isUnderWay = false;

  constructor(parts: RestorerParts) {
    this.#parts = parts;
  }

  /**
   * Restores a snapshot. Throws `outcome-unknown` if the restore may still take effect. Any other rejection leaves the
   * cluster unchanged.
   */
  async restore(asked: RestoreAsked): Promise<RestoreDone> {
    this.#requireReady();
    if (this.#isUnderWay) throw new LockstepError('failed-precondition', 'another restore is in progress on this node');
    this.#isUnderWay = true;
    try {
      return await this.#restore(asked);
    } finally {
      this.#isUnderWay = false;
    }
  }

  async #restore({ data, force, verifiedId, signal }: RestoreAsked): Promise<RestoreDone> {
    const { folder, clusterId } = this.#parts;
    const { id, saved } = await folder.write(data, (head) => admit(head, { clusterId, force }));
    const seal = await this.#prepare(saved, { id, force, verifiedId, signal }).catch(async (error: unknown) => {
      if (this.#parts.state.restored?.savedId !== id) await folder.remove(id);
      throw error;
    });
    const index = await this.#order({ id, saved, seal });
    return { index, saved, isSealed: seal !== undefined };
  }

  /**
   * Verifies and replicates the file before the restore is proposed. Returns the new seal configuration for a forced
   * restore.
   */
  async #prepare(
    saved: SavedSnapshot,
    of: { readonly id: string } & Pick<RestoreAsked, 'force' | 'verifiedId' | 'signal'>,
  ): Promise<SealConfiguration | undefined> {
    await this.#parts.folder.requireSpace(restoreCopies * saved.bytes);
    const seal = of.force ? this.#foreignSeal(saved) : undefined;
    if (seal === undefined) await this.#requireOpens(of.id, this.#parts.keeper.barrier);
    else if (!(await this.#verifyWithSeal(of.id, seal)) && of.verifiedId !== of.id)
      await this.#verifyWithoutShares(of.id, saved);
    await this.#spread(of.id, of.signal);
    this.#requireReady();
    return seal;
  }

  /** Returns the leader's address, or undefined if this node is the leader or none is known. */
  leaderElsewhere(): string | undefined {
    return this.#parts.consensus.status().raft.role === 'leader' ? undefined : this.#parts.leaderAddress();
  }

  /** Throws unless this node is the unsealed leader and no restore or membership change is pending. */
  #requireReady(): void {
    const { consensus, keeper, restores, leaderAddress } = this.#parts;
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
    if (keeper.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
    if (restores.pending !== undefined)
      throw new LockstepError('failed-precondition', 'a restore is being installed; wait for it to finish');
    if (membership.votersOutgoing.length > 0 || raft.isMembershipPending)
      throw new LockstepError(
        'failed-precondition',
        "the cluster's membership is being changed; nothing was restored, try again when that is done",
      );
  }

  /** Builds the seal configuration that a forced restore adopts from the file. */
  #foreignSeal(saved: SavedSnapshot): SealConfiguration {
    const { clusterId, keeper, consensus } = this.#parts;
    const found = decodeSealConfiguration(saved.seal);
    const version = Math.max(found.version, keeper.configuration?.version ?? 0) + 1;
    // The file's newest key version encrypts this cluster's log from this index on.
    const keyFromIndex = consensus.status().raft.lastIndex;
    return { ...found, version, restoredInto: clusterId, keyFromIndex };
  }

  /**
   * Decrypts the file with its own keys. A forced restore discards the cluster's keys, so a file that doesn't decrypt
   * would leave nothing to serve. Returns false if only key shares can unwrap the file's root key.
   */
  async #verifyWithSeal(id: string, seal: SealConfiguration): Promise<boolean> {
    const { clusterId, keeper } = this.#parts;
    const signal = AbortSignal.timeout(requestDeadlineMs);
    const rootKey = await openRootKey(seal, keeper.autoSeals, signal).catch((cause: unknown) => {
      if (sharesOf(seal) !== undefined) return undefined;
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
      await this.#requireOpens(id, barrier);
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
   * Requires that the cluster's current keyring decrypts the file. The exception is Vault's disaster recovery
   * procedure: a new cluster, which has no mounts to lose, accepts another cluster's file and is unsealed afterwards.
   */
  async #verifyWithoutShares(id: string, saved: SavedSnapshot): Promise<void> {
    const { state, keeper, clusterId } = this.#parts;
    const { mounts } = readMountTable(state.mountState(rootNamespace, rootMounts.system));
    if (mounts.length === 0 && saved.clusterId !== clusterId) return;
    try {
      await this.#requireOpens(id, keeper.barrier);
    } catch (cause) {
      if (!(cause instanceof LockstepError) || cause.code !== 'failed-precondition') throw cause;
      throw new LockstepError(
        'failed-precondition',
        'the snapshot was modified or has other keys than this cluster; nothing was changed. Check it with its key shares (lockstep snapshot restore -force -verify FILE), or restore it into a new cluster',
        { cause },
      );
    }
  }

  /** Decrypts the whole file once, to ensure that every node with the keys can install it. */
  async #requireOpens(id: string, barrier: Barrier): Promise<void> {
    const { folder } = this.#parts;
    const sealer = barrier.snapshots();
    if (sealer === undefined) throw new LockstepError('sealed', 'Vault is sealed');
    const target = `${folder.openedPath(id)}.check`;
    try {
      await openSaved({ path: folder.savedPath(id), target, sealer });
    } finally {
      await rm(target, { force: true });
    }
  }

  async #spread(id: string, signal: AbortSignal): Promise<void> {
    const { consensus, restores, pull, setTimer } = this.#parts;
    await restores.hold(id);
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(spreadDeadlineMs)]);
    const membership = (): ReturnType<ConsensusNode['status']>['membership'] => consensus.status().membership;
    const { id: self } = consensus.status();
    if (!(await spreadToQuorum({ id, self, membership, pull, setTimer, signal: deadline })))
      throw new LockstepError(
        'unavailable',
        'the file did not reach a quorum of nodes; nothing was changed, try again',
      );
  }

  async #order(of: {
    readonly id: string;
    readonly saved: SavedSnapshot;
    readonly seal: SealConfiguration | undefined;
  }): Promise<LogIndex> {
    const { consensus, pendingWrites, logTimeMs } = this.#parts;
    const { id, saved, seal } = of;
    const timeMs = await logTimeMs();
    this.#requireReady();
    const restore = { savedId: id, timeMs, versionOffset: this.#versionOffset(saved) };
    const data = encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore });
    const unknown = new LockstepError(
      'outcome-unknown',
      'the restore was proposed but not confirmed, and may still take effect: check the cluster before trying again',
    );
    return await pendingWrites.waits.until<LogIndex>(
      performance.now() + replaceDeadlineMs,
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
              // A forced restore is installed only after unsealing, so do not wait for it.
              else if (seal !== undefined) resolve(outcome.index);
              else pendingWrites.whenApplied(outcome.index, () => resolve(outcome.index));
            });
        }),
      (_, reject) => reject(unknown),
    );
  }

  /** Returns an offset that keeps the versions of later writes above all versions in the snapshot. */
  #versionOffset(saved: SavedSnapshot): number {
    const { state, consensus } = this.#parts;
    const own = state.restored?.versionOffset ?? 0;
    const newest = saved.index + saved.versionOffset;
    return newest <= consensus.status().raft.lastIndex + own ? own : newest;
  }
}

/** Rejects a file whose header has an unsupported fact version or, unless forced, another cluster's id. */
function admit(saved: SavedSnapshot, to: { readonly clusterId: string; readonly force: boolean }): void {
  if (saved.factVersion > newestFactVersion)
    throw new LockstepError(
      'failed-precondition',
      `the file was saved by version ${saved.program}, with facts of version ${saved.factVersion}; this version knows ${newestFactVersion}`,
    );
  if (!to.force && saved.clusterId !== to.clusterId)
    throw new LockstepError(
      'failed-precondition',
      `the file belongs to cluster ${saved.clusterId}, not ${to.clusterId}: restore it by force if you have its unseal keys`,
    );
}
