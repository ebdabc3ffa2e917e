import { randomBytes } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { type EngineHarness, harnessCaller, tryEngine } from '@lockstep/contract/try-engine';
import { beforeEach, describe, expect, it } from 'vitest';
import { kv } from './engine.ts';

const references = { URL: 'postgres://app:${PASSWORD}@db/app', FLAG: '--url ${URL}' };
const valuesFor = (password: string, encoded = password): JsonObject => ({
  PASSWORD: password,
  URL: `postgres://app:${encoded}@db/app`,
  FLAG: `--url postgres://app:${encoded}@db/app`,
});

let mount: EngineHarness;
let capabilities: readonly string[];
const caller = { ...harnessCaller, listCapabilities: () => capabilities };

beforeEach(async () => {
  capabilities = ['root'];
  mount = tryEngine(kv, { random: randomBytes, caller });
  await put({ PASSWORD: 'first' }, { references });
});

const put = (data: JsonObject, more = {}) => mount.request('write', 'data/app', { data, ...more });
const patch = (data: JsonObject, more = {}) => mount.request('patch', 'data/app', { data, ...more });
const listKeys = () => mount.state.readable.keys({ prefix: 'references/', limit: 100 });

async function read(path = 'app'): Promise<readonly unknown[]> {
  const { data } = await mount.request('read', `data/${path}`, { references: true });
  return [data?.['data'], data?.['references']];
}

it('gives a reader plain values, and the references only on request', async () => {
  expect((await mount.request('read', 'data/app')).data).toEqual({
    data: valuesFor('first'),
    metadata: expect.anything(),
  });
  expect(await read()).toEqual([valuesFor('first'), references]);
});

describe('a patch', () => {
  it('expands the references again, and names the fields that followed', async () => {
    expect((await patch({ PASSWORD: 'p@ss/w#rd' })).warnings).toEqual([
      'these fields followed the change, because they refer to a changed field: FLAG, URL',
    ]);
    expect(await read()).toEqual([valuesFor('p@ss/w#rd', 'p%40ss%2Fw%23rd'), references]);
    expect((await patch({ OTHER: 'a' })).warnings).toBeUndefined();
  });

  it('stores text that looks like a reference as text', async () => {
    await patch({ NOTE: '${PASSWORD}', URL: '${PASSWORD}' });
    await patch({ PASSWORD: 'second' });
    expect(await read()).toEqual([
      { PASSWORD: 'second', NOTE: '${PASSWORD}', URL: '${PASSWORD}', FLAG: '--url ${PASSWORD}' },
      { FLAG: references.FLAG },
    ]);
  });

  it('keeps the reference of a field that it sets to the referenced value', async () => {
    await patch(valuesFor('second'));
    expect(await read()).toEqual([valuesFor('second'), references]);
  });

  it.each([
    [{ PASSWORD: null }, undefined, 'URL refers to PASSWORD, which this write removes'],
    [{ PASSWORD: null }, { URL: '${PASSWORD:-none}' }, 'URL refers to PASSWORD, which this write removes'],
    [{ PASSWORD: ['a'] }, undefined, 'URL refers to PASSWORD, which is not a string'],
    [{}, { PASSWORD: '${FLAG}' }, 'the references form a cycle'],
    [{}, { URL: '${MISSING}' }, 'URL refers to MISSING, which the secret does not have'],
    [{}, { URL: 1 }, 'references must have only strings'],
    [{}, { URL: '${PASSWORD}'.repeat(30_000) }, 'references must be at most 262144 bytes'],
    [{}, Object.fromEntries(Array.from({ length: 4_095 }, (_, at) => [at, '${URL}'])), 'at most 4096 fields'],
  ])('refuses %j, and changes nothing (%#)', async (data, given, message) => {
    await expect(patch(data, { references: given })).rejects.toThrow(message);
    expect(await read()).toEqual([valuesFor('first'), references]);
  });

  it('removes a field together with those that use it', async () => {
    expect((await patch({ PASSWORD: null, URL: null, FLAG: null, A: 'a' })).warnings).toBeUndefined();
    expect(await read()).toEqual([{ A: 'a' }, {}]);
  });
});

describe('a whole write', () => {
  it('keeps the references that hold', async () => {
    expect((await put(valuesFor('second'))).warnings).toBeUndefined();
    expect(await read()).toEqual([valuesFor('second'), references]);
  });

  it('stores what it sends, and names the references that it drops', async () => {
    const data = { ...valuesFor('first'), PASSWORD: 'second' };
    expect((await put(data)).warnings).toEqual([expect.stringMatching(/no longer follow.*: URL$/)]);
    expect(await read()).toEqual([data, { FLAG: references.FLAG }]);
  });

  it('replaces all references if it has some', async () => {
    await put(valuesFor('first'), { references: {} });
    expect(await read()).toEqual([valuesFor('first'), {}]);
  });
});

describe('a client that may not read', () => {
  it('gets the same response for a right and a wrong guess', async () => {
    capabilities = ['patch'];
    const warnings = [(await patch({ PASSWORD: 'first' })).warnings, (await patch({ PASSWORD: 'second' })).warnings];
    expect(warnings[0]).toEqual(warnings[1]);
    expect(await read()).toEqual([valuesFor('second'), references]);
  });

  it('cannot copy a stored value into another field', async () => {
    capabilities = ['patch'];
    await expect(patch({}, { references: { HOOK: 'https://a/${PASSWORD:-}' } })).rejects.toMatchObject({
      code: 'denied',
    });
    await patch({ KEY: 'own' }, { references: { HOOK: 'https://a/${KEY}' } });
    expect((await read())[0]).toHaveProperty('HOOK', 'https://a/own');
  });

  it.each([put, patch])('cannot test a guess of a reference, and see the result in a patch (%#)', async (write) => {
    capabilities = ['update', 'patch'];
    expect((await write(valuesFor('first'))).warnings).toBeUndefined();
    expect(await read()).toEqual([valuesFor('first'), {}]);
  });

  it('keeps the references that hold if it cannot patch either, and does not learn of the others', async () => {
    capabilities = ['update'];
    expect((await put({ ...valuesFor('first'), FLAG: '' })).warnings).toBeUndefined();
    expect((await read())[1]).toEqual({ URL: references.URL });
  });
});

describe('the references of a version', () => {
  it('return with a rollback', async () => {
    await put({ A: 'a' });
    await mount.request('write', 'rollback/app', { version: 1 });
    expect(await read()).toEqual([valuesFor('first'), references]);
  });

  it('survive a deletion, a copy and a move', async () => {
    await mount.request('delete', 'data/app');
    await mount.request('write', 'copy/app', { to: 'copied' });
    await mount.request('write', 'move/copied', { to: 'moved' });
    await mount.request('write', 'undelete/moved', { versions: [1] });
    expect(await read('moved')).toEqual([valuesFor('first'), references]);
    expect(await listKeys()).toEqual(['references/1/app', 'references/1/moved']);
  });

  it('are removed with its data', async () => {
    await mount.request('write', 'metadata/app', { max_versions: 2 });
    for (const password of ['second', 'third']) await patch({ PASSWORD: password });
    await mount.request('write', 'destroy/app', { versions: [2] });
    expect(await listKeys()).toEqual(['references/3/app']);
    await mount.request('delete', 'metadata/app');
    expect(await listKeys()).toEqual([]);
  });
});

it('stores only the values until the upgrade is finished, and says so', async () => {
  mount = tryEngine(kv, { random: randomBytes, caller, factVersion: 14 });
  expect((await put({ PASSWORD: 'first' }, { references })).warnings).toEqual([
    expect.stringContaining('lockstep upgrade finish'),
  ]);
  expect(await read()).toEqual([valuesFor('first'), {}]);
});
