import { randomBytes } from 'node:crypto';
import { drawName } from '@lockstep/contract/draw-name';
import { expect, test } from 'vitest';
import { drawMarked, isMarked, markedLength } from './marks.ts';

const key = randomBytes(32);

test.each([
  ['unchanged', (drawn: string) => `v-token-app-${drawn}-1797523900`],
  ['uppercased', (drawn: string) => `V_TOKEN_${drawn.toUpperCase()}_1797523900`],
  ['without separators', (drawn: string) => `app${drawn}1797523900`],
])('recognizes a marked username: %s', (_, name) => {
  const drawn = drawMarked(key, randomBytes, markedLength);
  expect(drawn).toMatch(/^[A-Za-z0-9]{20}$/);
  expect(isMarked(key, name(drawn))).toBe(true);
  expect(isMarked(randomBytes(32), name(drawn))).toBe(false);
});

test('marks names of 20 or more characters and does not match unmarked names', () => {
  expect(isMarked(key, drawMarked(key, randomBytes, 40))).toBe(true);
  expect(drawMarked(key, randomBytes, 19)).toHaveLength(19);
  for (let name = 0; name < 10_000; name++) expect(isMarked(key, `v-${drawName(randomBytes, 20)}`)).toBe(false);
});
