import { readFileSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import type { KeptListener, KeptNodeConfig, Listener, NodeConfig, StartConfig } from '../config.ts';
import type { Log } from '../../telemetry/log.ts';
import { gather } from './gather.ts';
import type { Gathering } from '../../features/cluster/auto-join/gathering.ts';
import { joinCluster } from './join-cluster.ts';
import { decodeJoinToken } from '../../features/cluster/join-token.ts';
import { IdentityFolder, type NodeIdentity } from './node-identity.ts';
import { waitForToken } from './waiting-node.ts';

export interface Entering {
  readonly log: Log;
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
export async function enterCluster(start: StartConfig, of: Entering): Promise<NodeConfig | 'stopping'> {
  if (start.kind === 'configured') return start.config;
  try {
    return await enterKept(start.config, of);
  } catch (error) {
    if (of.signal.aborted) return 'stopping';
    throw error;
  }
}

async function enterKept(config: KeptNodeConfig, of: Entering): Promise<NodeConfig> {
  const folder = new IdentityFolder(config.dataDirectory);
  const known = folder.read();
  if (known !== undefined) return configOf(config, known);
  const { joinTokenFile, gathering } = config;
  if (joinTokenFile === undefined && gathering !== undefined)
    return configOf(config, await gatherAtDoors(config, gathering, of));
  if (joinTokenFile === undefined) {
    of.log.info('waiting-to-join', { http: config.http.port, grpc: config.grpc.port });
    return configOf(config, await waitForToken(config, of));
  }
  const token = decodeJoinToken(readToken(joinTokenFile));
  of.log.info('joining', { members: token.addresses.length });
  return configOf(config, await joinCluster(token, { config, ...of }));
}

/**
 * Runs auto-join while temporary listeners serve the other nodes' auto-join requests. Closes the listeners before
 * returning.
 */
async function gatherAtDoors(config: KeptNodeConfig, gathering: Gathering, of: Entering): Promise<NodeIdentity> {
  const isOver = new AbortController();
  const signal = AbortSignal.any([of.signal, isOver.signal]);
  const doors = waitForToken(config, { ...of, signal });
  try {
    return await Promise.race([gather({ config, gathering, ...of, signal }), doors]);
  } finally {
    isOver.abort();
    await Promise.allSettled([doors]);
  }
}

/** Builds the full configuration of a node that has bootstrapped or joined a cluster. */
export function configOf(config: KeptNodeConfig, identity: NodeIdentity): NodeConfig {
  const { name, http, grpc, peer, advertised: _, joinTokenFile: __, ...common } = config;
  const { keyPem, certificatePem, authorityPem } = new IdentityFolder(config.dataDirectory).readKeys();
  const own = { certPem: `${certificatePem}${authorityPem}`, keyPem };
  const withTls = (listener: KeptListener): Listener => ({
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
    members: identity.members,
    isJoining: !identity.isFounder,
    incarnation: identity.incarnation,
  };
}

function readToken(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new LockstepError('invalid-input', `join_token_file names ${file}, which can't be read: ${why}`, { cause });
  }
}
