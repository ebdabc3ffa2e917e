import { readFileSync, statSync } from 'node:fs';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { cpuSeconds } from '../../support/cpu-time.ts';
import { nodeMetrics } from '../../support/node-metrics.ts';

export interface Look {
  readonly term: number;
  readonly megabytes: number;
  readonly auditBytes: number;
  readonly cpuSeconds: number;
}

export async function lookAt(cluster: DevCluster, node: DevNode): Promise<Look> {
  const metrics = await nodeMetrics(cluster, node);
  return {
    term: metrics.get('lockstep_raft_term') ?? 0,
    megabytes: megabytesOf(node),
    auditBytes: statSync(node.auditFile).size,
    cpuSeconds: cpuSeconds(node.process.pid ?? 0) ?? 0,
  };
}

const lookEveryMs = 500;

/** Returns the node's peak resident memory, sampled until `signal` aborts. */
export async function mostMegabytes(node: DevNode, over: AbortSignal): Promise<number> {
  let most = 0;
  while (!over.aborted) {
    most = Math.max(most, megabytesOf(node));
    await new Promise((resolve) => setTimeout(resolve, lookEveryMs));
  }
  return most;
}

/** Reads resident memory from /proc. Returns 0 on systems other than Linux. */
function megabytesOf(node: DevNode): number {
  try {
    const status = readFileSync(`/proc/${node.process.pid}/status`, 'utf8');
    return Math.round(Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) / 1024);
  } catch {
    // The node has exited. The exit handler reports that.
    return 0;
  }
}
