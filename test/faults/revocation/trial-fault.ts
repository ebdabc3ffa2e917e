import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { isProcessStopped, countUnreadSocketBytes } from '../chaos/process-state.ts';

/** Faults applied to one node while access is revoked through another. */
export const revocationTestFaults = ['none', 'paused', 'paused leader', 'lagging', 'lagging leader'] as const;
export type RevocationTestFault = (typeof revocationTestFaults)[number];

export interface FaultedNode {
  readonly node: TestNode;
  /** Waits until the requests are queued in a paused node's sockets. Resolves immediately for other faults. */
  readonly waitForQueuedRequests: () => Promise<void>;
  readonly release: () => void;
}

export async function injectRevocationTestFault(
  cluster: TestCluster,
  kind: RevocationTestFault,
  node: TestNode,
): Promise<FaultedNode | undefined> {
  switch (kind) {
    case 'none':
      return undefined;
    case 'paused':
    case 'paused leader':
      return await pauseNode(node);
    case 'lagging':
    case 'lagging leader':
      cluster.network.setNodeLinks(node.name, 'to', { kind: 'cut' });
      return { node, waitForQueuedRequests: () => Promise.resolve(), release: () => cluster.network.heal() };
    default:
      return kind satisfies never;
  }
}

async function pauseNode(node: TestNode): Promise<FaultedNode> {
  const { pid } = node.process;
  if (pid === undefined) throw new Error(`${node.name} is not running`);
  node.process.pause();
  await waitUntil(() => isProcessStopped(pid), `${node.name} to stop`);
  const ports = [node.http, node.grpc].map((address) => Number(address.slice(address.lastIndexOf(':') + 1)));
  const before = ports.map(countUnreadSocketBytes);
  return {
    node,
    waitForQueuedRequests: async () => {
      const isQueued = (port: number, at: number): boolean => countUnreadSocketBytes(port) > (before[at] ?? 0);
      await waitUntil(() => ports.every(isQueued), `the requests to reach ${node.name}`);
    },
    release: () => node.process.resume(),
  };
}
