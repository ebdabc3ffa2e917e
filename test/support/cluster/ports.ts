import { pickPorts } from '@lockstep/dev-cluster/free-ports';
import { takeLock } from './machine-lock.ts';

/**
 * The blocks start above 10080, the highest port that `fetch` and browsers refuse (Fetch Standard, "Port blocking").
 * They end below the ephemeral range, where the kernel could give a restarting node's port to a connection.
 */
const blocks = { firstPort: 10_500, count: 43, size: 500 } as const;
const portsPerNode = 10;

// This process owns one block until it exits. The block's first port is the lock.
const blockPorts = Array.from({ length: blocks.count }, (_, at) => blocks.firstPort + at * blocks.size);
const { index } = await takeLock(blockPorts);
let offset = portsPerNode;

/** Returns the first of `10 * nodeCount` ports that no other test process uses. */
export function nextBasePort(nodeCount = 1): number {
  if (offset + nodeCount * portsPerNode > blocks.size) offset = portsPerNode;
  offset += nodeCount * portsPerNode;
  return blocks.firstPort + index * blocks.size + offset - nodeCount * portsPerNode;
}

export interface NodePorts {
  readonly http: number;
  readonly grpc: number;
  readonly peer: number;
}

/** Returns free ports for `nodeCount` nodes. No other test process uses them. */
export async function reserveNodePorts(nodeCount: number): Promise<readonly NodePorts[]> {
  return await pickPorts(nodeCount, nextBasePort(nodeCount));
}

/** Returns three free ports that no other test process uses. */
export async function reservePorts(): Promise<NodePorts> {
  const [ports] = await reserveNodePorts(1);
  if (ports === undefined) throw new Error('no ports were allocated');
  return ports;
}
