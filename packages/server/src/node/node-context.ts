import type { Capability } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, TimeMs } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import { quarantinedError } from '../disk/disk-errors.ts';
import type { Subscriptions } from '../features/events/subscriptions.ts';
import { isOutside, outsideError } from '../features/cluster/outside.ts';
import { askerOf } from '../request/gate.ts';
import { damagedState } from '@lockstep/storage/state-damage';
import { requireAllowed } from '../request/require-allowed.ts';
import { chargeFailure, spendUse } from '../request/token-uses.ts';
import type { NodeConfig } from './config.ts';
import type { DoorRequest } from '../request/door.ts';
import type { Host } from '../request/host.ts';
import type { Log } from '../telemetry/log.ts';
import type { Metrics } from '../telemetry/metrics/metrics.ts';
import type { Restorer } from '../features/snapshots/restore/restore-snapshot.ts';
import type { SnapshotSaver } from '../features/snapshots/save-snapshot.ts';
import type { PendingWrites } from '../apply/pending-writes.ts';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import type { SelfUnsealer } from '../features/seals/self-unsealer.ts';
import type { Traces } from '../telemetry/tracing/traces.ts';
import { deadlineOf } from '../apply/wait.ts';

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

/**
 * For what a node answers by itself but not to everyone: throws `denied` unless the token's policies allow it. Then the request's
 * audit line is written, and a token with a bounded number of uses has spent one. Answers the cluster's time.
 */
export async function requireCapability(
  node: NodeContext,
  request: DoorRequest,
  capabilities: readonly Capability[],
): Promise<TimeMs> {
  if (node.keeper.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
  if (request.token === undefined) throw new LockstepError('denied', 'missing client token');
  const deadline = deadlineOf(request, performance.now());
  const now = await node.host.confirmRead(deadline);
  const asker = askerOf(node.host, request, now);
  try {
    if (asker === undefined) throw new LockstepError('denied', 'permission denied');
    requireAllowed(node.host, request, {
      acl: asker.acl,
      now,
      anyOf: capabilities.filter((capability) => capability !== 'sudo'),
      needsSudo: capabilities.includes('sudo'),
      canWrap: false,
    });
  } catch (error) {
    throw await chargeFailure(node.host, request, { now, deadline }, error);
  }
  const { token } = asker;
  await node.host.audit.beginLocal(request, token);
  await spendUse(node.host, token, deadline);
  return now;
}
