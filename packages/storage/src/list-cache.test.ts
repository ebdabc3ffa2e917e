import { expect, it } from 'vitest';
import { ListCache, listCacheCharactersMax } from './list-cache.ts';

const range = { prefix: 'a/', limit: 10 };
const reading = (key: string) => async (): Promise<readonly string[]> => [key];

it('keeps a result only for the same prefix, start and limit', async () => {
  const cache = new ListCache();
  await cache.list(range, reading('first'));
  expect(await cache.list(range, reading('second'))).toEqual(['first']);
  for (const other of [{ limit: 1 }, { from: 'a/b' }, { prefix: 'a', from: '/a/' }])
    expect(await cache.list({ ...range, ...other }, reading('second'))).toEqual(['second']);
});

it('keeps no result that was read before or during a write', async () => {
  const cache = new ListCache();
  await cache.list(range, reading('before'));
  const slow = Promise.withResolvers<readonly string[]>();
  const other = { prefix: 'b/', limit: 10 };
  const overtaken = cache.list(other, () => slow.promise);
  cache.suspend();
  expect(await cache.list(range, reading('during'))).toEqual(['during']);
  cache.resume();
  slow.resolve(['before']);
  await overtaken;
  expect(await cache.list(range, reading('after'))).toEqual(['after']);
  expect(await cache.list(other, reading('after'))).toEqual(['after']);
});

it('keeps no more than its limit', async () => {
  const cache = new ListCache();
  for (const prefix of ['a/', 'b/', 'c/', 'd/'])
    await cache.list({ ...range, prefix }, reading('x'.repeat(listCacheCharactersMax / 4)));
  expect(await cache.list(range, reading('x'.repeat(listCacheCharactersMax)))).not.toEqual([]);
  expect(await cache.list(range, reading('again'))).toEqual(['again']);
});
