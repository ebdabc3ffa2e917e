import { afterAll, expect, test } from 'vitest';
import { openClusterFileHarness } from './cluster-file.fixture.ts';

const cluster = await openClusterFileHarness();
afterAll(() => cluster.close());
const root = cluster.node.client;
await cluster.write('sys/mounts/shared', { type: 'kv-v2' });

/** Applies a secret, while another client writes `theirs` directly before the first write of `apply`. */
async function applyDuringWrite(name: string, declared: object, theirs: object): Promise<unknown> {
  const path = `shared/data/${name}`;
  let hasWritten = false;
  await using proxy = await cluster.startProxy(async ({ method, url }) => {
    if (hasWritten || method === 'GET' || url !== `/v1/${path}`) return undefined;
    hasWritten = true;
    await root.write(path, { data: theirs });
  });
  const file = { secrets: { [`shared/${name}`]: declared } };
  expect(await cluster.lockstep(`apply --yes --address ${proxy.address}`, file)).toMatchObject({ code: 0 });
  expect(hasWritten).toBe(true);
  return await root.read(path, 'data.data');
}

test('keeps a field that another client writes meanwhile', async () => {
  await root.write('shared/data/changed', { data: { a: '1', b: '1' } });
  expect(await applyDuringWrite('changed', { a: '2' }, { a: '1', b: '2' })).toEqual({ a: '2', b: '2' });
});

test('keeps the generated value of a client that creates the secret meanwhile', async () => {
  const declared = { a: '1', key: { generate: 20 } };
  expect(await applyDuringWrite('created', declared, { key: 'theirs' })).toEqual({ a: '1', key: 'theirs' });
});

test('writes a secret that requires check-and-set, also after its newest version is deleted', async () => {
  await root.write('shared/metadata/strict', { cas_required: true });
  for (const a of ['1', '2']) {
    expect((await cluster.lockstep('apply', { secrets: { 'shared/strict': { a } } })).code).toBe(0);
    expect(await root.read('shared/data/strict', 'data.data')).toEqual({ a });
    await root.send('DELETE', 'shared/data/strict');
  }
});
