import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import type { TestCluster } from './cluster/test-cluster.ts';
import type { TestNode } from './cluster/test-node.ts';

/** Fetches a node's metrics, keyed by name and labels as in the text format. */
export async function fetchNodeMetrics(cluster: TestCluster, node: TestNode): Promise<ReadonlyMap<string, number>> {
  const { text } = await sendAdminRequest({
    address: node.http,
    caFile: cluster.caFile,
    method: 'GET',
    path: 'sys/metrics',
    token: cluster.metricsToken,
  });
  return new Map(
    [...text.matchAll(/^(\w+(?:\{.*\})?) ([\d.e+-]+)$/gm)].map(([, name, value]) => [name ?? '', Number(value)]),
  );
}
