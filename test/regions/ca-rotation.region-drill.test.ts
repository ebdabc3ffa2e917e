// Loses the primary region in each stage of a CA rotation, just after it has tried to begin the next stage.
import type { Client } from '@lockstep/client/client';
import { expect, test } from 'vitest';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { verifyChains } from '../support/verify-chains.ts';
import { Agents } from './agents.fixture.ts';
import { RegionCluster } from './region-cluster.fixture.ts';

/** The root's stage before each promotion, and the request that leaves it. The last one replaces the SPIFFE issuer. */
const stages = [
  { stage: 'active', next: ['pki/rotation/start', {}], roots: 2 },
  { stage: 'prepared', next: ['pki/rotation/activate', {}], roots: 2 },
  { stage: 'active', next: ['spiffe/config', { key_lifetime: '12h' }], roots: 2 },
] as const;

test('every certificate still verifies after a promotion in each stage of a rotation', async ({ annotate }) => {
  await using cluster = await RegionCluster.start({ sizes: { east: 1, west: 1 } });
  await using agents = await Agents.start(cluster);
  const chains: string[] = [];
  const issue = async (client: Client): Promise<void> => {
    const { data } = await requestOrThrow(client, ['write', 'pki/issue/web', { common_name: 'a.example.com' }]);
    chains.push([data['certificate'], data['ca_chain']].flat().map(String).join('\n'));
  };
  let lost = cluster.getNode('east-1');
  let survivor = cluster.getNode('west-1');
  for (const { stage, next, roots } of stages) {
    const [path, fields] = next;
    const old = cluster.openClient(lost.region, { fallbackAddresses: [], attemptsMax: 1, deadlineMs: 30_000 });
    const client = cluster.openClient(survivor.region);
    expect((await requestOrThrow(client, ['read', 'pki/rotation'])).data['stage']).toBe(stage);
    await issue(client);
    cluster.network.cut();
    // The old primary may refuse the step, or take it without confirming it. Either way it goes on issuing.
    const { kind } = await old.request('write', path, fields);
    await issue(old);
    await lost.stop('SIGKILL');
    await cluster.run('lockstep region promote -f /etc/lockstep/cluster.yaml -yes-primary-is-stopped', survivor);
    await issue(client);

    cluster.network.heal();
    await cluster.run(
      `machine=${lost.name} lockstep region failback -f /etc/lockstep/cluster.yaml; lockstep lease resume`,
      survivor,
    );
    lost.start();
    await cluster.waitUntilSettled(survivor.region);
    await requestOrThrow(client, ['write', path, fields]);
    await agents.waitForRoots(roots);
    await annotate(`${path} on the primary that was cut off: ${kind}`);
    [lost, survivor] = [survivor, lost];
  }
  await agents.waitForRenewal();
  expect(agents.violations).toEqual(new Set());
  const { data } = await requestOrThrow(cluster.openClient('east'), ['read', 'pki/trust-bundle']);
  const roots = [data['certificates']].flat().map(String);
  const atSeconds = Math.floor(Date.now() / 1_000);
  await verifyChains(chains.map((chain) => ({ chain, roots: roots.join('\n'), atSeconds })));
});
