import type { TestCluster } from './cluster/test-cluster.ts';
import type { TestNode } from './cluster/test-node.ts';

/** Fetches a node's metrics, keyed by name and labels as in the text format. */
export async function fetchNodeMetrics(cluster: TestCluster, node: TestNode): Promise<ReadonlyMap<string, number>> {
  const { text } = await node.call('GET', 'sys/metrics', { token: cluster.metricsToken, withinMs: 10_000 });
  return new Map(
    [...text.matchAll(/^(\w+(?:\{.*\})?) ([\d.e+-]+)$/gm)].map(([, name, value]) => [name ?? '', Number(value)]),
  );
}
