import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { globCharactersComparedMax, matchesGlob, requireGlobCostWithinLimit } from './glob.ts';
import { readOwnThreadCpuMs } from '../testing/cpu-time.fixture.ts';

test('accepts input at the matching cost limit and rejects input above it', () => {
  const texts = ['a'.repeat(globCharactersComparedMax / 2 - 1)];
  expect(() => requireGlobCostWithinLimit('names', { patterns: ['a', 'b'], texts })).not.toThrow();
  expect(() => requireGlobCostWithinLimit('names', { patterns: ['a', 'bc'], texts })).toThrow(/^names are too many/);
});

describe('matchesGlob', () => {
  const pattern = fc.array(fc.constantFrom('a', 'b', '*', '.'), { maxLength: 8 }).map((parts) => parts.join(''));
  const text = fc.array(fc.constantFrom('a', 'b', '.'), { maxLength: 10 }).map((parts) => parts.join(''));
  test('agrees with the equivalent regular expression', async () => {
    await fc.assert(
      fc.property(pattern, text, (glob, value) => {
        const regex = new RegExp(`^${glob.replaceAll('.', '\\.').replaceAll('*', '.*')}$`);
        expect(matchesGlob(glob, value)).toBe(regex.test(value));
      }),
      { numRuns: 2000 },
    );
  });

  test.each([
    [`${'a*'.repeat(100)}b`, 'a'],
    [`*${'a'.repeat(50_000)}b${'a'.repeat(50_000)}*`, 'a'],
    [`*${'ab'.repeat(50_000)}b*`, 'ab'],
  ])('runs in linear time: %.9s…', (glob, piece) => {
    const long = piece.repeat(200_000);
    const start = readOwnThreadCpuMs();
    expect(matchesGlob(glob, long)).toBe(false);
    expect(readOwnThreadCpuMs() - start).toBeLessThan(1_000);
  });
});
