import { expect, test } from 'vitest';
import { listPage } from './list-page.ts';
import type { ReadableState } from './state.ts';

const names = Array.from({ length: 2_500 }, (_, at) => String(10_000 + at));
const state: ReadableState = {
  get: () => undefined,
  version: () => 0,
  rewoundMs: () => 0,
  keys: ({ from = '', limit }) =>
    Promise.resolve(
      names
        .map((name) => `k/${name}`)
        .filter((key) => key >= from)
        .slice(0, limit),
    ),
};

test('returns a full list up to the limit and requires pagination above it', async () => {
  expect(await listPage(state, 'k/', { after: '', limit: 0 }, 2_500)).toEqual(names);
  await expect(listPage(state, 'k/', { after: '', limit: 0 }, 2_499)).rejects.toThrow('in pages');
  expect(await listPage(state, 'k/', { after: '10000', limit: 1_500 }, 2_499)).toEqual(names.slice(1, 1_501));
});
