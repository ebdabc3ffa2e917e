import { expect, test } from 'vitest';
import { importableObjectsByAuthType } from './kinds.ts';

test('the Kubernetes reviewer JWT is required only if the source has one', () => {
  const config = importableObjectsByAuthType['kubernetes']?.find(({ path }) => path === 'config');
  expect(config?.writeOnlyField?.({ token_reviewer_jwt_set: true })).toBe('token_reviewer_jwt');
  expect(config?.writeOnlyField?.({ token_reviewer_jwt_set: false })).toBeUndefined();
});
