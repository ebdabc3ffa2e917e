import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { expect, test } from 'vitest';
import { hourMs, run, setClocks, tryRun } from './time.fixture.ts';

test('every node and request worker refuses a token while a majority delays a step, until one command accepts it', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, isInProcess: true, workers: 1, hasKv: true });
  const leader = await cluster.waitForLeader();
  await leader.data('POST', 'secret/data/a', { data: { b: 'c' } });
  const token = await run(cluster, 'token create -field=token -policy=root -ttl=1h');
  const readStatuses = (): Promise<readonly number[]> =>
    Promise.all(cluster.nodes.map(async (node) => (await node.call('GET', 'secret/data/a', { token })).status));
  const config = `-config=${cluster.first.configFile}`;
  const accept = `time accept ${config}`;

  setClocks(cluster, 72 * hourMs);
  expect(await readStatuses()).toEqual([503, 503, 503]);
  for (const caller of [token, cluster.rootToken])
    expect((await tryRun(cluster, 'doctor', caller)).out).toContain('lockstep time accept');
  expect(await run(cluster, `${accept} -dry-run`, '')).toMatch(/would be set forward by 7[12]h/);
  expect(await run(cluster, `time rewind ${config} -dry-run`, '')).toContain('lockstep time accept');
  expect((await tryRun(cluster, `doctor ${config}`, token)).out).toContain("behind the voters' clocks");
  expect((await tryRun(cluster, `break-glass ${config}`, '')).err).toContain('stepped forward');
  expect((await tryRun(cluster, 'cluster invite', cluster.rootToken)).err).toContain('stepped forward');
  setClocks(cluster, 0);
  expect(await readStatuses()).toEqual([200, 200, 200]);

  leader.clockErrorMs = 72 * hourMs;
  expect(await run(cluster, accept, '')).toContain('Nothing was changed');
  expect(await readStatuses()).toEqual([200, 200, 200]);

  setClocks(cluster, 72 * hourMs);
  leader.clockErrorMs = 0;
  await expect.poll(readStatuses).toEqual([503, 503, 503]);

  leader.clockErrorMs = 72 * hourMs;
  expect(await run(cluster, accept, '')).toMatch(/was set forward by 7[12]h/);
  expect(await readStatuses()).toEqual([403, 403, 403]);
  expect(cluster.first.audited).toContain('sys/time/accept');
});
