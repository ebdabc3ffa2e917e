import type { Client } from '@lockstep/client/client';
import { openClient } from '@lockstep/client/grpc-client';
import { openHttpClient } from '@lockstep/client/http-client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { retryingClientDeadlineMs } from './limits.ts';

/** Opens one gRPC and one HTTP client, each of which fails over across all nodes. */
export function openRetryingClients(cluster: TestCluster): readonly Client[] {
  const settings = { caFile: cluster.caFile, token: cluster.rootToken, deadlineMs: retryingClientDeadlineMs };
  return [
    openClient({ ...settings, addresses: cluster.nodes.map(({ grpc }) => grpc) }),
    openHttpClient({ ...settings, addresses: cluster.nodes.map(({ http }) => http) }),
  ];
}
