// The servers that the clients run against. Both use TLS, Raft storage and a file audit device.
import { join } from 'node:path';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { startReferenceServer } from '../../../support/reference-server.ts';
import { installClient, clientInstallDirectory, openBaoInstallation } from './install.ts';

export interface Server {
  readonly address: string;
  readonly caFile: string;
  readonly token: string;
}

export interface ServerSetupOptions {
  readonly directory: string;
  /** Functions that stop the services started so far. */
  readonly cleanups: (() => Promise<void>)[];
}

/**
 * Starts a Lockstep cluster and returns the connection details of a follower, or of the leader in a single-node
 * cluster.
 */
export async function startLockstep({ cleanups }: ServerSetupOptions, nodes: number): Promise<Server> {
  const cluster = await TestCluster.start({ nodes, hasTls: true, hasKv: true });
  cleanups.push(() => cluster.close());
  const leader = await cluster.waitForLeader();
  const { http } = cluster.nodes.find((node) => node !== leader) ?? leader;
  return { address: http, caFile: cluster.caFile, token: cluster.rootToken };
}

export async function startOpenBao({ cleanups }: ServerSetupOptions): Promise<Server> {
  await installClient(openBaoInstallation);
  const program = join(clientInstallDirectory, openBaoInstallation.name, 'bin', 'bao');
  const server = await startReferenceServer({ program, raftNodes: 1, tls: true, audit: true });
  cleanups.push(server.close);
  return { address: server.address, caFile: server.caFile, token: server.rootToken };
}
