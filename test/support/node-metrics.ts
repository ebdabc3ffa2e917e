import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

/** Fetches a node's metrics, keyed by name and labels as in the text format. */
export async function fetchNodeMetrics(cluster: DevCluster, node: DevNode): Promise<ReadonlyMap<string, number>> {
  const { text } = await sendAdminRequest({
    address: node.http,
    caFile: cluster.files.caFile,
    method: 'GET',
    path: 'sys/metrics',
    token: cluster.files.metricsToken,
  });
  return new Map(
    [...text.matchAll(/^(\w+(?:\{.*\})?) ([\d.e+-]+)$/gm)].map(([, name, value]) => [name ?? '', Number(value)]),
  );
}
