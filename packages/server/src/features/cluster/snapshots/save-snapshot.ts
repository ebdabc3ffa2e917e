import { LockstepError } from '@lockstep/contract/errors';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import type { ConsensusNode } from '@lockstep/core/node';
import { encodeSealConfiguration } from '@lockstep/seal/seal-configuration';
import type { SnapshotFileStream } from '@lockstep/storage/snapshot-archive/archive';
import { type ChunkSealer, encryptSnapshot } from '@lockstep/storage/snapshot-archive/encrypt-snapshot';
import type { StateDb } from '@lockstep/storage/state-db';
import type { StateView } from '@lockstep/storage/state-view';
import type { SealController } from '../../../apply/seal-controller.ts';
import { version } from '../../../version.ts';

/** Maximum concurrent snapshot saves per node, because each reads the disk at full speed. */
export const concurrentSnapshotSavesMax = 2;

export interface SnapshotSaverDependencies {
  readonly state: StateDb;
  readonly sealController: SealController;
  readonly consensus: ConsensusNode;
  readonly factVersion: () => number;
  readonly logTimeMs: () => number;
  readonly timeOffsetMs: () => number;
  readonly wallMs: () => number;
  readonly nodeName: string;
  readonly clusterId: string;
}

/**
 * An encrypted snapshot file that is being streamed to a client. Iteration throws if the node is sealed, the state is
 * replaced or corrupt, the disk is almost full, or the client has stalled.
 */
export interface SavedSnapshotStream extends SnapshotFileStream {
  /** The file's header, without the totals. */
  readonly saved: SavedSnapshot;
  /** Closes the view of the state. The caller must always call this. */
  readonly close: () => Promise<void>;
}

/** Saves snapshots of this node's state, with limited concurrency. */
export class SnapshotSaver {
  readonly #deps: SnapshotSaverDependencies;
  #inFlight = 0;

  constructor(deps: SnapshotSaverDependencies) {
    this.#deps = deps;
  }

  /**
   * Returns an encrypted snapshot of the current state as a stream, without a file. The caller must first
   * confirm that the local state is up to date. The stream counts toward the concurrency limit until its view closes.
   *
   * @throws {LockstepError} `sealed`, `rate-limited` above `concurrentSnapshotSavesMax`, or an error of
   * `StateDb.openView`.
   */
  async save(): Promise<SavedSnapshotStream> {
    if (this.#inFlight >= concurrentSnapshotSavesMax)
      throw new LockstepError(
        'rate-limited',
        `${concurrentSnapshotSavesMax} snapshots are being saved from this node already`,
      );
    const { state, sealController } = this.#deps;
    this.#inFlight++;
    let view: StateView | undefined;
    try {
      const { seal, requireKeys } = pinSnapshotKey(sealController);
      view = await state.openView('a backup');
      view.signal.throwIfAborted();
      const saved = buildHeader(this.#deps, view);
      const file = encryptSnapshot({ view, saved, seal, requireKeys });
      view.signal.addEventListener('abort', () => this.#inFlight--);
      return { ...file, saved, close: async () => await view?.close() };
    } catch (error) {
      this.#inFlight--;
      await view?.close();
      throw error;
    }
  }
}

function buildHeader(deps: SnapshotSaverDependencies, { header }: StateView): SavedSnapshot {
  const { consensus, sealController } = deps;
  const barrier = sealController.barrier.state;
  if (barrier.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
  return {
    clusterId: deps.clusterId,
    index: header.applied,
    // A restore does not use the term, so a compaction while the view opened must not fail the save.
    term: consensus.termAt(header.applied) ?? consensus.status().raft.term,
    logTimeMs: deps.logTimeMs(),
    timeOffsetMs: deps.timeOffsetMs(),
    savedMs: deps.wallMs(),
    factVersion: deps.factVersion(),
    program: version,
    node: deps.nodeName,
    seal: encodeSealConfiguration(barrier.configuration),
    versionOffset: header.restored?.versionOffset ?? 0,
    snapshotId: '',
    bytes: 0,
    records: 0,
  };
}

/**
 * Returns a cipher for the key version that is active now. A forced restore has only the keyring in the file's header,
 * so a rotation during the download must not change the key.
 */
function pinSnapshotKey({ barrier }: SealController): { readonly seal: ChunkSealer; readonly requireKeys: () => void } {
  const sealer = barrier.snapshots();
  if (sealer === undefined || barrier.state.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
  const { activeVersion } = barrier.state.keyring;
  // Each unseal creates a new sealer. After a forced restore, that sealer has another cluster's keys.
  const requireKeys = (): void => {
    if (barrier.snapshots() !== sealer) throw new LockstepError('sealed', 'Vault is sealed');
  };
  return {
    requireKeys,
    seal: (associatedData, plaintext) => sealer.startBatch(activeVersion).seal(associatedData, plaintext),
  };
}
