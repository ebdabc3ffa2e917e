import { expect, it } from 'vitest';
import { lostForMs } from './lifetime.ts';
import { type Lost, type Made, unclaimed } from './unclaimed.ts';

const lost = (askedMs: number, answeredMs: number, path = 'login'): Lost => ({ path, span: { askedMs, answeredMs } });
const made = (name: string, madeMs: number, path = 'login'): Made => ({ name, path, madeMs });

it('matches each lost request to at most one token', () => {
  expect(unclaimed([made('a', 20_000), made('b', 20_000)], [lost(10_000, 30_000)])).toEqual([made('b', 20_000)]);
});

it('matches a request only to tokens with its path and within its time window', () => {
  const late = 30_000 + lostForMs + 3_000;
  const strangers = [made('early', 5_000), made('other', 20_000, 'create'), made('late', late)];
  expect(unclaimed(strangers, [lost(10_000, 30_000)])).toEqual(strangers);
});

it('prefers the request that ends first, so that later tokens can still match', () => {
  const requests = [lost(50_000, 90_000), lost(10_000, 60_000)];
  expect(unclaimed([made('late', 121_000), made('early', 60_000)], requests)).toEqual([]);
});
