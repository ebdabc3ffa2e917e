import { quotasKey } from '@lockstep/engine-system/keys';
import { type Quota, storedQuotasCodec } from '@lockstep/engine-system/facts.generated';
import { expect, test } from 'vitest';
import { RateLimits } from './rate-limits.ts';

const quota: Quota = {
  kind: 'rate-limit',
  name: 'few',
  path: 'secret/',
  milliRate: 2_000,
  intervalSeconds: 60,
  blockSeconds: 0,
  leasesMax: 0,
  role: '',
};

/** Whether each of these requests is let in, at its second and from its address. */
function letIn(change: Partial<Quota>, requests: readonly (readonly [second: number, from: string, role?: string])[]) {
  const stored = storedQuotasCodec.encode({ quotas: [{ ...quota, ...change }] });
  let nowMs = 0;
  const limits = new RateLimits(() => nowMs);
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

test('who goes past it is let in again when the interval is over', () => {
  const asked = [0, 1, 2, 59, 60].map((second) => [second, '10.0.0.1'] as const);
  expect(letIn({}, asked)).toEqual([true, true, false, false, true]);
});

test('who is blocked and goes on asking is not blocked for longer', () => {
  const asked = [0, 1, 2, 150, 290, 302].map((second) => [second, '10.0.0.1'] as const);
  expect(letIn({ blockSeconds: 300 }, asked)).toEqual([true, true, false, false, false, true]);
});

test('addresses count for themselves, and those of one IPv6 network, which anybody has by the billion, together', () => {
  const four = ['10.0.0.1', '10.0.0.2', '10.0.0.1', '10.0.0.1'].map((from) => [0, from] as const);
  expect(letIn({}, four)).toEqual([true, true, true, false]);
  const six = ['2001:db8::1', '2001:db8::2', '2001:db8::3', '2001:db8:0:1::1'].map((from) => [0, from] as const);
  expect(letIn({}, six)).toEqual([true, true, false, true]);
});

test('a role is the same however a login spells it', () => {
  const asked = ['web', 'WEB', 'Web', 'other'].map((role) => [0, '10.0.0.1', role] as const);
  expect(letIn({ role: 'web' }, asked)).toEqual([true, true, false, true]);
});
