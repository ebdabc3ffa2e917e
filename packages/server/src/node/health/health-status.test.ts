import { parseFields } from '@lockstep/contract/fields';
import { expect, test } from 'vitest';
import { getHealthStatusCode, type HealthCondition, healthFields } from './health-status.ts';

const getStatus = (condition: HealthCondition, query: { readonly [name: string]: unknown }): number =>
  getHealthStatusCode(condition, parseFields(healthFields, query).values);

test.each<[HealthCondition, string, number]>([
  ['active', '', 200],
  ['standby', '', 429],
  ['standby', 'standbyok', 200],
  ['standby', 'standbyok=false&standbycode=204', 204],
  ['standby', 'standbyok=true&activecode=204', 204],
  ['uninit', 'standbyok=true&uninitcode=204', 204],
  ['haunhealthy', 'standbyok=true', 474],
  ['haunhealthy', 'standbycode=200', 474],
  ['haunhealthy', 'uninitcode=299&sealedcode=299&standbycode=299', 299],
  ['haunhealthy', 'sealedcode=204&haunhealthycode=474', 474],
])('%s with ?%s is %i', (condition, query, status) => {
  expect(getStatus(condition, Object.fromEntries(new URLSearchParams(query)))).toBe(status);
});

test('rejects a code that is not an HTTP status', () => {
  expect(() => getStatus('haunhealthy', { haunhealthycode: '99' })).toThrow('haunhealthycode');
});

test('rejects a malformed code for another condition, as OpenBao does', () => {
  expect(() => getStatus('active', { sealedcode: 'x' })).toThrow('sealedcode');
});

test('uses the first value of a repeated parameter, as OpenBao does', () => {
  expect(getStatus('standby', { standbyok: ['true', 'false'], activecode: ['201', '202'] })).toBe(201);
});
