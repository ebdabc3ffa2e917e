import { afterAll, expect, test } from 'vitest';
import { openClusterFileHarness } from '../../config/cluster-file/cluster-file.fixture.ts';

const cluster = await openClusterFileHarness();
afterAll(() => cluster.close());
await cluster.write('sys/mounts/apps', { type: 'kv-v2' });

const data = { PASSWORD: 'first', URL: 'db://app:first@db' };
const read = (name: string) => cluster.node.client.read(`apps/data/${name}`, 'data.data');

test.each([
  ['patch', 'PASSWORD=p@ss'],
  ['put', `PASSWORD=p@ss URL=${data.URL}`],
])('kv %s stops at a stale copy, which it can turn into a reference', async (verb, fields) => {
  await cluster.write(`apps/data/${verb}`, { data });
  const line = `kv ${verb} apps/${verb} ${fields}`;
  const { code, err } = await cluster.lockstep(line);
  expect([code, err]).toEqual([1, expect.stringMatching(/URL has the old value of PASSWORD.*--copies=follow/s)]);
  expect(err).not.toMatch(/first|p@ss/);
  expect(await read(verb)).toEqual(data);

  expect((await cluster.lockstep(`${line} --copies=follow`)).code).toBe(0);
  expect(await read(verb)).toEqual({ PASSWORD: 'p@ss', URL: 'db://app:p%40ss@db' });
  expect((await cluster.lockstep(`kv patch apps/${verb} PASSWORD=third`)).code).toBe(0);
  expect(await read(verb)).toEqual({ PASSWORD: 'third', URL: 'db://app:third@db' });
});

test('kv patch keeps a copy on request', async () => {
  await cluster.write('apps/data/kept', { data });
  expect((await cluster.lockstep('kv patch apps/kept PASSWORD=second --copies=keep')).code).toBe(0);
  expect(await read('kept')).toEqual({ ...data, PASSWORD: 'second' });
});

test('only the CLI searches a large secret, because the search would block the leader', async () => {
  await cluster.write('apps/data/large', { data: { ...data, TEXT: '//:%@'.repeat(7_000) } });
  expect((await cluster.lockstep('kv patch apps/large PASSWORD=second')).code).toBe(1);
  const headers = { 'Content-Type': 'application/merge-patch+json' };
  const body = { data: { PASSWORD: 'second' } };
  const response = await cluster.node.call('PATCH', 'apps/data/large', { headers, body });
  expect([response.status, response.body['warnings']]).toEqual([200, null]);
});

test("the patch of Vault's clients succeeds, and warns only a client that may read", async () => {
  const policy = 'path "apps/data/*" { capabilities = ["patch"] }';
  await cluster.write('sys/policies/acl/patcher', { policy });
  const patcher = String(Object((await cluster.write('auth/token/create', { policies: ['patcher'] }))['client_token']));
  const patch = async (token: string) => {
    await cluster.write('apps/data/vault', { data });
    const headers = { 'Content-Type': 'application/merge-patch+json' };
    const body = { data: { PASSWORD: 'second' } };
    const response = await cluster.node.call('PATCH', 'apps/data/vault', { token, headers, body });
    return [response.status, response.body['warnings']];
  };
  expect(await patch(cluster.node.rootToken)).toEqual([
    200,
    [expect.stringContaining('URL has the old value of PASSWORD')],
  ]);
  expect(await patch(patcher)).toEqual([200, null]);
});
