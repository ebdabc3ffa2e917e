import type { Client } from '@lockstep/client/client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { openNodeClient } from '../../support/pki-cluster.ts';
import { clusterRecoveryTimeoutMs, singleAttemptClientDeadlineMs } from './limits.ts';
import { pollUntil } from '../../support/wait.ts';

/** Returns the time until every node has acknowledged a write, or undefined on timeout. */
export async function measureRecoveryMs(cluster: TestCluster): Promise<number | undefined> {
  const sinceMs = performance.now();
  const options = { deadlineMs: singleAttemptClientDeadlineMs, attemptsMax: 1 };
  const acceptsWrite = async (client: Client, name: string): Promise<boolean> => {
    const written = await client.request('write', `secret/data/recovered/${name}`, { data: { by: name } });
    return written.kind === 'applied';
  };
  const all = await Promise.all(
    cluster.nodes.map(async (node) => {
      const client = openNodeClient(cluster, node, 'grpc', options);
      try {
        return await pollUntil(clusterRecoveryTimeoutMs, () => acceptsWrite(client, node.name));
      } finally {
        client.close();
      }
    }),
  );
  return all.every((one) => one) ? performance.now() - sinceMs : undefined;
}
