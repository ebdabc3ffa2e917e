import { textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { type RouteMatch, RouteTable } from '@lockstep/contract/route-table';
import { isExcludedFromCluster } from '../../features/cluster/members/excluded-node.ts';
import { requestLeadershipTransfer } from '../../features/cluster/members/leader-requests.ts';
import { getDrMode } from '../../features/cluster/regions/vault-replication.ts';
import type { ApiRequest } from '../../request/api-request.ts';
import { createNodeRouteFactory, type NodeRoute, findNodeRoute, type NodeReply } from '../../request/node-route.ts';
import { findProvenLeader } from '../../request/proven-members.ts';
import { formatMetricsJson } from '../../telemetry/metrics/metrics-json.ts';
import { vaultApiVersion, version } from '../../version.ts';
import { clusterDiagnosticRoutes } from './cluster-diagnostic-routes.ts';
import { handleHostInfo, handleSanitizedConfig } from './diagnostic-routes.ts';
import { getHealthStatusCode, healthFields, type HealthQuery } from '../health/health-status.ts';
import { logRoutes } from './log-routes.ts';
import { monitorRoute } from './monitor-route.ts';
import { getClusterName, getMembersIndex, type NodeContext } from '../node-context.ts';
import { getHealthCondition, listServingProblems } from '../health/node-health.ts';
import { sealRoutes } from './seal-routes.ts';
import { features } from '../open-features.ts';
import type { AnyFeature } from '../../features/feature.ts';

const route = createNodeRouteFactory<NodeContext>();

const formatField = textField({
  description: 'Output format: prometheus, or Vault-compatible json',
  default: 'prometheus',
  oneOf: ['prometheus', 'json'],
});

/** The node-local routes, which bypass the engines. `node.ts` dispatches them even while the node is sealed. */
export const nodeRoutes: RouteTable<NodeRoute<NodeContext>> = new RouteTable([
  route.harmless({
    operation: 'read',
    path: 'health',
    summary: 'Check the health of this node, reported in the status code',
    access: 'public',
    isPriority: true,
    namespaces: 'ignored',
    fields: healthFields,
    handle: handleHealth,
  }),
  route.harmless({
    operation: 'read',
    path: 'leader',
    summary: 'Read the current leader',
    access: 'public',
    isPriority: true,
    namespaces: 'ignored',
    fields: {},
    handle: (node) => ({ kind: 'flat', status: 200, body: getLeaderStatus(node) }),
  }),
  ...sealRoutes,
  route.reviewed({
    operation: 'write',
    path: 'step-down',
    restrictedBy: ['cluster/transfer'],
    summary: 'Transfer leadership to another node',
    access: 'sudo',
    isPriority: true,
    fields: {},
    handle: handleStepDown,
  }),
  route.harmless({
    operation: 'read',
    path: 'metrics',
    summary: "Read this node's metrics in JSON or Prometheus format",
    access: 'metrics',
    isPriority: true,
    fields: { format: formatField },
    handle: (node, { format }) => handleMetrics(node, format),
  }),
  route.harmless({
    operation: 'read',
    path: 'host-info',
    summary: "Read this node's processors, memory and data disk",
    access: 'token',
    fields: {},
    handle: handleHostInfo,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/state/sanitized',
    summary: "Read this node's configuration, without secrets",
    access: 'token',
    fields: {},
    handle: handleSanitizedConfig,
  }),
  ...logRoutes,
  ...clusterDiagnosticRoutes,
  monitorRoute,
  ...features.flatMap(listNodeRoutes),
  route.reviewed({
    operation: 'write',
    path: 'storage/raft/compact',
    summary: 'Compact the Raft log',
    access: 'sudo',
    fields: {},
    handle: async (node) => ({ data: { compacted_index: await node.compact() } }),
  }),
]);

/** Paths whose request bodies are streamed to the handler, because they are too large to buffer. */
export const streamedUploadPaths: ReadonlySet<string> = new Set(
  nodeRoutes.routes.filter(({ takesStreamedBody }) => takesStreamedBody === true).map(({ path }) => `sys/${path}`),
);

/** Returns the node-local route of a request. A gRPC method that addresses an engine's mount has none. */
export function matchNodeRoute(
  request: Pick<ApiRequest, 'operation' | 'path' | 'expectedMount'>,
): RouteMatch<NodeRoute<NodeContext>> | undefined {
  const found = findNodeRoute(nodeRoutes, request);
  return found.kind === 'found' && request.expectedMount === undefined ? found.match : undefined;
}

function listNodeRoutes(feature: AnyFeature): readonly NodeRoute<NodeContext>[] {
  return (feature.nodeRoutes ?? []).map((own) => ({
    ...own,
    handle: (node, ...rest) => own.handle(node.features.getContext(feature), ...rest),
  }));
}

/**
 * Serves `sys/health` without authentication. The body has the same format for every status code, because Vault's Go
 * client always parses it.
 */
async function handleHealth(node: NodeContext, query: HealthQuery): Promise<NodeReply> {
  const isCaughtUp = await node.readiness.check();
  const { isSealed } = node.sealController;
  const status = node.consensus.status();
  const isStandby = status.raft.role !== 'leader';
  const isQuarantined = node.consensus.quarantine() !== undefined;
  const isRemoved = isExcludedFromCluster(status.membershipStatus);
  const isCorrupt = node.stateCorruption() !== undefined;
  const body = {
    initialized: node.sealController.isInitialized,
    sealed: isSealed,
    standby: isStandby,
    ha_connection_healthy: isCaughtUp,
    problems: listServingProblems(node),
    performance_standby: false,
    replication_performance_mode: 'disabled',
    replication_dr_mode: getDrMode(status),
    ...(node.config.region === undefined ? {} : { region: node.config.region }),
    server_time_utc: Math.floor(node.wallMs() / 1000),
    disk: status.diskSpace?.level ?? 'ok',
    audit_disk: node.isAuditDiskLow() ? 'low' : 'ok',
    quarantined: isQuarantined,
    membership_status: status.membershipStatus,
    epoch: node.consensus.epoch(),
    removed_from_cluster: isRemoved,
    state: isCorrupt ? 'corrupt' : 'ok',
    ...(isCorrupt ? { state_remedy: node.repair.remedy } : {}),
    version: vaultApiVersion,
    build_version: version,
    cluster_name: getClusterName(node),
    cluster_id: node.config.clusterId,
    ...(node.config.isFirstStartPending?.() === true ? { first_start_pending: true } : {}),
    ...(query.members ? listMemberAddresses(node) : {}),
  };
  return { kind: 'flat', status: getHealthStatusCode(getHealthCondition(node, isStandby), query), body };
}

/** Returns the addresses that clients learn. The index orders the lists of different nodes. */
function listMemberAddresses(node: NodeContext): JsonObject {
  const members = node.consensus.status().members.map(({ node: id, apiAddress, grpcAddress, region = '' }) => ({
    api_address: apiAddress,
    grpc_address: grpcAddress,
    region,
    keys_proven: node.consensus.problems.hasEverProvenKeys(id),
  }));
  return { members, members_index: getMembersIndex(node) };
}

/** Makes the leader transfer leadership. A follower forwards the request to the leader. */
async function handleStepDown({ consensus }: NodeContext): Promise<NodeReply> {
  await requestLeadershipTransfer(consensus, undefined);
  return {};
}

function getLeaderStatus(node: NodeContext): JsonObject {
  const { raft, appliedIndex } = node.consensus.status();
  const member = findProvenLeader(node.consensus);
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

async function handleMetrics(
  { metrics: { registry }, wallMs, config }: NodeContext,
  format: string,
): Promise<NodeReply> {
  if (format === 'json') {
    // Behind a load balancer, the client cannot otherwise tell whose counters it has read.
    const body = { ...(await formatMetricsJson(registry, wallMs())), NodeName: config.node.name };
    return { kind: 'flat', status: 200, body };
  }
  return { raw: { contentType: registry.contentType, body: Buffer.from(await registry.metrics()) } };
}
