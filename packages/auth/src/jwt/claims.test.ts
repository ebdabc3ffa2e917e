import { describe, expect, test } from 'vitest';
import type { JsonObject } from '@lockstep/contract/json';
import { requireBoundClaims } from './claims.ts';
import type { JwtRole } from './facts.generated.ts';
import { boundClaimsLengthMax } from './limits.ts';

const roleOf = (bound: JsonObject, matchesGlobs: boolean): JwtRole =>
  ({ boundClaims: JSON.stringify(bound), matchesGlobs }) as JwtRole;

describe('claims are held against a role in a moment, however many there are', () => {
  // As long as a role and a token may be.
  const allowed = Array.from({ length: boundClaimsLengthMax / 8 }, (_, i) => `*${i % 10}b`);
  const claimed = Array.from({ length: 8_000 }, () => 'a');

  test.each([true, false])('with globs: %s', (matchesGlobs) => {
    const start = performance.now();
    expect(() => requireBoundClaims(roleOf({ groups: allowed }, matchesGlobs), { groups: claimed })).toThrow(/groups/);
    expect(performance.now() - start).toBeLessThan(1_000);
  });
});

test('values of any kind are compared whole, and only texts by globs', () => {
  const claims = { list: ['a', 5, { b: 1 }] };
  for (const one of ['a', 5, { b: 1 }])
    expect(() => requireBoundClaims(roleOf({ list: [one] }, false), claims)).not.toThrow();
  for (const one of ['5', 'a*', { b: 2 }])
    expect(() => requireBoundClaims(roleOf({ list: [one] }, false), claims)).toThrow();
  expect(() => requireBoundClaims(roleOf({ list: 'a*' }, true), claims)).not.toThrow();
  expect(() => requireBoundClaims(roleOf({ list: [5] }, true), claims)).toThrow();
});
