import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { LockstepError } from './errors.ts';
import { redact, redactError } from './redact.ts';

const secret = "Pä ss'&/w@rd";

test.each([
  secret,
  "PÄ SS'&/W@RD",
  "Pä ss''&/w@rd",
  "Pä ss'\\u0026/w@rd",
  "p%c3%a4%20ss'%26%2fw%40rd",
  'P%C3%A4+ss%27%26%2Fw%40rd',
  'P%C3%A4%20ss%27&%2Fw@rd',
  'P%C3%A4%20ss%27&%2Fw%40rd',
  Buffer.from(secret).toString('base64url'),
  Buffer.from(secret).toString('hex'),
])('redacts %s', (form) => {
  expect(redact(`İ${form}x ${form}`, [undefined, '', secret])).toBe('İ[secret]x [secret]');
});

test('redacts overlapping secrets completely', () => {
  expect(redact('first-shared-second', ['shared-second', 'first-shared'])).toBe('[secret]');
});

test('does not confirm a guessed prefix, or a short secret inside a word', () => {
  expect(redact('PostgreSQL: postgre postgres', ['postgres'])).toBe('PostgreSQL: postgre [secret]');
});

test('a redacted error keeps its code and has no secret in its stack or cause', () => {
  const error = redactError(new LockstepError('unavailable', secret, { cause: new Error(secret) }), [secret]);
  expect(error).toMatchObject({ code: 'unavailable', message: '[secret]' });
  expect(inspect(error)).not.toContain(secret);
});
