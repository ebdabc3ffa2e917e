// Measures the primary's writes with and without a running standby. All nodes share this machine, so the standby's own
// work lowers the throughput. The leader's CPU time for each write shows the cost on separate machines.
import { expect, test } from 'vitest';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { readCpuSeconds } from '../support/cpu-time.ts';
import { recordFigure } from '../support/figures.ts';
import { pause } from '../support/wait.ts';
import { RegionCluster } from './region-cluster.fixture.ts';
import { WriteLoad } from './write-load.fixture.ts';

const roundMs = 8_000;

interface Round {
  readonly writesPerSecond: number;
  readonly latencyMs: number;
  readonly leaderCpuMicroseconds: number;
}

test('an ordinary write does not wait for the standby', async ({ annotate }) => {
  await using cluster = await RegionCluster.start();
  const standby = cluster.listNodes('west');
  const rounds: { readonly with: Round[]; readonly without: Round[] } = { with: [], without: [] };
  await measure(cluster, 32);
  for (let round = 0; round < 3; round++) {
    rounds.with.push(await measure(cluster, 32));
    await Promise.all(standby.map((node) => node.stop()));
    rounds.without.push(await measure(cluster, 32));
    for (const node of standby) node.start();
    await cluster.waitUntilSettled('east');
    await measure(cluster, 32);
  }
  for (const figure of ['writesPerSecond', 'latencyMs', 'leaderCpuMicroseconds'] as const) {
    const list = (all: readonly Round[]): string => all.map((round) => Math.round(round[figure])).join(', ');
    await annotate(`${figure} of 32 clients: ${list(rounds.with)} with the standby, ${list(rounds.without)} without`);
  }
  recordFigure('median write with a standby 80 ms away (ms)', (await measure(cluster, 1)).latencyMs);
  // A write that waits for an unreachable standby returns a warning, as a revocation does.
  cluster.network.cut();
  const client = cluster.openClient('east', { fallbackAddresses: [] });
  expect((await requestOrThrow(client, ['write', 'secret/data/a', { data: { a: 'b' } }])).warnings).toBeUndefined();
  expect((await requestOrThrow(client, ['write', 'auth/token/revoke-self'])).warnings).toHaveLength(1);
});

async function measure(cluster: RegionCluster, concurrency: number): Promise<Round> {
  const leader = await cluster.findLeader();
  const client = cluster.openClient('east', {
    addresses: [leader.address],
    fallbackAddresses: [],
    idempotencyKeys: 'none',
  });
  const readCpu = (): number => readCpuSeconds(leader.pid ?? 0) ?? Number.NaN;
  const before = readCpu();
  await using load = new WriteLoad(client, concurrency);
  await pause(roundMs);
  await load.stop();
  const latencies = load.acknowledged.map(({ latencyMs }) => latencyMs).sort((a, b) => a - b);
  return {
    writesPerSecond: latencies.length / (roundMs / 1_000),
    latencyMs: latencies[Math.floor(latencies.length / 2)] ?? Number.NaN,
    leaderCpuMicroseconds: ((readCpu() - before) * 1e6) / latencies.length,
  };
}
