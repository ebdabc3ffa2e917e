import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { startReferenceServer } from '../../support/reference-server.ts';
import { type FakeJwtIssuer, startFakeJwtIssuer } from './issuer.ts';
import type { Server } from './session.ts';

export interface DifferentialTestServers {
  readonly lockstep: Server;
  readonly openBao: Server;
  readonly issuer: FakeJwtIssuer;
}

/**
 * Starts OpenBao, one Lockstep node and a fake JWT issuer on loopback, and stops them when `use` settles. Throws if
 * `bao` is missing.
 */
export async function withServers<T>(
  nodeArguments: readonly string[],
  use: (servers: DifferentialTestServers) => Promise<T>,
): Promise<T> {
  const cleanups: (() => void | Promise<void>)[] = [];
  try {
    const openBao = await startReferenceServer();
    cleanups.push(openBao.close);
    const cluster = await TestCluster.start({ hasKv: true, nodeArguments });
    cleanups.push(() => cluster.close());
    const issuer = await startFakeJwtIssuer(Date.now());
    const agent = new HttpClient();
    cleanups.push(issuer.close, () => agent.destroy());
    return await use({
      lockstep: { address: (await cluster.waitForLeader()).http, rootToken: cluster.rootToken, agent },
      openBao: { address: openBao.address, rootToken: openBao.rootToken, agent },
      issuer,
    });
  } finally {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  }
}
