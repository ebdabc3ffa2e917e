import type { JsonObject } from '@lockstep/client/client';
import { afterAll, expect, test } from 'vitest';
import { openClusterFileHarness } from './cluster-file.fixture.ts';

const cluster = await openClusterFileHarness();
afterAll(() => cluster.close());
await cluster.write('sys/mounts/apps', { type: 'kv', options: { version: '2' } });

const references = { URL: 'db://app:${PASSWORD}@db' };

/** Stores a secret with references, and applies a file that declares some of its fields. */
async function applyTo(name: string, fields: JsonObject) {
  await cluster.write(`apps/data/${name}`, { data: { PASSWORD: 'first' }, references });
  const { code, err } = await cluster.lockstep('apply', { secrets: { [`apps/${name}`]: fields } });
  const stored = await cluster.node.data('GET', `apps/data/${name}?references=true`);
  return { code, err, data: stored['data'], references: stored['references'] };
}

test.each([
  ['undeclared', {}],
  ['generated', { URL: { generate: 20 } }],
])('a field that is %s follows a declared one', async (name, more) => {
  expect(await applyTo(name, { PASSWORD: 'p@ss', ...more })).toEqual({
    code: 0,
    err: expect.stringMatching(/followed the change.*: URL/),
    data: { PASSWORD: 'p@ss', URL: 'db://app:p%40ss@db' },
    references,
  });
});

test('a declared field gets its declared value, and loses its reference', async () => {
  const data = { PASSWORD: 'second', URL: 'db://app:first@db' };
  expect(await applyTo('declared', data)).toEqual({
    code: 0,
    err: expect.stringMatching(/no longer follow.*: URL/),
    data,
    references: {},
  });
});

test('a value that a reference cannot take changes nothing', async () => {
  expect(await applyTo('refused', { PASSWORD: 'p%40ss' })).toEqual({
    code: 1,
    err: expect.stringContaining('URL has PASSWORD in a URL'),
    data: { PASSWORD: 'first', URL: 'db://app:first@db' },
    references,
  });
});

test('leaves the old value in another field only if the file declares that field', async () => {
  const data = { PASSWORD: 'first', URL: 'db://app:first@db' };
  await cluster.write('apps/data/copied', { data });
  const apply = (more: object) =>
    cluster.lockstep('apply', { secrets: { 'apps/copied': { PASSWORD: 'second', ...more } } });
  expect(await apply({})).toMatchObject({ code: 1, err: expect.stringContaining('URL has the old value of PASSWORD') });
  expect(await cluster.node.client.read('apps/data/copied', 'data.data')).toEqual(data);
  expect(await apply({ URL: data.URL })).toMatchObject({ code: 0 });
});
