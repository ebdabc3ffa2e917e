import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LockstepError } from '@lockstep/contract/errors';
import type { Decision, Engine } from '@lockstep/contract/engine';
import type { KeyRange } from '@lockstep/contract/state';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { kv } from './engine.ts';
import { metadataKey } from './keys.ts';
import { listReadBatchSize, secretPathLengthMax } from './limits.ts';
import {
  listKeysMax,
  recursiveListResponseBytesMax,
  listReadBatchSizeMax,
  detailedListKeysMax,
} from './list-secrets.ts';
import { unversionedKv } from './unversioned-engine.ts';

function mountWith(paths: readonly string[], engine: Engine = kv): EngineHarness {
  const tried = tryEngine(engine, { random: randomBytes });
  tried.state.transact(1, (state) => {
    for (const path of paths) state.put(metadataKey(path), new Uint8Array(0));
  });
  return tried;
}

/** Calls the list handler with a stub state that implements only `keys`. */
async function listWithStubState(
  keys: (range: KeyRange) => Promise<readonly string[]>,
  limit: number,
): Promise<Decision<Uint8Array>['reply']> {
  const row = kv.routes.find((each) => each.operation === 'list' && each.path === 'metadata/:path*');
  if (row === undefined) throw new Error('list route not found');
  return (await row.handle({ state: { keys } } as never, { path: '', after: '', search: '', limit } as never)).reply;
}

it('rejects an unpaginated list only above the key limit', async () => {
  const names = Array.from({ length: listKeysMax + 1 }, (_, i) => metadataKey(String(i).padStart(6, '0')));
  const list = (all: readonly string[], limit: number) =>
    listWithStubState(({ from = '', limit: atMost }) => {
      const start = all.findIndex((key) => key >= from);
      return Promise.resolve(start < 0 ? [] : all.slice(start, start + atMost));
    }, limit);
  expect(await list(names.slice(1), 0)).toMatchObject({ data: { keys: { length: listKeysMax } } });
  await expect(list(names, 0)).rejects.toThrow(/there are more than 20000 keys here; list them in pages/);
  expect(await list(names, 5)).toMatchObject({ data: { keys: { length: 5 } } });
});

it('lists direct children once each, in byte order, with a slash after folders', async () => {
  const tried = mountWith(['a', 'a/b', 'a/c/d', 'a-b', 'a0', 'b/c', 'é/x', 'Z']);
  expect((await tried.request('list', 'metadata')).data).toEqual({ keys: ['Z', 'a', 'a-b', 'a/', 'a0', 'b/', 'é/'] });
  for (const path of ['metadata/a', 'metadata/a/'])
    expect((await tried.request('list', path)).data).toEqual({ keys: ['b', 'c/'] });
  await expect(tried.request('list', 'metadata/a0')).rejects.toMatchObject({ code: 'not-found', message: '' });
});

it.each([
  ['kv', kv, 'metadata'],
  ['kv-v1', unversionedKv, ''],
])('scans a %s mount recursively', async (_kind, engine, root) => {
  const tried = mountWith(['a', 'a/b', 'a/c/d', 'a-b', 'b/c'], engine);
  const at = (path: string): string => [root, path].filter((part) => part !== '').join('/');
  expect((await tried.request('scan', at(''))).data).toEqual({ keys: ['a', 'a-b', 'a/b', 'a/c/d', 'b/c'] });
  expect((await tried.request('scan', at('a'))).data).toEqual({ keys: ['b', 'c/d'] });
  expect((await tried.request('scan', at(''), { after: 'a-b', limit: 2 })).data).toEqual({ keys: ['a/b', 'a/c/d'] });
  expect((await tried.request('scan', at('nothing'))).data).toEqual({});
});

it('limits a scan by key count and total size', async () => {
  const names = (count: number, length: number): readonly string[] =>
    Array.from({ length: count }, (_, i) => `a/${String(i).padStart(length - 2, '0')}`);
  const countScanned = async (paths: readonly string[], limit = 0): Promise<unknown> => {
    const { data } = await mountWith(paths).request('scan', 'metadata', { limit });
    return Array.isArray(data?.['keys']) ? data['keys'].length : undefined;
  };
  expect(await countScanned(names(listKeysMax, 8))).toBe(listKeysMax);
  await expect(countScanned(names(listKeysMax + 1, 8))).rejects.toThrow(
    /more than 20000 keys below this path; scan them in/,
  );
  const long = names(Math.floor(recursiveListResponseBytesMax / secretPathLengthMax) + 1, secretPathLengthMax);
  expect(await countScanned(long.slice(1))).toBe(long.length - 1);
  await expect(countScanned(long)).rejects.toThrow(/bytes of names below this path/);
  expect(await countScanned(long, 100)).toBe(100);
});

it('includes metadata in a detailed scan', async () => {
  const tried = tryEngine(kv, { random: randomBytes });
  await tried.request('write', 'data/a/b', { data: { x: 1 } });
  expect((await tried.request('scan', 'detailed-metadata')).data).toMatchObject({
    keys: ['a/b'],
    key_info: { 'a/b': { current_version: 1 } },
  });
});

it('returns every name exactly once across pages', async () => {
  const segment = fc.constantFrom('a', 'b', 'a-', 'a.b', 'c');
  const path = fc.array(segment, { minLength: 1, maxLength: 3 }).map((parts) => parts.join('/'));
  await fc.assert(
    fc.property(fc.uniqueArray(path, { maxLength: 20 }), fc.integer({ min: 1, max: 4 }), async (paths, limit) => {
      const tried = mountWith(paths);
      const listed: unknown[] = [];
      try {
        for (;;) {
          const page = await tried.request('list', 'metadata', { after: listed.at(-1) ?? '', limit });
          listed.push(...Object.values(Object(page.data?.['keys'])));
        }
      } catch (error) {
        if (!(error instanceof LockstepError) || error.code !== 'not-found') throw error;
      }
      expect(listed).toEqual([...new Set(paths.map((each) => each.replace(/\/.*/, '/')))].sort());
    }),
    { numRuns: 60 },
  );
});

it('skips the contents of a large folder', async () => {
  const big = Array.from({ length: listReadBatchSize * 3 }, (_, i) => `big/${i}`);
  const { readable } = mountWith([...big, 'last']).state;
  let reads = 0;
  const reply = await listWithStubState((range) => {
    reads += 1;
    return readable.keys(range);
  }, 0);
  expect(reply).toEqual({ data: { keys: ['big/', 'last'] } });
  expect(reads).toBe(2);
});

it('reads a large folder in larger ranges, until it meets a subfolder', async () => {
  const number = (prefix: string, length: number): string[] =>
    Array.from({ length }, (_, at) => prefix + String(at).padStart(4, '0'));
  const flat = number('a', listReadBatchSize + listReadBatchSizeMax + 1);
  const { readable } = mountWith([...flat, ...number('b/', listReadBatchSizeMax), 'c']).state;
  const limits: number[] = [];
  const reply = await listWithStubState((range) => {
    limits.push(range.limit);
    return readable.keys(range);
  }, 0);
  expect(reply).toEqual({ data: { keys: [...flat, 'b/', 'c'] } });
  expect(limits).toEqual([listReadBatchSize, listReadBatchSizeMax, listReadBatchSizeMax, listReadBatchSize]);
});

it('includes metadata for secrets but not folders in a detailed list', async () => {
  const tried = tryEngine(kv, { random: randomBytes });
  await tried.request('write', 'data/app', { data: { user: 'a' } });
  await tried.request('write', 'metadata/app', { custom_metadata: { owner: 'shop' } });
  await tried.request('write', 'data/team/app', { data: { user: 'b' } });
  expect((await tried.request('list', 'detailed-metadata')).data).toMatchObject({
    keys: ['app', 'team/'],
    key_info: { app: { current_version: 1, custom_metadata: { owner: 'shop' } }, 'team/': {} },
  });
  expect((await tried.request('list', 'detailed-metadata/team')).data).toMatchObject({
    key_info: { app: { current_version: 1, custom_metadata: null } },
  });
  await expect(tried.request('list', 'detailed-metadata', { limit: detailedListKeysMax + 1 })).rejects.toThrow(
    `limit must be at most ${detailedListKeysMax} here`,
  );
});
