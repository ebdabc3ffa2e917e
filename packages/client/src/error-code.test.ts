import fc from 'fast-check';
import { expect, test } from 'vitest';
import { codeOf, fieldOf } from './error-code.ts';
import { statusDetails } from './test-replies.fixture.ts';

test('converts a reason in the lockstep domain to an error code', () => {
  expect(codeOf(statusDetails('NO_LEADER'))).toBe('no-leader');
  expect(codeOf(statusDetails('X'.repeat(200)))).toBe('x'.repeat(200));
});

test('ignores reasons from other domains', () => {
  expect(codeOf(statusDetails('NO_LEADER', 'example.com'))).toBeUndefined();
});

test('returns the invalid field if present', () => {
  const details = statusDetails('INVALID_INPUT', 'lockstep', 'ttl');
  expect([codeOf(details), fieldOf(details)]).toEqual(['invalid-input', 'ttl']);
  expect(fieldOf(statusDetails('INVALID_INPUT'))).toBeUndefined();
});

test('tolerates arbitrary and truncated input', () => {
  fc.assert(fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => codeOf(Buffer.from(bytes)) !== 'denied'));
  const whole = statusDetails('DENIED');
  for (let end = 0; end < whole.length; end++) expect(codeOf(whole.subarray(0, end))).toBeUndefined();
});
