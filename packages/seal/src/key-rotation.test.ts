import { expect, test } from 'vitest';
import { defaultKeyRotationPolicy, isKeyRotationDue } from './key-rotation.ts';

const daily = { isEnabled: true, intervalSeconds: 86_400, operationsMax: 1_000_000 };

test.each([
  ['below both limits', daily, { ageMs: 86_399_999, operations: 999_999 }, false],
  ['at the age limit', daily, { ageMs: 86_400_000, operations: 0 }, true],
  ['at the operation limit', daily, { ageMs: 0, operations: 1_000_000 }, true],
  ['no age limit', { ...daily, intervalSeconds: 0 }, { ageMs: 1e15, operations: 0 }, false],
  ['rotation disabled', { ...daily, isEnabled: false }, { ageMs: 1e15, operations: 1e15 }, false],
  [
    'at the default operation limit',
    defaultKeyRotationPolicy,
    { ageMs: 0, operations: defaultKeyRotationPolicy.operationsMax },
    true,
  ],
])('determines whether rotation is due: %s', (_, rotation, usage, isDue) => {
  expect(isKeyRotationDue(rotation, usage)).toBe(isDue);
});
