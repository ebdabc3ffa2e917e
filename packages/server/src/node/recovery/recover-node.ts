import { randomBytes } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { forceSingleNodeMembership, type ForceMembershipPlan } from '@lockstep/core/log/force-level-log';
import type { LogIdentity } from '@lockstep/core/log/log-records';
import { syncedLogStateFileName } from '@lockstep/core/log/synced-log-state-file';
import type { MemberConfig, NodeConfig } from '../config/config.ts';
import { readStartConfig } from '../config/read-config.ts';
import { encodeControlEntry } from '../../apply/control-entry.ts';
import type { Recovery } from '@lockstep/contract/log.generated';
import { DataDirectory } from '../../disk/data-directory.ts';
import { openPromotionFiles } from '../../disk/promotion-files.ts';
import { readQuarantineReason } from '../../disk/quarantine-file.ts';
import { NodeIdentityStore } from '../bootstrap/node-identity.ts';
import { dropReplacedIdentity } from '../bootstrap/rejoin-cluster.ts';
import { RestoreFileStore } from '../../features/cluster/snapshots/restore/restore-file-store.ts';
import { CorruptionMarker } from '@lockstep/storage/corruption-marker';
import { inspectCurrentDatabase } from '@lockstep/storage/state-directory';
import { version } from '../../version.ts';
import { planRecovery, type RecoveryPlan } from './plan-recovery.ts';
import { probeMembers } from './probe-members.ts';

/**
 * Maximum size of the recovery command line recorded in the log. Fits two paths and the names of nine surviving nodes.
 */
export const recoveryCommandBytesMax = 2048;
/** Size of an epoch's random ID. It has to differ only among the recoveries of one cluster. */
const epochIdBytes = 8;

export type RecoveryConfigFileOrDirectory =
  /** Selects the node by its configuration file. */
  | { readonly configFile: string }
  /** Selects the node by its data directory. */
  | { readonly directory: string };

export interface RecoverOptions {
  readonly target: RecoveryConfigFileOrDirectory | { readonly config: NodeConfig };
  /** The standby region that has elected this node. The election replaces the probes of the members. */
  readonly promotedRegion?: string;
  /** Ids or names of the other nodes that still exist. */
  readonly surviving: readonly string[];
  /** Whether to recover a node that an earlier recovery excluded. */
  readonly allowsFenced?: boolean;
  /** If false, only the plan is returned and nothing is changed. */
  readonly isConfirmed: boolean;
  /** Local time, recorded in the log with the command line and the `user@host` that ran it. */
  readonly nowMs: number;
  readonly command: string;
  readonly by: string;
  /** User id of this process, or undefined on platforms without user ids. */
  readonly uid: number | undefined;
}

export interface RecoveryResult extends RecoveryPlan {
  readonly clusterId: string;
  readonly dataDirectory: string;
  /** Approximate time of the last write to the Raft log, taken from a file modification time. */
  readonly lastWrittenMs: number;
  readonly isDone: boolean;
}

/**
 * Recovers from a permanent loss of quorum by atomically making a stopped node the only member. A new log entry records
 * the recovery. Without `isConfirmed`, only returns the plan. The plan includes a probe of each old member.
 *
 * @throws {LockstepError} `failed-precondition` if the node is running, its disk is rolled back or corrupt, or
 * `planRecovery` rejects a confirmed recovery. Nothing is changed in these cases.
 */
export async function recoverNode(options: RecoverOptions): Promise<RecoveryResult> {
  const { target, surviving, isConfirmed, allowsFenced = false } = options;
  if (Buffer.byteLength(options.command) > recoveryCommandBytesMax)
    throw new LockstepError('invalid-input', `the command has more than ${recoveryCommandBytesMax} bytes`);
  const { directory, identity, members } = resolveTarget(target);
  requireOwner(directory, options.uid);
  const dataDirectory = await DataDirectory.open(directory);
  dataDirectory.requireState();
  const { node, clusterId } = identity;
  const found: { plan?: RecoveryPlan } = {};
  const initialMembers = members.map(({ id, peerAddress: address, ...member }) => ({ node: id, address, ...member }));
  await forceSingleNodeMembership({
    directory: dataDirectory.logDirectory,
    clusterId,
    node,
    initialMembers,
    decide: async (forcePlan) => {
      const disk = await inspectDisk(dataDirectory, identity, forcePlan);
      // Probe this node's own address too, because this disk may be a copy of a running node's.
      const { after, leftBehind } = forcePlan.forced;
      const probed = options.promotedRegion === undefined ? [...(after.memberList?.members ?? []), ...leftBehind] : [];
      const probes = await probeMembers(probed, clusterId);
      const plan = planRecovery(disk, { surviving, probes, allowsFenced });
      found.plan = plan;
      if (!isConfirmed) return undefined;
      const [refusal] = plan.refusals;
      if (refusal !== undefined) throw new LockstepError('failed-precondition', refusal);
      // Only the candidate can release a vote, and the recovery excludes it. A node with a vote never leads.
      openPromotionFiles(directory).write('promotion-vote', undefined);
      const recovery = buildRecoveryRecord(plan, options);
      return encodeControlEntry({ seal: undefined, bootstrap: new Uint8Array(0), restore: undefined, recovery });
    },
  });
  if (found.plan === undefined) throw new Error('invariant broken: the log was opened without planning the recovery');
  const lastWrittenMs = statSync(join(dataDirectory.logDirectory, syncedLogStateFileName)).mtimeMs;
  return { ...found.plan, clusterId, dataDirectory: directory, lastWrittenMs, isDone: isConfirmed };
}

interface ResolvedTarget {
  readonly directory: string;
  readonly identity: LogIdentity;
  /** The cluster's initial members, from the configuration or the stored identity. */
  readonly members: readonly MemberConfig[];
}

function resolveTarget(target: RecoverOptions['target']): ResolvedTarget {
  if ('config' in target)
    return { ...resolveTarget({ directory: target.config.dataDirectory }), members: target.config.members };
  const start = 'configFile' in target ? dropReplacedIdentity(readStartConfig(target.configFile)) : undefined;
  const directory = 'configFile' in target ? (start?.config.dataDirectory ?? '') : target.directory;
  const identity = existsSync(directory) ? DataDirectory.readIdentity(directory) : undefined;
  if (identity === undefined)
    throw new LockstepError('not-initialized', `${directory} is not the data directory of a node that ever ran`);
  if (start?.kind === 'configured') requireMatchingIdentity(directory, identity, start.config);
  requireNotQuarantined(directory);
  const storedIdentity = new NodeIdentityStore(directory).read();
  const initialMembers = storedIdentity?.isBootstrapNode === true ? storedIdentity.members : [];
  return { directory, identity, members: start?.kind === 'configured' ? start.config.members : initialMembers };
}

function requireMatchingIdentity(directory: string, { clusterId, node }: LogIdentity, config: NodeConfig): void {
  if (config.clusterId === clusterId && config.node.id === node) return;
  throw new LockstepError(
    'failed-precondition',
    `${directory} belongs to node ${node} of cluster ${clusterId}, not to the node of the configuration`,
  );
}

function requireNotQuarantined(directory: string): void {
  const quarantine = readQuarantineReason(directory);
  if (quarantine !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `${directory} is quarantined (${quarantine}): it may have lost acknowledged writes; recover another node`,
    );
}

/**
 * Throws unless this process runs as the directory's owner. Otherwise the databases would create files that the node
 * cannot open.
 */
export function requireOwner(directory: string, uid: number | undefined): void {
  const owner = DataDirectory.getOwnerUid(directory);
  if (uid !== undefined && uid !== owner)
    throw new LockstepError(
      'failed-precondition',
      `${directory} belongs to user ${owner}, whom the node runs as: run this as that user, not as ${uid}`,
    );
}

/** Reads the node's on-disk state. The caller must hold the log's lock, so that the node cannot be running. */
async function inspectDisk(
  dataDirectory: DataDirectory,
  { node, clusterId }: LogIdentity,
  plan: ForceMembershipPlan,
): Promise<Parameters<typeof planRecovery>[0]> {
  const folder = await RestoreFileStore.open(dataDirectory.restoresDirectory);
  return {
    ...plan,
    node,
    state: await inspectCurrentDatabase(dataDirectory.stateDirectory, clusterId),
    corruption: new CorruptionMarker(dataDirectory.stateDirectory).reason,
    hasRestoreFile: (savedId) => folder.has(savedId),
  };
}

function buildRecoveryRecord({ forced, self }: RecoveryPlan, options: RecoverOptions): Recovery {
  const { nowMs, command, by, promotedRegion: region = '' } = options;
  const { after, lastIndex, lastTerm, commit, leftBehind } = forced;
  return {
    epoch: after.memberList?.epoch ?? 0,
    node: self.node,
    atMs: nowMs,
    command,
    by,
    program: version,
    lastIndex,
    lastTerm,
    commit,
    removedNodes: leftBehind.map((member) => member.node),
    epochId: randomBytes(epochIdBytes).toString('hex'),
    region,
    excludedAddresses: leftBehind.map(({ apiAddress }) => apiAddress).filter((address) => address !== ''),
    rejoiningAddresses: leftBehind.filter((member) => member.region === region).map(({ apiAddress }) => apiAddress),
  };
}
