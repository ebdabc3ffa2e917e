import { quotasKey } from '@lockstep/engine-system/keys';
import { type Quota, storedQuotasCodec } from '@lockstep/engine-system/facts.generated';
import { expect, test } from 'vitest';
import { RateLimiter } from './rate-limiter.ts';

const quota: Quota = {
  kind: 'rate-limit',
  name: 'few',
  path: 'secret/',
  milliRate: 2_000,
  intervalSeconds: 60,
  blockSeconds: 0,
  leasesMax: 0,
  namespacePath: '',
  isInheritable: false,
  role: '',
};

/** Returns whether each request is allowed, given its time and address. */
function simulate(
  change: Partial<Quota>,
  requests: readonly (readonly [second: number, from: string, role?: string])[],
) {
  const stored = storedQuotasCodec.encode({ quotas: [{ ...quota, ...change }] });
  let nowMs = 0;
  const limits = new RateLimiter(() => nowMs);
  const state = { get: (key: string) => (key === quotasKey ? stored : undefined) };
  return requests.map(([second, remoteAddress, role = '']) => {
    nowMs = second * 1_000;
    try {
      limits.take(state, { path: 'secret/a', remoteAddress, role: () => role });
      return true;
    } catch {
      return false;
    }
  });
}

test('allows requests again after the interval', () => {
  const requests = [0, 1, 2, 59, 60].map((second) => [second, '10.0.0.1'] as const);
  expect(simulate({}, requests)).toEqual([true, true, false, false, true]);
});

test('further requests do not extend a block', () => {
  const requests = [0, 1, 2, 150, 290, 302].map((second) => [second, '10.0.0.1'] as const);
  expect(simulate({ blockSeconds: 300 }, requests)).toEqual([true, true, false, false, false, true]);
});

test('counts IPv4 clients by address and IPv6 clients by network', () => {
  const four = ['10.0.0.1', '10.0.0.2', '10.0.0.1', '10.0.0.1'].map((from) => [0, from] as const);
  expect(simulate({}, four)).toEqual([true, true, true, false]);
  const six = ['2001:db8::1', '2001:db8::2', '2001:db8::3', '2001:db8:0:1::1'].map((from) => [0, from] as const);
  expect(simulate({}, six)).toEqual([true, true, false, true]);
});

test('matches roles case-insensitively', () => {
  const requests = ['web', 'WEB', 'Web', 'other'].map((role) => [0, '10.0.0.1', role] as const);
  expect(simulate({ role: 'web' }, requests)).toEqual([true, true, false, true]);
});
