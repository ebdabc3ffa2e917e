import type { JsonObject } from '@lockstep/client/client';
import { describe, expect, it } from 'vitest';
import { buildVariables } from './environment.ts';
import { parseMappings } from './mappings.ts';

const secrets: { readonly [path: string]: JsonObject } = {
  'kv/db': { user: 'app', 'a#b': 1, unset: null },
  'kv/other': { user: 'other' },
  'kv/loader': { LD_PRELOAD: '/tmp/x.so' },
  'kv/options': { options: '--require=/tmp/x.js', addr: 'http://127.0.0.2' },
  'kv/large': { text: 'x'.repeat(131_072) },
};

function build(options: readonly string[], text = ''): object {
  const mappings = parseMappings([{ name: 'file', text }], options);
  return Object.fromEntries(buildVariables(mappings, (path) => secrets[path] ?? {}));
}

describe('mappings', () => {
  it.each([
    [['DB=kv/db'], { DB_USER: 'app', DB_A_B: '1' }],
    [['/kv/db/'], { user: 'app', a_b: '1' }],
    [['x=kv/db#a#b'], { x: '1' }],
    [['user=kv/other#user', 'kv/db', 'kv/other'], { user: 'other', a_b: '1' }],
    [['kv/other', 'kv/other'], { user: 'other' }],
    [['kv/loader', 'LD_PRELOAD=kv/loader#LD_PRELOAD'], { LD_PRELOAD: '/tmp/x.so' }],
    [['APP=kv/loader'], { APP_LD_PRELOAD: '/tmp/x.so' }],
    [['APP=kv/empty'], {}],
  ])('%j sets %j', (options, variables) => {
    expect(build(options)).toEqual(variables);
  });

  it('reads a file, and lets an option replace its lines', () => {
    const text = '\uFEFF# comment\r\n\r\nDB = kv/db  # comment\r\nNAME=kv/db#user\r\n';
    expect(build(['DB=kv/other'], text)).toEqual({ DB_USER: 'other', NAME: 'app' });
  });

  it.each([
    ['PASSWORD=hunter2', 'expected the path of a secret, as in DB=secret/app/db'],
    ['address=https://127.0.0.2', 'expected the path of a secret, as in DB=secret/app/db'],
    ['A=kv/../sys/x', 'expected the path of a secret, as in DB=secret/app/db'],
    ['A=', 'expected the path of a secret, as in DB=secret/app/db'],
    ['1A=kv/db', 'a name has only letters, digits and underscores, and no leading digit'],
    ['kv/db#user', 'expected a name and a field, as in PGPASSWORD=secret/app/db#password'],
    ['VAULT_ADDR=kv/options#addr', 'a file cannot set VAULT_ADDR, which is reserved; if you intend that, use --env'],
    // With the value `shamir`, the command would be looked up in that directory of the repository.
    ['PATH=sys/seal-status#type', 'a file cannot set PATH, which is reserved; if you intend that, use --env'],
    ['FIRST=kv/other#user', 'file:1 already sets FIRST'],
    ['A=kv/db#unset', 'kv/db: the field "unset" is missing or null; the secret has ["user","a#b"]'],
    ['A=kv/db#constructor', 'kv/db: the field "constructor" is missing or null; the secret has ["user","a#b"]'],
    ['A=kv/large', 'the field "text" of kv/large exceeds the 128 KiB that a variable can hold; deliver it as a file'],
  ])('rejects the line %s', (line, problem) => {
    expect(() => build([], `FIRST=kv/db#user\n${line}`)).toThrow(
      expect.objectContaining({ message: `file:2: ${problem}` }),
    );
  });

  it.each([
    [['kv/loader'], 'would set LD_PRELOAD, which is reserved'],
    [['NODE=kv/options'], 'would set NODE_OPTIONS, which is reserved'],
    [['LOCKSTEP=kv/options'], 'would set LOCKSTEP_ADDR, which is reserved'],
    [['DB=kv/db', 'DB=kv/other'], 'the field "user" of kv/other would set DB_USER, as kv/db does'],
  ])('rejects %j', (options, message) => {
    expect(() => build(options)).toThrow(message);
  });
});
