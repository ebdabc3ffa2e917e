import { createHash, timingSafeEqual } from 'node:crypto';
import { integerField, parseBoolean, parseFields, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { DoorReply, DoorRequest } from '../request/door.ts';
import { subscribeRoute } from '../features/events/subscribe-route.ts';
import { isOutside } from '../features/cluster/outside.ts';
import { metricsJson } from '../telemetry/metrics/metrics-json.ts';
import { hostInfo, sanitizedConfig } from './diagnostic-routes.ts';
import { clusterName, type NodeContext } from './node-context.ts';
import { ceremonyRoutes } from '../features/seals/ceremony-routes.ts';
import { rotationRoutes } from '../features/seals/rotation-routes.ts';
import { initialise, seal, sealStatus, stepDown, unseal } from './seal-routes.ts';
import { sealsRoute } from '../features/seals/seals-routes.ts';
import { restore, restoreByForce, save } from '../features/snapshots/snapshot-routes.ts';
import { apiLevel, version } from '../version.ts';
import { requireCapability } from '../request/require-capability.ts';

type NodeRoute = (node: NodeContext, request: DoorRequest) => DoorReply | Promise<DoorReply>;

/**
 * Node-local routes, which bypass the engines and are dispatched even while sealed. Status bodies have no envelope, as
 * Vault clients expect.
 */
const routes: { readonly [operationAndPath: string]: NodeRoute } = {
  'read sys/health': health,
  'read sys/seal-status': (node) => flat(200, sealStatus(node)),
  'read sys/init': (node) => flat(200, { initialized: node.keeper.isInitialized }),
  'write sys/init': async (node, request) => flat(200, await initialise(node, request)),
  'write sys/unseal': async (node, request) => flat(200, await unseal(node, request)),
  'write sys/seal': seal,
  'write sys/step-down': stepDown,
  ...ceremonyRoutes,
  ...rotationRoutes,
  'write sys/storage/raft/compact': compact,
  'read sys/storage/raft/snapshot': save,
  'write sys/storage/raft/snapshot': restore,
  'write sys/storage/raft/snapshot-force': restoreByForce,
  'read sys/leader': (node) => flat(200, leader(node)),
  'read sys/metrics': metrics,
  'read sys/host-info': hostInfo,
  'read sys/config/state/sanitized': sanitizedConfig,
};

export function nodeRoute(request: Pick<DoorRequest, 'operation' | 'path'>): NodeRoute | undefined {
  const key = `${request.operation} ${request.path}`;
  return Object.hasOwn(routes, key) ? routes[key] : (sealsRoute(request) ?? subscribeRoute(request));
}

function flat(status: number, body: JsonObject): DoorReply {
  return { kind: 'flat', status, body };
}

/**
 * Serves `sys/health` without authentication. The body is the same for every status, since Go's client requests 299 and
 * reads the body.
 */
function health(node: NodeContext, request: DoorRequest): DoorReply {
  const isSealed = node.keeper.isSealed;
  const status = node.consensus.status();
  const isStandby = status.raft.role !== 'leader';
  const asked = (name: string, otherwise: number): number => {
    const given = request.data[name];
    return given === undefined
      ? otherwise
      : integerField({ description: name, default: otherwise, min: 200, max: 599 }).parse(name, given);
  };
  const standbyIsFine =
    request.data['standbyok'] !== undefined &&
    parseBoolean('standbyok', request.data['standbyok'] === '' ? 'true' : request.data['standbyok']);
  const active = asked('activecode', 200);
  const isQuarantined = node.consensus.quarantine() !== undefined;
  const isRemoved = isOutside(status.standing);
  const isDamaged = node.stateDamage() !== undefined;
  const code = isRemoved
    ? asked('removedcode', 530)
    : isQuarantined || isDamaged
      ? asked('sealedcode', 503)
      : !node.keeper.isInitialized
        ? asked('uninitcode', 501)
        : isSealed
          ? asked('sealedcode', 503)
          : isStandby
            ? standbyIsFine
              ? active
              : asked('standbycode', 429)
            : active;
  return flat(code, {
    initialized: node.keeper.isInitialized,
    sealed: isSealed,
    standby: isStandby,
    performance_standby: false,
    replication_performance_mode: 'disabled',
    replication_dr_mode: 'disabled',
    server_time_utc: Math.floor(node.wallMs() / 1000),
    disk: status.diskSpace?.level ?? 'ok',
    quarantined: isQuarantined,
    standing: status.standing,
    removed_from_cluster: isRemoved,
    state: isDamaged ? 'damaged' : 'sound',
    version: apiLevel,
    build_version: version,
    cluster_name: clusterName(node),
    cluster_id: node.config.clusterId,
  });
}

/** Compacts this node's log up to its durable state. A follower behind that index then needs a snapshot. */
async function compact(node: NodeContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  const index = await node.compact();
  return { kind: 'reply', requestId: request.requestId, reply: { data: { compacted_index: index } } };
}

function leader(node: NodeContext): JsonObject {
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

const metricsFields = {
  format: textField({
    description: 'Output format: prometheus, or Vault-compatible json',
    default: 'prometheus',
    oneOf: ['prometheus', 'json'],
  }),
} as const;

/**
 * Serves `sys/metrics` to an authorized token, or to the node's configured metrics token, which also works while
 * sealed.
 */
async function metrics(node: NodeContext, request: DoorRequest): Promise<DoorReply> {
  const hash = node.config.metricsTokenHash;
  const presented =
    request.token === undefined ? undefined : createHash('sha256').update(request.token.reveal()).digest();
  const isOwnToken =
    hash !== undefined && presented !== undefined && timingSafeEqual(presented, Buffer.from(hash, 'hex'));
  if (!isOwnToken) await requireCapability(node, request, ['read']);
  const { values } = parseFields(metricsFields, request.data);
  if (values.format === 'json') return flat(200, await metricsJson(node.metrics.registry, node.wallMs()));
  const body = Buffer.from(await node.metrics.registry.metrics());
  return {
    kind: 'reply',
    requestId: request.requestId,
    reply: { raw: { contentType: node.metrics.registry.contentType, body } },
  };
}
