import { createHash, timingSafeEqual } from 'node:crypto';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { metricsFields } from '../request/describe/node-paths.ts';
import type { ApiResponse, ApiRequest } from '../request/api-request.ts';
import { matchSubscribeRoute } from '../features/events/subscribe-route.ts';
import { isExcludedFromCluster } from '../features/cluster/excluded-node.ts';
import { formatMetricsJson } from '../telemetry/metrics/metrics-json.ts';
import { handleHostInfo, handleSanitizedConfig } from './diagnostic-routes.ts';
import { getHealthStatusCode } from './health-status.ts';
import { getClusterName, getHealthCondition, type NodeContext } from './node-context.ts';
import { handleBreakGlass } from '../features/seals/break-glass.ts';
import { keyCeremonyRoutes } from '../features/seals/ceremony-routes.ts';
import { keyRotationRoutes } from '../features/seals/rotation-routes.ts';
import { handleInit, seal, buildSealStatus, handleStepDown, handleUnseal } from './seal-routes.ts';
import { findSealManagementRoute } from '../features/seals/seal-management-routes.ts';
import {
  handleSnapshotRestore,
  handleForcedSnapshotRestore,
  handleSnapshotSave,
} from '../features/snapshots/snapshot-routes.ts';
import { vaultApiVersion, version } from '../version.ts';
import { requireCapability } from '../request/require-capability.ts';
import { handleLoginFailures, handleRecentLogLines, matchLoggersRoute } from './log-routes.ts';
import { handleMonitor } from './monitor-route.ts';

type NodeRoute = (node: NodeContext, request: ApiRequest) => ApiResponse | Promise<ApiResponse>;

/**
 * Node-local routes, which bypass the engines and are dispatched even while sealed. Status bodies have no envelope, as
 * Vault clients expect.
 */
const routes: { readonly [operationAndPath: string]: NodeRoute } = {
  'read sys/health': handleHealth,
  'read sys/seal-status': (node) => createFlatResponse(200, buildSealStatus(node)),
  'read sys/init': (node) => createFlatResponse(200, { initialized: node.sealController.isInitialized }),
  'write sys/init': async (node, request) => createFlatResponse(200, await handleInit(node, request)),
  'write sys/unseal': async (node, request) => createFlatResponse(200, await handleUnseal(node, request)),
  'write sys/seal': seal,
  'write sys/step-down': handleStepDown,
  'write sys/break-glass': handleBreakGlass,
  ...keyCeremonyRoutes,
  ...keyRotationRoutes,
  'write sys/storage/raft/compact': handleCompact,
  'read sys/storage/raft/snapshot': handleSnapshotSave,
  'write sys/storage/raft/snapshot': handleSnapshotRestore,
  'write sys/storage/raft/snapshot-force': handleForcedSnapshotRestore,
  'read sys/leader': (node) => createFlatResponse(200, getLeaderStatus(node)),
  'read sys/metrics': handleMetrics,
  'read sys/monitor': handleMonitor,
  'read sys/monitor/recent': handleRecentLogLines,
  'read sys/login-failures': handleLoginFailures,
  'read sys/host-info': handleHostInfo,
  'read sys/config/state/sanitized': handleSanitizedConfig,
};

export function matchNodeRoute(request: Pick<ApiRequest, 'operation' | 'path'>): NodeRoute | undefined {
  const key = `${request.operation} ${request.path}`;
  return Object.hasOwn(routes, key)
    ? routes[key]
    : (findSealManagementRoute(request) ?? matchLoggersRoute(request) ?? matchSubscribeRoute(request));
}

function createFlatResponse(status: number, body: JsonObject): ApiResponse {
  return { kind: 'flat', status, body };
}

/**
 * Serves `sys/health` without authentication. The body has the same format for every status code, because Vault's Go
 * client always parses it.
 */
async function handleHealth(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  const isCaughtUp = await node.readiness.check();
  const { isSealed } = node.sealController;
  const status = node.consensus.status();
  const isStandby = status.raft.role !== 'leader';
  const isQuarantined = node.consensus.quarantine() !== undefined;
  const isRemoved = isExcludedFromCluster(status.membershipStatus);
  const isCorrupt = node.stateCorruption() !== undefined;
  return createFlatResponse(getHealthStatusCode(getHealthCondition(node), request.data), {
    initialized: node.sealController.isInitialized,
    sealed: isSealed,
    standby: isStandby,
    ha_connection_healthy: isCaughtUp,
    performance_standby: false,
    replication_performance_mode: 'disabled',
    replication_dr_mode: 'disabled',
    server_time_utc: Math.floor(node.wallMs() / 1000),
    disk: status.diskSpace?.level ?? 'ok',
    audit_disk: node.isAuditDiskLow() ? 'low' : 'ok',
    quarantined: isQuarantined,
    membership_status: status.membershipStatus,
    removed_from_cluster: isRemoved,
    state: isCorrupt ? 'corrupt' : 'ok',
    version: vaultApiVersion,
    build_version: version,
    cluster_name: getClusterName(node),
    cluster_id: node.config.clusterId,
  });
}

/**
 * Compacts this node's Raft log up to the last index whose state is synced to disk. A follower behind that index then
 * needs a snapshot.
 */
async function handleCompact(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
  const index = await node.compact();
  return { kind: 'reply', requestId: request.requestId, reply: { data: { compacted_index: index } } };
}

function getLeaderStatus(node: NodeContext): JsonObject {
  const { raft, appliedIndex, members } = node.consensus.status();
  const member = members.find((candidate) => candidate.node === raft.leader);
  return {
    ha_enabled: true,
    is_self: raft.role === 'leader',
    active_time: '0001-01-01T00:00:00Z',
    leader_address: member?.apiAddress ?? '',
    leader_cluster_address: member === undefined ? '' : `https://${member.peerAddress}`,
    performance_standby: false,
    performance_standby_last_remote_wal: 0,
    raft_committed_index: raft.commit,
    raft_applied_index: appliedIndex,
  };
}

/**
 * Serves `sys/metrics`. Requires a token with read access, or the metrics token from the node's configuration. The
 * metrics token also works while the node is sealed.
 */
async function handleMetrics(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  const hash = node.config.metricsTokenHash;
  const presented =
    request.token === undefined ? undefined : createHash('sha256').update(request.token.reveal()).digest();
  const isOwnToken =
    hash !== undefined && presented !== undefined && timingSafeEqual(presented, Buffer.from(hash, 'hex'));
  if (!isOwnToken) await requireCapability(node, request, ['read']);
  const { values } = parseFields(metricsFields, request.data);
  if (values.format === 'json')
    return createFlatResponse(200, await formatMetricsJson(node.metrics.registry, node.wallMs()));
  const body = Buffer.from(await node.metrics.registry.metrics());
  return {
    kind: 'reply',
    requestId: request.requestId,
    reply: { raw: { contentType: node.metrics.registry.contentType, body } },
  };
}
