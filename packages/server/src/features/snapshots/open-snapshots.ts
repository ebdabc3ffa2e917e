import type { NodeId } from '@lockstep/contract/ids';
import type { ConsensusNode, DriverStatus } from '@lockstep/core/node';
import type { PullSnapshot, SnapshotSource } from '@lockstep/core/peers/snapshot-transfer';
import type { Host } from '../../request/host.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';
import type { Machine } from '../../apply/machine.ts';
import type { PendingWrites } from '../../apply/pending-writes.ts';
import { RestoreFolder } from './restore/restore-folder.ts';
import { Restorer } from './restore/restore-snapshot.ts';
import { askedFor, Restores } from './restore/restores.ts';
import { SnapshotSaver } from './save-snapshot.ts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';
import type { StateDb } from '@lockstep/storage/state-db';
import { requestDeadlineMs } from '../../limits.ts';
import type { PendingRestore } from '../../apply/control-entry.ts';

// Assembles a node's snapshot save and restore components for open-node.ts.

export interface OpenRestores {
  readonly restores: Restores;
  readonly folder: RestoreFolder;
}

export async function openRestores(of: {
  readonly directory: string;
  readonly state: StateDb;
  readonly keeper: SealKeeper;
  readonly log: Log;
  readonly onRestored: (restored: PendingRestore) => void;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly freeBytes: (directory: string) => Promise<number>;
}): Promise<OpenRestores> {
  const { state, keeper, log, onRestored, setTimer } = of;
  const folder = await RestoreFolder.open(of.directory, of.freeBytes);
  const restores = new Restores({
    folder,
    state,
    sealer: () => keeper.barrier.snapshots(),
    onRestored: (restored) => {
      log.info('restored', { index: restored.index, saved: restored.restore.savedId });
      onRestored(restored);
    },
    onFailure: (error) => log.error('restore-failed', faultFields(error)),
    setTimer,
    nowMs: () => performance.now(),
  });
  return { restores, folder };
}

/** Creates the source from which peers download Raft snapshots and restore files. */
export function snapshotSource(of: {
  readonly machine: Machine;
  readonly restores: Restores;
  readonly log: Log;
}): SnapshotSource {
  const { machine, restores, log } = of;
  return {
    read: (id, offset, bytesMax, done) => {
      const asked = askedFor(id);
      if (asked === undefined) return machine.readSnapshot({ id, offset, bytesMax }, done);
      restores.read(asked, { offset, bytesMax }).then(done, (error: unknown) => {
        log.error('restore-failed', faultFields(error));
        done(undefined);
      });
    },
  };
}

/** Lists the other members, leader first, because it is the most likely to have a restore file. */
export function otherMembers(consensus: ConsensusNode): readonly NodeId[] {
  const { id, membership, raft } = consensus.status();
  const others = [...membership.voters, ...membership.learners].filter((node) => node !== id && node !== raft.leader);
  return raft.leader === 0 || raft.leader === id ? others : [raft.leader, ...others];
}

/** Returns the leader's API address, or undefined if there is no leader or its address is unknown. */
function leaderAddressOf({ raft, members }: DriverStatus): string | undefined {
  const address = members.find(({ node }) => node === raft.leader)?.apiAddress;
  return address === '' ? undefined : address;
}

export interface SnapshotParts extends OpenRestores {
  readonly config: { readonly clusterId: string; readonly node: { readonly name: string } };
  readonly state: StateDb;
  readonly machine: Machine;
  readonly pendingWrites: PendingWrites;
  readonly keeper: SealKeeper;
  readonly consensus: ConsensusNode;
  readonly pull: PullSnapshot;
  readonly host: Host;
  readonly wallMs: () => number;
  readonly setTimer: (ms: number, run: () => void) => () => void;
}

/** Creates the services behind the snapshot save and restore routes. */
export function snapshotsForOperators(parts: SnapshotParts): {
  readonly saver: SnapshotSaver;
  readonly restorer: Restorer;
} {
  const { config, consensus, host, machine } = parts;
  const saver = new SnapshotSaver({
    ...parts,
    factVersion: () => host.factVersion,
    logTimeMs: machine.lastTimeMs,
    nodeName: config.node.name,
    clusterId: config.clusterId,
  });
  const restorer = new Restorer({
    ...parts,
    clusterId: config.clusterId,
    leaderAddress: () => leaderAddressOf(consensus.status()),
    logTimeMs: () => host.confirmRead(performance.now() + requestDeadlineMs),
  });
  return { saver, restorer };
}
