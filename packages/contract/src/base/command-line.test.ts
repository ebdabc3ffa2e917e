import { expect, it } from 'vitest';
import { shell, words } from './command-line.ts';

it('prints ordinary words as they are', () => {
  expect(shell`lockstep write ${''}${'pki/'}config ttl=… n=${3} && true`).toBe(
    'lockstep write pki/config ttl=… n=3 && true',
  );
});

it.each([
  ['key$(touch${IFS}ran)', "'key$(touch${IFS}ran)=VALUE'"],
  ['key;touch ran;key', "'key;touch ran;key=VALUE'"],
  ['api key', "'api key=VALUE'"],
  ["it's", String.raw`'it'\''s=VALUE'`],
  ['a\u001B[2K\n', String.raw`$'a\033\1332K\012=VALUE'`],
  ['--address', '-- --address=VALUE'],
  ['@/etc/passwd', '@FILE.json'],
  ['a=@/etc/passwd', '@FILE.json'],
  ['', '@FILE.json'],
])('keeps the key %j one key', (key, expected) => {
  expect(shell`lockstep kv patch secret/a ${key}=VALUE`).toBe(`lockstep kv patch secret/a ${expected}`);
});

it.each([
  ['@/etc/passwd', String.raw`'name=\@/etc/passwd'`],
  ['-', '@FILE.json'],
  [String.raw`\@a`, '@FILE.json'],
  ['a@b', 'name=a@b'],
])('reads no file for the value %j', (value, expected) => {
  expect(shell`lockstep write a name=${value}`).toBe(`lockstep write a ${expected}`);
});

it('makes no option of a value that starts with a dash', () => {
  expect(shell`lockstep host allow --group ${'-g'} ${'--help'}`).toBe('lockstep host allow --group=-g -- --help');
  expect(shell`lockstep config validate ${'-a'} --node NAME`).toBe('lockstep config validate --node NAME -- -a');
  expect(shell`lockstep service rollout --now ${'-a'}`).toBe('lockstep service rollout --now -- -a');
  expect(shell`lockstep write -f ${'-a'}`).toBe('lockstep write -f -- -a');
  expect(shell`lockstep apply -f ${'-a'}`).toBe('lockstep apply -f ./-a');
  expect(shell`lockstep read ${''}${'-a'}`).toBe('lockstep read -- -a');
});

it('inserts lists and parts, and omits an undefined value', () => {
  const options = ['a b', 'c'].map((name) => words`--remove=${name}`);
  expect(shell`lockstep kv patch ${undefined} ${options} ${[]} ${['x', '', '=ls']}`).toBe(
    "lockstep kv patch '--remove=a b' --remove=c x '' '=ls'",
  );
});
