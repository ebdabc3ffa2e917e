import { execFileSync } from 'node:child_process';
import { parse } from 'dotenv';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseEnvFile } from '@lockstep/service/env-file';
import { formatEnvFile, listReservedNames } from './env-file.ts';
import { toVariables } from './variables.ts';

const characters = Array.from('an1 \t\n\r\'"`$\\#=~*;(){}!é😀');
const values = await fc.sample(fc.string({ unit: fc.constantFrom(...characters), maxLength: 8 }), {
  numRuns: 2_000,
  seed: 1,
});
const variables = values.map((value, index) => ({ name: `V${index}`, value }));

describe('formatEnvFile', () => {
  it('is reversed by parseEnvFile', () => {
    expect([...parseEnvFile(formatEnvFile(variables)).variables.values()]).toEqual(values);
  });

  it.each([
    [{ ld_preload: '/tmp/a.so' }, '', 'LD_PRELOAD'],
    [{ options: '--import=data:,' }, 'NODE', 'NODE_OPTIONS'],
    [{ OPTIND: 'a[$(id)]' }, undefined, 'OPTIND'],
  ])('finds the name in %j that would run code', (fields, prefix, name) => {
    expect(listReservedNames(toVariables(fields, prefix))).toEqual([name]);
  });

  it.each([
    ['NODE_OPTIONS', '--import=data:,'],
    ['COLUMNS', 'path[$(touch ran)]'],
    ['SHLVL', 'other_field'],
    ['UID', 'other_field'],
    ['path', '/tmp'],
    ['argv', 'id'],
    ['prompt', '$(touch ran)'],
    ['LC_ALL', '/tmp/locale'],
  ])('refuses %s=%s without a consent', (name, value) => {
    expect(() => formatEnvFile([{ name, value }])).toThrow(expect.objectContaining({ names: [name] }));
    expect(formatEnvFile([{ name, value }], { hasConsent: (one) => one === name })).toContain(name);
  });

  it("allows a shell's variable with a harmless value", () => {
    const fields = { COLUMNS: 80, UID: 1000, LANG: 'en_US.UTF-8', LC_ALL: 'zh_CN.GBK', PROMPT: 'Hello', status: 'on' };
    expect(parse(formatEnvFile(toVariables(fields)))).toEqual({ ...fields, COLUMNS: '80', UID: '1000' });
  });

  it.each([
    ["it's 中", `"it's 中"`],
    ['=ls', "'=ls'"],
    ['a:=ls', "'a:=ls'"],
    ['YQ==', 'YQ=='],
  ])('quotes %s for zsh and for multibyte locales', (value, quoted) => {
    expect(formatEnvFile([{ name: 'A', value }])).toBe(`A=${quoted}\n`);
  });

  it.each(["'中$(touch ran)", "'中$hunter", `'中" \${hunter}`, "'中$$"])(
    'refuses %s, which no text gives to every loader, and names the field but not the value',
    (value) => {
      expect(() => formatEnvFile(toVariables({ 'api-key': value }, 'APP'))).toThrow(
        /^APP_API_KEY (?!.*(中|hunter|touch)).*lockstep run/,
      );
    },
  );

  it('is reversed by sh', () => {
    const input = `${formatEnvFile(variables)}printf '%s\\0' ${variables.map(({ name }) => `"$${name}"`).join(' ')}`;
    expect(execFileSync('sh', { input, encoding: 'utf8' }).split('\0').slice(0, -1)).toEqual(values);
  });

  it('is reversed by dotenv, within the documented limits', () => {
    const portable = variables.filter(
      ({ value }) => !/\r|\\$/.test(value) && !(/'/.test(value) && /["$\\`]/.test(value)),
    );
    expect(parse(formatEnvFile(portable))).toEqual(
      Object.fromEntries(portable.map(({ name, value }) => [name, value])),
    );
  });
});

describe('parseEnvFile', () => {
  it('writes a value with accents as one quoted part, which is all that python-dotenv reads', () => {
    expect(formatEnvFile([{ name: 'A', value: `{"nom":"l'été"}` }])).toBe(String.raw`A="{\"nom\":\"l'été\"}"` + '\n');
  });

  it('reads a typical file as dotenv does', () => {
    const text = `\uFEFF# comment\r\n\r\nexport A=1\r\n B = two words # note\nC=\nD= # note\nE="a\\nb" # note\nF='a\n#b'\nG=\`"'\`\nh.i-j=a=b\nK=$Z\nA=2`;
    expect(Object.fromEntries(parseEnvFile(text).variables)).toEqual(parse(text));
  });

  it('keeps a # inside a word, as sh does', () => {
    expect(parseEnvFile('A=b#c').variables.get('A')).toBe('b#c');
  });

  it.each([
    ['A=1\nhunter2', 'line 2: expected NAME=value'],
    ['\n\nA="hunter2\nB=1', 'line 3: the quoted value has no closing quote'],
    ["A='a\nb'hunter2", 'line 2: text follows the closing quote'],
  ])('names the line, but not the text, of an error in %j', (text, message) => {
    expect(() => parseEnvFile(text)).toThrow(expect.objectContaining({ message }));
  });
});

describe('toVariables', () => {
  const fields = { 'api-key': 'k', '2fa': true, port: 5432, hosts: ['a'], unset: null, empty: '' };
  const convert = (prefix?: string): string => formatEnvFile(toVariables(fields, prefix)).replaceAll('\n', ' ');

  it('derives names, formats other types as JSON and omits null', () => {
    expect(convert('DB')).toBe(`DB_API_KEY=k DB_2FA=true DB_PORT=5432 DB_HOSTS='["a"]' DB_EMPTY= `);
    expect(convert('DB_')).toBe(convert('DB'));
    expect(convert('')).toBe(`API_KEY=k _2FA=true PORT=5432 HOSTS='["a"]' EMPTY= `);
    expect(convert()).toBe(`api_key=k _2fa=true port=5432 hosts='["a"]' empty= `);
  });

  it('writes a colon as two underscores, as .NET expects', () => {
    expect(toVariables({ 'ConnectionStrings:Shop': 'x' })).toMatchObject([{ name: 'ConnectionStrings__Shop' }]);
  });

  it('rejects a collision and a NUL character', () => {
    expect(() => toVariables({ 'a-b': '', a_b: '' }, 'X')).toThrow('the fields "a-b" and "a_b" both become X_A_B');
    expect(() => toVariables({ a: 'b\0' })).toThrow('the field "a" contains a NUL character');
  });
});
