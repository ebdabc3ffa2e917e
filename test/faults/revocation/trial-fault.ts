import type { TestNode } from '../../support/cluster/test-node.ts';
import type { ProxiedCluster } from '../chaos/proxied-cluster.ts';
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

const timeoutMs = 5_000;

export async function injectRevocationTestFault(
  proxied: ProxiedCluster,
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
      proxied.network.setNodeLinks(node.name, 'to', { kind: 'cut' });
      return { node, waitForQueuedRequests: () => Promise.resolve(), release: () => proxied.network.heal() };
    default:
      return kind satisfies never;
  }
}

async function pauseNode(node: TestNode): Promise<FaultedNode> {
  const { pid } = node.process;
  if (pid === undefined) throw new Error(`${node.name} is not running`);
  node.process.pause();
  await waitFor(`${node.name} to stop`, () => isProcessStopped(pid));
  const ports = [node.http, node.grpc].map((address) => Number(address.slice(address.lastIndexOf(':') + 1)));
  const before = ports.map(countUnreadSocketBytes);
  return {
    node,
    waitForQueuedRequests: () =>
      waitFor(`the requests to reach ${node.name}`, () =>
        ports.every((port, at) => countUnreadSocketBytes(port) > (before[at] ?? 0)),
      ),
    release: () => node.process.resume(),
  };
}

async function waitFor(what: string, condition: () => boolean): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`waited ${timeoutMs} ms for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}
