import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { enrollAppRole, setUpFleet } from '../../support/fleet.fixture.ts';
import { createKvTenant, grantPolicy } from '../../support/tenants.fixture.ts';
import type { TestResponse } from '../../support/test-client.ts';
import { containPrincipal, listPaths } from '../access/containment/containment.fixture.ts';
import { rule } from '../workloads/services/team.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
const root = node.client;
const operator = node.client;
await setUpFleet(operator);
const put = (name: string, key = name): Promise<unknown> => root.send('POST', `secret/data/${name}`, { data: { key } });

test('a move keeps versions, authors, settings and the rotation date, and audits each secret', async () => {
  for (const key of ['one', 'two', 'three']) await put('old/deep/a', key);
  await put('older');
  await root.write('secret/destroy/old/deep/a', { versions: [2] });
  await root.write('secret/metadata/old/deep/a', { rotation_period: '1h', custom_metadata: { a: 'b' } });
  const before = await root.read('secret/metadata/old/deep/a');
  expect(await root.write('secret/move/old', { to: 'new/', recursive: true }, 'data.count')).toBe(1);
  const entries = node.audited
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).request);
  const implied = entries
    .filter((one) => one?.headers?.['x-correlation-id'])
    .map((one) => `${one.operation} ${one.path}`);
  expect(implied).toEqual(
    expect.arrayContaining([
      'read secret/data/old/deep/a',
      'create secret/data/new/deep/a',
      'delete secret/metadata/old/deep/a',
    ]),
  );
  expect(await root.read('secret/metadata/new/deep/a')).toEqual(before);
  expect(await root.read('secret/data/new/deep/a?version=1', 'data.data.key')).toBe('one');
  expect(await root.status('GET', 'secret/metadata/old/deep/a')).toBe(404);
  expect(JSON.stringify(await root.read('sys/secret-rotations')).match(/\w+\/deep/g)).toEqual(['new/deep']);
});

test('a move needs each permission for each secret, and a refusal changes and names nothing', async () => {
  for (const name of ['a', 'sub/hidden']) await put(`from/${name}`);
  await root.send('DELETE', 'secret/data/from/a');
  const needed = [
    rule('secret/data/from/*', 'read'),
    rule('secret/data/to/*', 'create'),
    rule('secret/metadata/from/*', 'list'),
    rule('secret/metadata/from/*', 'delete'),
    rule('secret/undelete/from/a', 'update'),
  ];
  const restrictions = [
    ...['data/from', 'data/to', 'metadata/to', 'move/from'].map((one) => rule(`secret/${one}/sub/hidden`, 'deny')),
    rule('secret/metadata/from/sub/', 'deny'),
    rule('secret/data/from/sub/hidden', 'read', 'denied_parameters = { version = [] }'),
    rule('secret/data/from/sub/hidden', 'read', 'min_wrapping_ttl = "1m"'),
  ];
  const move = async (rules: readonly string[]): Promise<TestResponse> =>
    (await grantPolicy(root, 'mover', rules.join(''))).call('POST', 'secret/move/from', {
      body: { to: 'to', recursive: true },
    });
  for (const rules of [
    ...needed.map((_, at) => needed.toSpliced(at, 1)),
    ...restrictions.map((one) => [...needed, one]),
  ]) {
    const { status, body } = await move(rules);
    expect(status, rules.join('')).toBe(403);
    expect(JSON.stringify(body)).not.toContain('hidden');
  }
  await put('to/sub/hidden');
  expect((await move(needed)).status).toBe(400);
  await root.send('DELETE', 'secret/metadata/to/sub/hidden');
  expect((await move(needed)).body).toMatchObject({ data: { count: 2 } });
});

test('refuses a bad target, and more than 256 secrets or 8 MiB', async () => {
  await Promise.all(Array.from({ length: 256 }, (_, at) => put(`many/${at}`)));
  for (const to of ['', 'a/../b', 'a/', 'many/0'])
    expect(await root.status('POST', 'secret/move/many/0', { body: { to } })).toBe(400);
  await root.write('secret/copy/many', { to: 'many/more', recursive: true });
  await expect(root.write('secret/copy/many', { to: 'x', recursive: true })).rejects.toThrow('at most 256');
  for (let version = 0; version < 9; version++) await put('large', 'x'.repeat(1_000_000));
  await expect(root.write('secret/copy/large', { to: 'x' })).rejects.toThrow('at most 8388608 bytes');
  await root.write('secret/destroy/large', { versions: [1] });
  await root.write('secret/copy/large', { to: 'x' });
});

test("a copy counts toward a namespace's storage quota", async () => {
  const tenant = await createKvTenant(root, 'small');
  await tenant.write('sys/mounts/secret', { type: 'kv-v2' });
  await tenant.write('secret/data/a', { data: { key: 'x'.repeat(800_000) } });
  await root.write('sys/quotas/namespace/small', { max_storage_bytes: 1_200_000 });
  expect(await tenant.status('POST', 'secret/copy/a', { body: { to: 'b' } })).toBe(429);
  expect(await tenant.status('POST', 'secret/move/a', { body: { to: 'b' } })).toBe(200);
});

test('a write that races a move is never lost', async () => {
  await put('race', 'first');
  const keys = ['a', 'b', 'c', 'move', 'd', 'e', 'f'];
  await Promise.all(
    keys.map((key) => (key === 'move' ? root.send('POST', 'secret/move/race', { to: 'raced' }) : put('race', key))),
  );
  const reads = ['race', 'raced'].flatMap((name) =>
    keys.map((_, at) => root.read(`secret/data/${name}?version=${at + 1}`, 'data.data.key').catch(() => [])),
  );
  expect(new Set((await Promise.all(reads)).flat())).toEqual(new Set(keys.with(3, 'first')));
});

test("a thief's copy counts as a read of its source", async () => {
  await put('stolen');
  await (await enrollAppRole(operator, 'thief')).write('secret/copy/stolen', { to: 'loot' });
  await root.send('DELETE', 'secret/metadata/loot');
  expect(listPaths((await containPrincipal(operator, 'entity:thief')).replace)).toEqual(['secret/data/stolen']);
});

test.each(['a\\b', 'a\u200Bb', 'a\u00A0b', '%2e%2e/b', `${'a/'.repeat(62)}b`])(
  'refuses the target %j, which no request could read or delete',
  async (to) => {
    await put('reachable');
    await expect(root.write('secret/move/reachable', { to })).rejects.toThrow('path');
    expect(await root.status('GET', 'secret/data/reachable')).toBe(200);
  },
);

test('a write that races a move needs create to write the old path again', async () => {
  const writer = await grantPolicy(root, 'updater', rule('secret/data/left', 'update'));
  for (let round = 0; round < 5; round++) {
    await put('left');
    await Promise.all([
      root.send('POST', 'secret/move/left', { to: `left-${round}` }),
      ...Array.from({ length: 4 }, async () => {
        for (const key of 'abc') await writer.call('POST', 'secret/data/left', { body: { data: { key } } });
      }),
    ]);
    expect(await root.status('GET', 'secret/metadata/left')).toBe(404);
  }
});
