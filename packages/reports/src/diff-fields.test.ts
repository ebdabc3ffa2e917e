import { expect, test } from 'vitest';
import { diffFields } from './diff-fields.ts';

test('compares numbers that a double would round by their digits', () => {
  const withId = (digits: string) => ({ bound_claims: { id: JSON.rawJSON(digits) } });
  expect(diffFields(withId('9007199254740993'), withId('9007199254740993'))).toEqual([]);
  expect(diffFields(withId('9007199254740993'), withId('9007199254740995'))).toHaveLength(1);
});
