import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { type AccessProbeResult, sendAccessProbe, type AccessProbe } from '../grants/access-probe.ts';
import { openNodeClient, type Transport, transports } from '../../support/pki-cluster.ts';

export interface ProbeClient {
  readonly node: TestNode;
  readonly transport: Transport;
  readonly send: (probe: AccessProbe, deadlineMs?: number) => Promise<AccessProbeResult>;
  readonly close: () => void;
}

/** Response timeout. It is longer than two elections, so that a paused or lagging node has time to respond. */
const responseTimeoutMs = 15_000;

/**
 * Opens one client per node and transport. Retries are disabled, so that each response comes from the intended node.
 */
export function openProbeClients(cluster: TestCluster): readonly ProbeClient[] {
  return cluster.nodes.flatMap((node) =>
    transports.map((transport) => {
      const client = openNodeClient(cluster, node, transport, { attemptsMax: 1 });
      return {
        node,
        transport,
        send: (probe, deadlineMs = responseTimeoutMs) => sendAccessProbe(client, probe, deadlineMs),
        close: () => client.close(),
      };
    }),
  );
}
