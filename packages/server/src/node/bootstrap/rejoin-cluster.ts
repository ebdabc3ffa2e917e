import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { openPromotionFiles } from '../../disk/promotion-files.ts';
import { setAsideFolderName, setAsideNodeData } from '../../disk/set-aside.ts';
import { decodeJoinToken } from '../../features/cluster/members/join-token.ts';
import type { DynamicMembershipConfig, StartConfig } from '../config/config.ts';
import { joinCluster } from './join-cluster.ts';
import { NodeIdentityStore } from './node-identity.ts';

/**
 * Sets the node's data aside and joins as a new member, if a promotion or a failback has left a join token. Each step
 * can be repeated after a crash. Once the token has expired, the node starts like any with an empty directory.
 */
export async function rejoinIfRequested(options: Parameters<typeof joinCluster>[1]): Promise<void> {
  const { config, log, wallMs } = options;
  const files = openPromotionFiles(config.dataDirectory);
  const request = files.read('rejoin');
  if (request === undefined) return;
  log.warn('data-set-aside', { directory: await setAsideNodeData(config.dataDirectory, request.node) });
  const token = decodeJoinToken(request.joinToken);
  if (new NodeIdentityStore(config.dataDirectory).read() === undefined && wallMs() < token.expiresMs)
    await joinCluster(token, options);
  files.write('rejoin', undefined);
}

/**
 * Drops the configured id and members of a node that has to join, or has joined, under a new id. Its addresses stay.
 * Returns any other configuration unchanged.
 */
export function dropReplacedIdentity(start: StartConfig): StartConfig {
  if (start.kind === 'dynamic') return start;
  const { clusterId: _, incarnation: __, isJoining: ___, node, members, peer, ...common } = start.config;
  const self = members.find(({ id }) => id === node.id);
  const isReplaced = ['rejoin', setAsideFolderName, 'identity/node.json'].some((name) =>
    existsSync(join(common.dataDirectory, name)),
  );
  if (!isReplaced || self === undefined) return start;
  const config: DynamicMembershipConfig = {
    ...common,
    name: node.name,
    peer: { host: peer.host, port: peer.port },
    advertised: { peer: self.peerAddress, api: self.apiAddress, grpc: self.grpcAddress },
    joinTokenFile: undefined,
  };
  return { kind: 'dynamic', config };
}
