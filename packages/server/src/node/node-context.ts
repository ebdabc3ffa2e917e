import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import { quarantinedError } from '../disk/disk-errors.ts';
import type { Subscriptions } from '../features/events/subscriptions.ts';
import { isOutside, outsideError } from '../features/cluster/outside.ts';
import { damagedState } from '@lockstep/storage/state-damage';
import type { NodeConfig } from './config.ts';
import type { Host } from '../request/host.ts';
import type { Log } from '../telemetry/log.ts';
import type { Metrics } from '../telemetry/metrics/metrics.ts';
import type { Restorer } from '../features/snapshots/restore/restore-snapshot.ts';
import type { SnapshotSaver } from '../features/snapshots/save-snapshot.ts';
import type { PendingWrites } from '../apply/pending-writes.ts';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import type { SelfUnsealer } from '../features/seals/self-unsealer.ts';
import type { Traces } from '../telemetry/tracing/traces.ts';

/** The components of a running node. */
export interface NodeContext {
  readonly config: NodeConfig;
  readonly keeper: SealKeeper;
  readonly unsealer: SelfUnsealer;
  readonly consensus: ConsensusNode;
  readonly host: Host;
  readonly pendingWrites: PendingWrites;
  readonly metrics: Metrics;
  /** Undefined if tracing is disabled. */
  readonly traces: Traces | undefined;
  readonly log: Log;
  readonly wallMs: () => number;
  /** Returns the reason why this node's state is corrupt, or undefined if it is intact. */
  readonly stateDamage: () => string | undefined;
  readonly saver: SnapshotSaver;
  readonly restorer: Restorer;
  /** Syncs the state to disk and compacts the log up to the synced index. */
  readonly compact: () => Promise<LogIndex>;
  readonly subscriptions: Subscriptions;
}

/** Throws if the node is quarantined, not a member, corrupt, uninitialized or sealed. */
export function requireState(node: Pick<NodeContext, 'consensus' | 'stateDamage' | 'keeper'>): void {
  const quarantine = node.consensus.quarantine();
  if (quarantine !== undefined) throw quarantinedError(quarantine);
  const standing = node.consensus.standing();
  if (isOutside(standing)) throw outsideError(standing);
  const damage = node.stateDamage();
  if (damage !== undefined) throw damagedState(damage);
  if (!node.keeper.isInitialized)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  // Clients match this exact Vault message.
  if (node.keeper.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
}

export function clusterName({ config }: Pick<NodeContext, 'config'>): string {
  return `lockstep-${config.clusterId.slice(0, 8)}`;
}
