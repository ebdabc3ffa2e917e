import { join } from 'node:path';
import { readTextFile } from '@lockstep/client/text-file';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import type {
  DynamicMemberListenerConfig,
  DynamicMembershipConfig,
  ListenerConfig,
  NodeConfig,
  StartConfig,
} from '../config/config.ts';
import type { Logger } from '../../telemetry/log.ts';
import { runAutoJoin } from './auto-join.ts';
import type { AutoJoinConfig } from '../../features/cluster/members/auto-join/protocol.ts';
import { joinCluster } from './join-cluster.ts';
import { decodeJoinToken } from '../../features/cluster/members/join-token.ts';
import { NodeIdentityStore, type NodeIdentity } from './node-identity.ts';
import { listAdvertisedHosts } from '../../features/cluster/members/hosts.ts';
import { dropReplacedIdentity, rejoinIfRequested } from './rejoin-cluster.ts';
import { waitForJoinToken } from './waiting-node.ts';
import { createCorruptIdentityError, DataDirectory } from '../../disk/data-directory.ts';

export interface ResolveNodeConfigOptions extends Pick<Parameters<typeof joinCluster>[1], 'postToMember'> {
  readonly log: Logger;
  readonly wallMs: () => number;
  /** Aborted when the process is shutting down. */
  readonly signal: AbortSignal;
}

/**
 * Resolves the node's identity and returns the configuration to start with.
 *
 * The identity comes from the configuration file or the data directory. A node without one first joins a cluster, by
 * auto-join, with a configured join token, or with a token sent by an operator.
 */
export async function resolveNodeConfig(
  configured: StartConfig,
  options: ResolveNodeConfigOptions,
): Promise<NodeConfig | 'stopping'> {
  DataDirectory.requireSupportedFormat(configured.config.dataDirectory);
  const start = dropReplacedIdentity(configured);
  if (start.kind === 'configured') return start.config;
  try {
    await rejoinIfRequested({ ...options, config: start.config });
    return await loadIdentityOrJoin(start.config, options);
  } catch (error) {
    if (options.signal.aborted) return 'stopping';
    throw error;
  }
}

async function loadIdentityOrJoin(
  config: DynamicMembershipConfig,
  options: ResolveNodeConfigOptions,
): Promise<NodeConfig> {
  const folder = new NodeIdentityStore(config.dataDirectory);
  const identity = folder.read();
  if (identity !== undefined) {
    requireSameOwner(config.dataDirectory, identity);
    return buildNodeConfig(config, identity);
  }
  const { joinTokenFile, autoJoin } = config;
  if (joinTokenFile === undefined && autoJoin !== undefined)
    return buildNodeConfig(config, await autoJoinWhileListening(config, autoJoin, options));
  if (joinTokenFile === undefined) {
    options.log.info('waiting-to-join', { http: config.http.port, grpc: config.grpc.port });
    return buildNodeConfig(config, await waitForJoinToken(config, options));
  }
  const token = decodeJoinToken(readToken(joinTokenFile));
  options.log.info('joining', { members: token.addresses.length });
  return buildNodeConfig(config, await joinCluster(token, { config, ...options }));
}

/** Detects damage that leaves the identity well-formed, by comparing it with the data directory's `NODE` file. */
function requireSameOwner(dataDirectory: string, { clusterId, node }: NodeIdentity): void {
  const owner = DataDirectory.readIdentity(dataDirectory);
  if (owner === undefined || (owner.clusterId === clusterId && owner.node === node)) return;
  const file = join(dataDirectory, 'identity', 'node.json');
  throw createCorruptIdentityError(file, `and ${join(dataDirectory, 'NODE')} name different nodes, so one is damaged`);
}

/**
 * Runs auto-join while temporary listeners serve the other nodes' auto-join requests. Closes the listeners before
 * returning.
 */
async function autoJoinWhileListening(
  config: DynamicMembershipConfig,
  autoJoin: AutoJoinConfig,
  options: ResolveNodeConfigOptions,
): Promise<NodeIdentity> {
  const controller = new AbortController();
  const signal = AbortSignal.any([options.signal, controller.signal]);
  const listening = waitForJoinToken(config, { ...options, signal });
  try {
    return await Promise.race([runAutoJoin({ config, autoJoin, ...options, signal }), listening]);
  } finally {
    controller.abort();
    await Promise.allSettled([listening]);
  }
}

/** Builds the full configuration of a node that has bootstrapped or joined a cluster. */
export function buildNodeConfig(config: DynamicMembershipConfig, identity: NodeIdentity): NodeConfig {
  const { name, http, grpc, peer, advertised, joinTokenFile: _, ...common } = config;
  const store = new NodeIdentityStore(config.dataDirectory);
  const { keyPem, certificatePem, authorityPem } = store.readKeys();
  const own = { certPem: `${certificatePem}${authorityPem}`, keyPem, files: store.tlsFiles, isNodeCertificate: true };
  const withTls = (listener: DynamicMemberListenerConfig): ListenerConfig => ({
    ...listener,
    tls: listener.tls === 'node-certificate' ? own : listener.tls,
  });
  return {
    ...common,
    clusterId: identity.clusterId,
    node: { id: identity.node, name },
    http: withTls(http),
    grpc: withTls(grpc),
    peer: { ...peer, certPem: certificatePem, keyPem },
    advertisedHosts: listAdvertisedHosts(advertised),
    members: identity.members,
    isJoining: !identity.isBootstrapNode,
    incarnation: identity.incarnation,
  };
}

function readToken(file: string): string {
  try {
    return readTextFile(file, { source: 'the file' });
  } catch (cause) {
    const reason = getErrorMessage(cause);
    throw new LockstepError('invalid-input', `join_token_file names ${file}, which can't be read: ${reason}`, {
      cause,
    });
  }
}
