// Promotions whose candidate stops. The tests share state and run in order.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { RegionCluster } from './region-cluster.fixture.ts';

const promote = 'lockstep region promote -f /etc/lockstep/cluster.yaml -yes-primary-is-stopped';
let cluster: RegionCluster;

beforeAll(async () => {
  cluster = await RegionCluster.start({ sizes: { east: 1, west: 3 }, roundTripMs: 0 });
  await requestOrThrow(cluster.openClient('east'), ['write', 'secret/data/kept', { data: { word: 'plover' } }]);
  await cluster.waitUntilSettled('east');
});

afterAll(() => cluster[Symbol.asyncDispose]());

test('the command fails if the candidate restarts without having won', async () => {
  const voter = cluster.getNode('west-2');
  const candidate = cluster.getNode('west-3');
  const members = [(await cluster.tryRead(voter, 'sys/cluster/members'))?.['members']].flat().map(Object);
  const { id } = members.find(({ name }) => name === candidate.name);
  await Promise.all([cluster.getNode('east-1'), voter, candidate].map((node) => node.stop('SIGKILL')));
  writeFileSync(join(cluster.folder, voter.name, 'promotion-vote'), JSON.stringify({ candidate: Number(id) }));
  voter.start();
  await cluster.waitUntil('the vote to be reported', async () =>
    (await cluster.run(`ssh west-1 ${promote} -dry-run || true`)).includes('already in progress'),
  );
  const script = `ssh west-1 ${promote} 2>progress &
until grep -qs Waiting progress; do sleep 0.1; done
ssh west-3 systemctl start lockstep
wait $! || cat progress`;
  expect(await cluster.run(script)).toContain('the promotion was abandoned');
});

test('a survivor that is killed after its win finishes the promotion at its next start', async () => {
  const restartSurvivor = async (): Promise<void> => {
    const survivor = await cluster.waitForLine(/"promotion-decided"/);
    await survivor.stop('SIGKILL');
    survivor.start();
  };
  // The command fails if the killed node is its own and has not responded yet.
  await Promise.all([restartSurvivor(), cluster.run(`ssh west-1 ${promote} || true`)]);
  await cluster.waitUntilSettled('west', cluster.listNodes('west'));
  const node = cluster.getNode('west-1');
  expect(await cluster.tryRead(node, 'sys/cluster/members')).toMatchObject({ recoveries: [{ epoch: 1 }] });
  expect(await cluster.tryRead(node, 'secret/data/kept')).toMatchObject({ data: { word: 'plover' } });
});
