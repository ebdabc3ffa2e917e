import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, openClient, openHttpClient } from '@lockstep/client';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

/** Deadline of a request or a wait. It only detects a hang, so it allows for a very busy machine. */
const deadlineMs = 120_000;
const pollIntervalMs = 100;

/** Opens an HTTP client and a gRPC client. Each starts at the first of `nodes`, and fails over to the others. */
export function openClients(
  cluster: DevCluster,
  nodes: readonly DevNode[],
  token: string = cluster.rootToken,
): readonly [http: Client, grpc: Client] {
  const options = { caFile: cluster.files.caFile, token, deadlineMs };
  return [
    openHttpClient({ ...options, addresses: nodes.map((node) => node.http) }),
    openClient({ ...options, addresses: nodes.map((node) => node.grpc) }),
  ];
}

/** Opens a client for each node and transport. Like a real service, each fails over and waits for an election. */
export function openServiceClients(cluster: DevCluster, token?: string): readonly Client[] {
  const { nodes } = cluster;
  return nodes.flatMap((_, first) => openClients(cluster, [...nodes.slice(first), ...nodes.slice(0, first)], token));
}

/** Polls until the condition holds, and retries one that rejects. Returns false if the deadline passes first. */
export async function pollUntil(condition: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadline = performance.now() + deadlineMs;
  while (!(await Promise.resolve(condition()).catch(() => false))) {
    if (performance.now() > deadline) return false;
    await sleep(pollIntervalMs);
  }
  return true;
}

/** Returns a field of a response if it is a string, and otherwise an empty string. */
export function toText(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
