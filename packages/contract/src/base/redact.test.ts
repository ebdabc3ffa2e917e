import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { readOwnThreadCpuMs } from '../testing/cpu-time.fixture.ts';
import { LockstepError } from '../errors.ts';
import { redact, redactError } from './redact.ts';
import { truncateText } from './truncate-text.ts';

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

test.each([
  ['a secret that nearly matches everywhere', [`${'a'.repeat(2000)}b${'a'.repeat(2000)}`]],
  ['many secrets', Array.from({ length: 2000 }, (_, at) => `aaaa${at}a`)],
  ['a long secret', ['€!'.repeat(250_000)]],
])('bounds its work and its result for %s', (_name, secrets) => {
  const startMs = readOwnThreadCpuMs();
  const { length } = redact('a'.repeat(1_000_000), secrets);
  expect(readOwnThreadCpuMs() - startMs).toBeLessThan(500);
  expect(length).toBeLessThan(5000);
});

test('redacts a secret that overlaps itself', () => {
  expect(redact('abcdefabcdefabcdef', ['abcdefabcdef'])).toBe('[secret]');
});

test("an error's message is bounded", () => {
  expect(new LockstepError('unavailable', 'a'.repeat(1_000_000)).message.length).toBeLessThan(20_000);
});

test.each([secret, encodeURIComponent(secret), Buffer.from(secret).toString('hex')])(
  'no truncation exposes a part of %s',
  (form) => {
    const text = `${'.'.repeat(300)}${form}${'.'.repeat(300)}`;
    for (let length = 290; length < 360; length++)
      for (const redacted of [
        redact(text, [secret], length),
        redact(truncateText(text, length), [secret]),
        redact(truncateText(text, length), [secret], 305),
        redact(truncateText(`.....${truncateText(text, length)}`, length), [secret]),
        redact(redact(text, ['other'], length), [secret]),
      ])
        expect(redacted).toMatch(/^\.+(\[secret\])?\.*(\[[a-z]*\]?)+$/);
  },
);

test('does not confirm a guessed prefix at a truncation', () => {
  const echo = (guess: string): string => redact(truncateText('.'.repeat(300) + guess.repeat(9), 315), [secret]);
  expect(echo(secret.slice(0, 4))).toBe(echo('abcd'));
});
