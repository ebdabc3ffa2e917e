import { fork } from 'node:child_process';
import { once } from 'node:events';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { nodeJsArguments } from '@lockstep/dev-cluster/runtime-options';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { withBenchmarkScenarios } from '../vault/bench-scenario.ts';
import type { RequestFactory } from '../vault/scenarios.ts';

/** The rows of the table. Recorded results use these names as keys, so a renamed row can no longer be compared. */
export const layerNames = {
  bare: 'bare node:https',
  listener: 'listener (sys/seal-status)',
  read: 'KV read, one node',
  readAuditedTwice: 'KV read, one node, two audit devices',
  readAtLeader: 'KV read, three nodes, at the leader',
  readAtFollower: 'KV read, three nodes, at a follower',
  write: 'KV write, one node',
  writeAtLeader: 'KV write, three nodes, at the leader',
  writeAppliedOnce: 'KV write, three nodes, followers sealed',
} as const;

/** A request to a running server, and the processes whose CPU time counts for it. */
export interface Layer {
  readonly name: string;
  readonly target: BenchmarkTarget;
  readonly requests: RequestFactory;
  readonly pids: readonly number[];
}

type Measure = (layer: Layer) => Promise<void>;

const readSealStatus: RequestFactory = () => ({ method: 'GET', path: 'sys/seal-status', token: '' });

/** Calls `measure` for each layer. Only the servers of that layer run at the time. */
export async function forEachLayer(measure: Measure): Promise<void> {
  await measureBareServer(measure);
  await withCluster({ nodes: 1, auditDevices: 1 }, async ({ leader, read, write }) => {
    await measure({ name: layerNames.listener, ...leader, requests: readSealStatus });
    await measure({ name: layerNames.read, ...leader, requests: read });
    await measure({ name: layerNames.write, ...leader, requests: write });
  });
  await withCluster({ nodes: 1, auditDevices: 2 }, async ({ leader, read }) => {
    await measure({ name: layerNames.readAuditedTwice, ...leader, requests: read });
  });
  await withCluster({ nodes: 3, auditDevices: 1 }, async ({ cluster, leader, follower, read, write }) => {
    await measure({ name: layerNames.readAtLeader, ...leader, requests: read });
    await measure({ name: layerNames.readAtFollower, ...follower, requests: read });
    await measure({ name: layerNames.writeAtLeader, ...leader, requests: write });
    await sealFollowers(cluster, leader.target);
    await measure({ name: layerNames.writeAppliedOnce, ...leader, requests: write });
  });
}

async function measureBareServer(measure: Measure): Promise<void> {
  const ca = await createDevCa({ nowMs: Date.now() });
  const { certificatePem: cert, privateKeyPem: key } = await ca.issue({ name: 'bare', host: '127.0.0.1' });
  const child = fork(new URL('bare-server/main.ts', import.meta.url), { execArgv: [...nodeJsArguments] });
  try {
    child.send({ cert, key });
    const [{ port }] = await once(child, 'message', { signal: AbortSignal.timeout(60_000) });
    const target = { name: 'bare', addresses: [`https://127.0.0.1:${port}`], ca: ca.certificatePem, token: '' };
    await measure({ name: layerNames.bare, target, requests: readSealStatus, pids: [child.pid ?? 0] });
  } finally {
    child.kill();
  }
}

interface PreparedCluster {
  readonly cluster: TestCluster;
  readonly leader: Pick<Layer, 'target' | 'pids'>;
  readonly follower: Pick<Layer, 'target' | 'pids'>;
  readonly read: RequestFactory;
  readonly write: RequestFactory;
}

async function withCluster(
  { nodes, auditDevices }: { readonly nodes: number; readonly auditDevices: number },
  use: (prepared: PreparedCluster) => Promise<void>,
): Promise<void> {
  await using started = new AsyncDisposableStack();
  const audit = Array.from({ length: auditDevices }, (_, at) => ({ type: 'file', path: `audit-${at}.log` }));
  const target = await startLockstep({ nodes, settings: { audit } });
  started.defer(target.stop);
  const { cluster, addresses } = target;
  const pids = cluster.nodes.map((node) => node.process.pid ?? 0);
  await withBenchmarkScenarios(target, ['kv-read', 'kv-write'], (getRequests) =>
    use({
      cluster,
      leader: { target: { ...target, addresses: addresses.slice(0, 1) }, pids },
      follower: { target: { ...target, addresses: addresses.slice(1, 2) }, pids },
      read: getRequests('kv-read'),
      write: getRequests('kv-write'),
    }),
  );
}

/** A sealed follower stores and acknowledges entries, but does not apply them. */
async function sealFollowers(cluster: TestCluster, leader: BenchmarkTarget): Promise<void> {
  if ((await cluster.waitForLeader()).http !== leader.addresses[0])
    throw new Error('the leader changed during the measurement; repeat it on an idle machine');
  for (const node of cluster.nodes.filter(({ http }) => http !== leader.addresses[0])) {
    const { status, text } = await node.call('POST', 'sys/seal');
    if (status !== 204) throw new Error(`cannot seal ${node.name}: ${text}`);
  }
}
