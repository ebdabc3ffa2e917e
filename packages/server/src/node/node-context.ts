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

/** What a node is made of, once it is open. */
export interface NodeContext {
  readonly config: NodeConfig;
  readonly keeper: SealKeeper;
  readonly unsealer: SelfUnsealer;
  readonly consensus: ConsensusNode;
  readonly host: Host;
  readonly pendingWrites: PendingWrites;
  readonly metrics: Metrics;
  /** Undefined where they are off. */
  readonly traces: Traces | undefined;
  readonly log: Log;
  readonly wallMs: () => number;
  /** Why this node's copy of the state can't be used now; undefined while it can. */
  readonly stateDamage: () => string | undefined;
  readonly saver: SnapshotSaver;
  readonly restorer: Restorer;
  /** Makes the state durable and compacts the log up to there. */
  readonly compact: () => Promise<LogIndex>;
  readonly subscriptions: Subscriptions;
}

/** Throws where this node can't read the state now. */
export function requireState(node: Pick<NodeContext, 'consensus' | 'stateDamage' | 'keeper'>): void {
  const quarantine = node.consensus.quarantine();
  if (quarantine !== undefined) throw quarantinedError(quarantine);
  const standing = node.consensus.standing();
  if (isOutside(standing)) throw outsideError(standing);
  const damage = node.stateDamage();
  if (damage !== undefined) throw damagedState(damage);
  if (!node.keeper.isInitialized)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  // Vault's own words: clients match on them.
  if (node.keeper.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
}

export function clusterName({ config }: Pick<NodeContext, 'config'>): string {
  return `lockstep-${config.clusterId.slice(0, 8)}`;
}
