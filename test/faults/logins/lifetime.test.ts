import { expect, test } from 'vitest';
import { Lifetime, lostForMs, type Span, type Verdict } from './lifetime.ts';

const span = (askedMs: number, answeredMs = askedMs + 100): Span => ({ askedMs, answeredMs });
const issued = (ttlSeconds = 10, parent?: Lifetime): Lifetime => new Lifetime(span(0), ttlSeconds, parent);
/** What is changed of one that was issued for ten seconds, and how an answer at some second is judged then. */
type Case = readonly [string, (life: Lifetime) => void, atMs: number, isAlive: boolean, Verdict];

test.each<Case>([
  ['lives until its time is over', () => undefined, 8_000, true, 'right'],
  ['must live until then', () => undefined, 8_000, false, 'died early'],
  ['may end a moment early, or late, by another clock', () => undefined, 9_500, false, 'right'],
  ['is gone after it', () => undefined, 12_000, true, 'lives too long'],
  ['renewed: lives on', (life) => life.renewed(span(5_000), 10), 13_000, false, 'died early'],
  ['renewed: ends in the end', (life) => life.renewed(span(5_000), 10), 17_000, true, 'lives too long'],
  ['a lost renewal: dead is right', (life) => life.maybeRenewed(span(5_000), 10), 13_000, false, 'right'],
  ['a lost renewal: alive is right', (life) => life.maybeRenewed(span(5_000), 10), 13_000, true, 'right'],
  ['a lost renewal shortens nothing', (life) => life.maybeRenewed(span(5_000), 10), 8_000, false, 'died early'],
  [
    'a lost renewal may come after the next one',
    (life) => {
      life.maybeRenewed(span(5_000), 10);
      life.renewed(span(6_000), 1);
    },
    lostForMs + 12_000,
    true,
    'right',
  ],
  ['revoked: gone at once', (life) => life.revoked(span(5_000)), 5_101, true, 'lives too long'],
  ['revoked: lives until then', (life) => life.revoked(span(5_000)), 3_000, false, 'died early'],
  ['a lost revocation: dead is right', (life) => life.maybeRevoked(span(5_000)), 6_000, false, 'right'],
  ['a lost revocation: alive is right', (life) => life.maybeRevoked(span(5_000)), 6_000, true, 'right'],
])('%s', (_, change, atMs, isAlive, expected) => {
  const life = issued();
  change(life);
  expect(life.judge({ askedMs: atMs, answeredMs: atMs }, isAlive)).toBe(expected);
});

test('a child ends with its parent, unless that was revoked alone', () => {
  const parent = issued();
  const [child, released, unsure] = [issued(100, parent), issued(100, parent), issued(100, parent)];
  released.released();
  unsure.maybeReleased();
  parent.revoked(span(5_000));
  const judged = (life: Lifetime, isAlive: boolean): Verdict => life.judge(span(6_000), isAlive);
  expect([judged(child, true), judged(child, false)]).toEqual(['lives too long', 'right']);
  expect([judged(released, true), judged(released, false)]).toEqual(['right', 'died early']);
  expect([judged(unsure, true), judged(unsure, false)]).toEqual(['right', 'right']);
});

test('the end that it tells of itself lies where it was granted', () => {
  expect([8_000, 10_050, 12_000].map((ms) => issued().mayExpireAt(ms))).toEqual([false, true, false]);
});
