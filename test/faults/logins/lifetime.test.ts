import { expect, test } from 'vitest';
import {
  ExpectedLifetime,
  serverRequestTimeoutMs,
  type RequestTimeSpan,
  type LifetimeCheckResult,
} from './lifetime.ts';

const span = (requestedMs: number, respondedMs = requestedMs + 100): RequestTimeSpan => ({ requestedMs, respondedMs });
const issued = (ttlSeconds = 10, parent?: ExpectedLifetime): ExpectedLifetime =>
  new ExpectedLifetime(span(0), ttlSeconds, parent);
/** An event applied to a 10-second lifetime, a later observation, and the expected verdict. */
type Case = readonly [string, (life: ExpectedLifetime) => void, atMs: number, isAlive: boolean, LifetimeCheckResult];

test.each<Case>([
  ['accepts a live token before expiry', () => undefined, 8_000, true, 'ok'],
  ['reports a missing token before expiry', () => undefined, 8_000, false, 'died early'],
  ['tolerates clock skew near expiry', () => undefined, 9_500, false, 'ok'],
  ['reports a live token after expiry', () => undefined, 12_000, true, 'lives too long'],
  ['extends the lifetime on renewal', (life) => life.renewed(span(5_000), 10), 13_000, false, 'died early'],
  [
    'reports a live token after its renewed expiry',
    (life) => life.renewed(span(5_000), 10),
    17_000,
    true,
    'lives too long',
  ],
  [
    'accepts a missing token after an unconfirmed renewal',
    (life) => life.maybeRenewed(span(5_000), 10),
    13_000,
    false,
    'ok',
  ],
  [
    'accepts a live token after an unconfirmed renewal',
    (life) => life.maybeRenewed(span(5_000), 10),
    13_000,
    true,
    'ok',
  ],
  [
    'does not shorten the lifetime on an unconfirmed renewal',
    (life) => life.maybeRenewed(span(5_000), 10),
    8_000,
    false,
    'died early',
  ],
  [
    'allows an unconfirmed renewal to apply after a later renewal',
    (life) => {
      life.maybeRenewed(span(5_000), 10);
      life.renewed(span(6_000), 1);
    },
    serverRequestTimeoutMs + 12_000,
    true,
    'ok',
  ],
  [
    'reports a live token immediately after revocation',
    (life) => life.revoked(span(5_000)),
    5_101,
    true,
    'lives too long',
  ],
  ['reports a missing token before revocation', (life) => life.revoked(span(5_000)), 3_000, false, 'died early'],
  [
    'accepts a missing token after an unconfirmed revocation',
    (life) => life.maybeRevoked(span(5_000)),
    6_000,
    false,
    'ok',
  ],
  ['accepts a live token after an unconfirmed revocation', (life) => life.maybeRevoked(span(5_000)), 6_000, true, 'ok'],
])('%s', (_, change, atMs, isAlive, expected) => {
  const life = issued();
  change(life);
  expect(life.judge({ requestedMs: atMs, respondedMs: atMs }, isAlive)).toBe(expected);
});

test('ends a child with its parent unless the child was orphaned', () => {
  const parent = issued();
  const child = issued(100, parent);
  const released = issued(100, parent);
  const unsure = issued(100, parent);
  released.orphaned();
  unsure.maybeOrphaned();
  parent.revoked(span(5_000));
  const judge = (life: ExpectedLifetime, isAlive: boolean): LifetimeCheckResult => life.judge(span(6_000), isAlive);
  expect([judge(child, true), judge(child, false)]).toEqual(['lives too long', 'ok']);
  expect([judge(released, true), judge(released, false)]).toEqual(['ok', 'died early']);
  expect([judge(unsure, true), judge(unsure, false)]).toEqual(['ok', 'ok']);
});

test('accepts only a reported expiry that matches the granted TTL', () => {
  expect([8_000, 10_050, 12_000].map((ms) => issued().mayExpireAt(ms))).toEqual([false, true, false]);
});
