import type { AuditWriteLatency } from '@lockstep/audit/write-latency';
import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, NamespaceId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import type { ConsensusNode } from '@lockstep/core/node';
import { createNodeQuarantinedError } from '../disk/disk-errors.ts';
import { isExcludedFromCluster, createExcludedNodeError } from '../features/cluster/members/excluded-node.ts';
import { createCorruptStateError } from '@lockstep/storage/corruption-marker';
import type { MemberQuery } from '../background/member-queries.ts';
import type { RecordedLoginFailure } from '../request/audit/login-failures.ts';
import type { CertificateReloader } from './config/certificate-reloader.ts';
import type { CertificateRequestHandler } from './tls/certificate-rpc.ts';
import type { NodeConfig } from './config/config.ts';
import type { PipelineMonitor } from './health/pipeline-monitor.ts';
import type { ReadinessMonitor } from './health/readiness.ts';
import type { StateRepair } from './health/state-repair.ts';
import type { Runtime } from '../request/runtime/runtime.ts';
import type { RootLogger } from '../telemetry/log.ts';
import type { Metrics } from '../telemetry/metrics/metrics.ts';
import type { PendingWrites } from '../apply/pending-writes.ts';
import type { SealController } from '../apply/seal-controller.ts';
import type { AutoUnsealer } from '../features/cluster/seals/auto-unsealer.ts';
import type { TraceExporter } from '../telemetry/tracing/traces.ts';
import type { LogMonitor } from '../telemetry/log-monitor.ts';
import type { NodeFeatures } from './open-features.ts';

/** The components of a running node. */
export interface NodeContext {
  readonly config: NodeConfig;
  readonly sealController: SealController;
  readonly unsealer: AutoUnsealer;
  readonly consensus: ConsensusNode;
  readonly runtime: Runtime;
  readonly readiness: ReadinessMonitor;
  readonly pipelineMonitor: PipelineMonitor;
  readonly pendingWrites: PendingWrites;
  readonly metrics: Metrics;
  /** Undefined if tracing is disabled. */
  readonly traces: TraceExporter | undefined;
  readonly log: RootLogger;
  readonly wallMs: () => number;
  /** Returns the reason why this node's state is corrupt, or undefined if it is intact. */
  readonly stateCorruption: () => string | undefined;
  readonly repair: Pick<StateRepair, 'isRebuilding' | 'remedy' | 'failure'>;
  readonly isAuditDiskLow: () => boolean;
  readonly auditLatency: AuditWriteLatency;
  /** Syncs the state to disk and compacts the log up to the synced index. */
  readonly compact: () => Promise<LogIndex>;
  /** The open `sys/monitor` streams. */
  readonly monitors: Set<LogMonitor>;
  /** The certificates of the listeners that have started. */
  readonly certificates: Set<Pick<CertificateReloader, 'status'>>;
  readonly certificateRequests: Pick<CertificateRequestHandler, 'open'>;
  readonly diagnostics: DiagnosticQueries;
  readonly features: NodeFeatures;
}

/** Queries for the data that each member keeps for itself. */
export interface DiagnosticQueries {
  readonly status: MemberQuery<object, { readonly kind: 'status'; readonly status: JsonObject }>;
  /** `responses` has the data or text of several routes, by path. */
  readonly bundle: MemberQuery<object, { readonly kind: 'bundle'; readonly responses: JsonObject }>;
  readonly loginFailures: MemberQuery<
    { readonly namespace: NamespaceId },
    { readonly kind: 'failures'; readonly failures: readonly RecordedLoginFailure[] }
  >;
}

/**
 * Throws if the node cannot serve its state: its disk was rolled back or is corrupt, it was removed from the cluster,
 * or it is uninitialized or sealed.
 */
export function requireNodeCanServeReads(
  node: Pick<NodeContext, 'consensus' | 'stateCorruption' | 'repair' | 'sealController'>,
): void {
  const quarantine = node.consensus.quarantine();
  if (quarantine !== undefined) throw createNodeQuarantinedError(quarantine);
  const membershipStatus = node.consensus.membershipStatus();
  if (isExcludedFromCluster(membershipStatus)) throw createExcludedNodeError(membershipStatus);
  const corruption = node.stateCorruption();
  if (corruption !== undefined) throw createCorruptStateError(corruption, { remedy: node.repair.remedy });
  requireInitialized(node);
  // Clients match this exact Vault message.
  if (node.sealController.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
}

/** Throws `not-initialized` unless the node has the cluster's seal configuration. */
export function requireInitialized(node: Pick<NodeContext, 'consensus' | 'repair' | 'sealController'>): void {
  if (node.sealController.isInitialized) return;
  if (node.repair.isRebuilding)
    throw new LockstepError('unavailable', 'this node is rebuilding its state from its log; try again shortly');
  throw new LockstepError(
    'not-initialized',
    node.consensus.membershipStatus() === 'joining'
      ? 'this node is still joining its cluster: try again shortly, or use another node'
      : 'the cluster is not initialized yet: run lockstep init first',
  );
}

export function getClusterName({ config }: Pick<NodeContext, 'config'>): string {
  return `lockstep-${config.clusterId.slice(0, 8)}`;
}

/** Returns the log index of the last membership change. */
export function getMembersIndex({ consensus }: Pick<NodeContext, 'consensus'>): number {
  return consensus.status().membership.memberList?.index ?? 0;
}

export function canServeReads(node: NodeContext): boolean {
  try {
    requireNodeCanServeReads(node);
    return true;
  } catch (error) {
    if (error instanceof LockstepError) return false;
    throw error;
  }
}
