import { formatEnvFile, listReservedNames } from '@lockstep/service/env-file/format';
import { parse } from 'dotenv';
import { describe, expect, it } from 'vitest';
import { toVariables } from './variables.ts';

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

describe("an env file of a secret's fields", () => {
  it.each([
    [{ ld_preload: '/tmp/a.so' }, '', 'LD_PRELOAD'],
    [{ options: '--import=data:,' }, 'NODE', 'NODE_OPTIONS'],
    [{ OPTIND: 'a[$(id)]' }, undefined, 'OPTIND'],
  ])('finds the name in %j that would run code', (fields, prefix, name) => {
    expect(listReservedNames(toVariables(fields, prefix))).toEqual([name]);
  });

  it("allows a shell's variable with a harmless value", () => {
    const fields = { COLUMNS: 80, UID: 1000, LANG: 'en_US.UTF-8', LC_ALL: 'zh_CN.GBK', PROMPT: 'Hello', status: 'on' };
    expect(parse(formatEnvFile(toVariables(fields)))).toEqual({ ...fields, COLUMNS: '80', UID: '1000' });
  });

  it.each(["'中$(touch ran)", "'中$hunter", `'中" \${hunter}`, "'中$$"])(
    'refuses %s, which no text gives to every loader, and names the field but not the value',
    (value) => {
      expect(() => formatEnvFile(toVariables({ 'api-key': value }, 'APP'))).toThrow(
        /^(?!.*(中|hunter|touch)).*different values for APP_API_KEY$/,
      );
    },
  );
});
