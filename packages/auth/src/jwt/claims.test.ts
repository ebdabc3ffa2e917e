import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { describe, expect, test } from 'vitest';
import type { JsonObject } from '@lockstep/contract/json';
import { requireBoundClaims } from './claims.ts';
import type { JwtRole } from './facts.generated.ts';
import { boundClaimsLengthMax } from './roles.ts';

const buildRole = (bound: JsonObject, matchesGlobs: boolean): JwtRole =>
  ({ boundClaims: JSON.stringify(bound), matchesGlobs }) as JwtRole;

describe('bound claim matching stays fast for large inputs', () => {
  // Use the largest allowed role and token.
  const allowed = Array.from({ length: boundClaimsLengthMax / 8 }, (_, i) => `*${i % 10}b`);
  const claimed = Array.from({ length: 8_000 }, () => 'a');

  test.each([true, false])('with globs: %s', (matchesGlobs) => {
    const start = readOwnThreadCpuMs();
    expect(() => requireBoundClaims(buildRole({ groups: allowed }, matchesGlobs), { groups: claimed })).toThrow(
      /groups/,
    );
    expect(readOwnThreadCpuMs() - start).toBeLessThan(1_000);
  });
});

test('compares any JSON value exactly, and applies globs only to strings', () => {
  const claims = { list: ['a', 5, { b: 1 }] };
  for (const one of ['a', 5, { b: 1 }])
    expect(() => requireBoundClaims(buildRole({ list: [one] }, false), claims)).not.toThrow();
  for (const one of ['5', 'a*', { b: 2 }])
    expect(() => requireBoundClaims(buildRole({ list: [one] }, false), claims)).toThrow();
  expect(() => requireBoundClaims(buildRole({ list: 'a*' }, true), claims)).not.toThrow();
  expect(() => requireBoundClaims(buildRole({ list: [5] }, true), claims)).toThrow();
});
