import type { JsonObject } from '@lockstep/client/client';
import { afterAll, expect, test } from 'vitest';
import { openClusterFileHarness } from './cluster-file.fixture.ts';

const cluster = await openClusterFileHarness();
afterAll(() => cluster.close());
const root = cluster.node.client;
await cluster.write('sys/mounts/shared', { type: 'kv-v2' });
await cluster.write('sys/mounts/plain', { type: 'kv-v1' });

const locate = (mount: string, name: string): string => `${mount}/${mount === 'plain' ? '' : 'data/'}${name}`;
const toBody = (mount: string, data: JsonObject): JsonObject => (mount === 'plain' ? data : { data });

/** Applies a secret, while another client writes `theirs` directly before the first write of `apply`. */
async function applyDuringWrite(mount: string, name: string, declared: object, theirs: JsonObject): Promise<unknown> {
  const path = locate(mount, name);
  let hasWritten = false;
  await using proxy = await cluster.startProxy(async ({ method, url }) => {
    if (hasWritten || method === 'GET' || url !== `/v1/${path}`) return undefined;
    hasWritten = true;
    await root.write(path, toBody(mount, theirs));
  });
  const file = { secrets: { [`${mount}/${name}`]: declared } };
  expect(await cluster.lockstep(`apply --yes --address ${proxy.address}`, file)).toMatchObject({ code: 0 });
  expect(hasWritten).toBe(true);
  return await root.read(path, mount === 'plain' ? 'data' : 'data.data');
}

test.each(['shared', 'plain'])('keeps a field that another client writes meanwhile in %s', async (mount) => {
  await root.write(locate(mount, 'changed'), toBody(mount, { a: '1', b: '1' }));
  expect(await applyDuringWrite(mount, 'changed', { a: '2' }, { a: '1', b: '2' })).toEqual({ a: '2', b: '2' });
});

test.each(['shared', 'plain'])(
  'keeps the generated value of a client that creates the secret meanwhile in %s',
  async (mount) => {
    const declared = { a: '1', key: { generate: 20 } };
    expect(await applyDuringWrite(mount, 'created', declared, { key: 'theirs' })).toEqual({ a: '1', key: 'theirs' });
  },
);

test('a conditional write of version 1 needs what a write needs, and obeys its constraints', async () => {
  const rule = { capabilities: ['create', 'read', 'update'], denied_parameters: { admin: [] } };
  const path = {
    'plain/team/*': rule,
    'plain/new/*': { capabilities: ['create'] },
    'plain/p': { capabilities: ['patch'] },
  };
  await cluster.write('sys/policies/acl/team', { policy: JSON.stringify({ path }) });
  const token = String(Object((await cluster.write('auth/token/create', { policies: ['team'] }))['client_token']));
  for (const a of ['1', '2'])
    expect(await cluster.lockstep('apply --yes', { secrets: { 'plain/team/a': { a } } }, token)).toMatchObject({
      code: 0,
    });
  const create = async (name: string, body: JsonObject) =>
    (await cluster.node.call('POST', `plain/${name}`, { token, headers: { 'If-None-Match': '*' }, body })).status;
  expect(await create('team/b', { admin: 'yes' })).toBe(403);
  expect(await create('p', { a: '1' })).toBe(403);
  expect(await create('new/a', { a: '1' })).toBe(204);
  expect(await create('new/a', { a: '2' })).toBe(403);
  expect(await create('team/a', { a: '3' })).toBe(412);
  expect(await root.read('plain/team/a', 'data')).toEqual({ a: '2' });
});

test('writes a secret that requires check-and-set, also after its newest version is deleted', async () => {
  await root.write('shared/metadata/strict', { cas_required: true });
  for (const a of ['1', '2']) {
    expect((await cluster.lockstep('apply', { secrets: { 'shared/strict': { a } } })).code).toBe(0);
    expect(await root.read('shared/data/strict', 'data.data')).toEqual({ a });
    await root.send('DELETE', 'shared/data/strict');
  }
});
