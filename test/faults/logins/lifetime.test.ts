import { expect, test } from 'vitest';
import { Lifetime, lostForMs, type Span, type Verdict } from './lifetime.ts';

const span = (askedMs: number, answeredMs = askedMs + 100): Span => ({ askedMs, answeredMs });
const issued = (ttlSeconds = 10, parent?: Lifetime): Lifetime => new Lifetime(span(0), ttlSeconds, parent);
/** An event applied to a 10-second lifetime, a later observation, and the expected verdict. */
type Case = readonly [string, (life: Lifetime) => void, atMs: number, isAlive: boolean, Verdict];

test.each<Case>([
  ['accepts a live token before expiry', () => undefined, 8_000, true, 'right'],
  ['reports a missing token before expiry', () => undefined, 8_000, false, 'died early'],
  ['tolerates clock skew near expiry', () => undefined, 9_500, false, 'right'],
  ['reports a live token after expiry', () => undefined, 12_000, true, 'lives too long'],
  ['extends the lifetime on renewal', (life) => life.renewed(span(5_000), 10), 13_000, false, 'died early'],
  ['reports a live token after its renewed expiry', (life) => life.renewed(span(5_000), 10), 17_000, true, 'lives too long'],
  ['accepts a missing token after an unconfirmed renewal', (life) => life.maybeRenewed(span(5_000), 10), 13_000, false, 'right'],
  ['accepts a live token after an unconfirmed renewal', (life) => life.maybeRenewed(span(5_000), 10), 13_000, true, 'right'],
  ['does not shorten the lifetime on an unconfirmed renewal', (life) => life.maybeRenewed(span(5_000), 10), 8_000, false, 'died early'],
  [
    'allows an unconfirmed renewal to apply after a later renewal',
    (life) => {
      life.maybeRenewed(span(5_000), 10);
      life.renewed(span(6_000), 1);
    },
    lostForMs + 12_000,
    true,
    'right',
  ],
  ['reports a live token immediately after revocation', (life) => life.revoked(span(5_000)), 5_101, true, 'lives too long'],
  ['reports a missing token before revocation', (life) => life.revoked(span(5_000)), 3_000, false, 'died early'],
  ['accepts a missing token after an unconfirmed revocation', (life) => life.maybeRevoked(span(5_000)), 6_000, false, 'right'],
  ['accepts a live token after an unconfirmed revocation', (life) => life.maybeRevoked(span(5_000)), 6_000, true, 'right'],
])('%s', (_, change, atMs, isAlive, expected) => {
  const life = issued();
  change(life);
  expect(life.judge({ askedMs: atMs, answeredMs: atMs }, isAlive)).toBe(expected);
});

test('ends a child with its parent unless the child was orphaned', () => {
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

test('accepts only a reported expiry that matches the granted TTL', () => {
  expect([8_000, 10_050, 12_000].map((ms) => issued().mayExpireAt(ms))).toEqual([false, true, false]);
});
