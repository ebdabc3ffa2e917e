import { expect, it } from 'vitest';
import { lostForMs } from './lifetime.ts';
import { type Lost, type Made, unclaimed } from './unclaimed.ts';

const lost = (askedMs: number, answeredMs: number, path = 'login'): Lost => ({ path, span: { askedMs, answeredMs } });
const made = (name: string, madeMs: number, path = 'login'): Made => ({ name, path, madeMs });

it('each lost request accounts for one token at most', () => {
  expect(unclaimed([made('a', 20_000), made('b', 20_000)], [lost(10_000, 30_000)])).toEqual([made('b', 20_000)]);
});

it('a request accounts only for what was made by its path, while it may have been carried out', () => {
  const late = 30_000 + lostForMs + 3_000;
  const strangers = [made('early', 5_000), made('other', 20_000, 'create'), made('late', late)];
  expect(unclaimed(strangers, [lost(10_000, 30_000)])).toEqual(strangers);
});

it('a request is not used up by a token that another one accounts for', () => {
  const requests = [lost(50_000, 90_000), lost(10_000, 60_000)];
  expect(unclaimed([made('late', 121_000), made('early', 60_000)], requests)).toEqual([]);
});
