import { createHmac, createSecretKey } from 'node:crypto';
import { textField } from '@lockstep/contract/fields';
import { rootNamespace } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  serializeWithHashedValues,
  auditDataDepthMax,
  unauthenticatedAuditFieldsMax,
  cachedHmacsPerAuditLineMax,
} from './audited-data.ts';
import type { AuditedCaller } from './audited-auth.ts';
import { type AuditedRequest, type AuditedResponse, AuditEntryFormatter } from './entry.ts';
import { AuditHasher, auditHmacCacheSize, cacheableAuditValueLengthMax } from './audit-hasher.ts';
import { auditedDataCharsMax, unauthenticatedAuditFieldLengthMax, hashedValuesPerLineMax } from './limits.ts';

const key = createSecretKey(Buffer.alloc(32, 7));
const fingerprints = new AuditHasher(key);
const hmac = (value: string): string => `hmac-sha256:${createHmac('sha256', key).update(value).digest('hex')}`;
const caller: AuditedCaller = { accessor: 'acc-1', displayName: 'token-root', policies: ['root'] };
const request: AuditedRequest = {
  id: 'id-1',
  operation: 'write',
  path: 'secret/data/a',
  data: { password: 'hunter2', count: 3, nested: { list: ['hunter2', true, null] }, absent: undefined },
  remoteAddress: '127.0.0.1',
  transport: 'http',
  token: Buffer.from('hvs.token'),
  mount: { type: 'kv', path: 'secret/' },
};

/** Returns the parsed request entry, or the response entry if there is a response. */
function format(fields: Partial<AuditedRequest>, from: AuditedCaller | undefined, response?: AuditedResponse) {
  const formatter = new AuditEntryFormatter(fingerprints, { ...request, ...fields }, from);
  return JSON.parse(`{${response === undefined ? formatter.formatRequest() : formatter.formatResponse(response)}}`);
}

describe('audit entry', () => {
  const mount = { mount_point: 'secret/', mount_type: 'kv', mount_class: 'secret' };
  const auth = {
    clientToken: 'hvs.new',
    accessor: 'acc-2',
    displayName: 'userpass-alice',
    login: { role: '', user: 'alice' },
    policies: ['default'],
    metadata: { username: 'alice' },
    leaseDurationSeconds: 60,
    isRenewable: true,
    isOrphan: false,
    tokenType: 'service' as const,
    numUses: 2,
  };
  const loggedAuth = {
    client_token: hmac('hvs.new'),
    accessor: hmac('acc-2'),
    display_name: 'userpass-alice',
    policies: ['default'],
    token_policies: ['default'],
    metadata: { username: 'alice' },
    num_uses: 2,
    token_type: 'service',
    token_ttl: 60,
  };

  it("uses Vault's format and fingerprints every string and number in the data", () => {
    expect(format({ isAllowed: true, remotePort: 4711 }, caller)).toEqual({
      auth: {
        client_token: hmac('hvs.token'),
        accessor: hmac('acc-1'),
        display_name: 'token-root',
        policies: ['root'],
        token_policies: ['root'],
        policy_results: { allowed: true },
      },
      request: {
        ...mount,
        id: 'id-1',
        operation: 'update',
        client_token: hmac('hvs.token'),
        client_token_accessor: hmac('acc-1'),
        namespace: { id: rootNamespace },
        path: 'secret/data/a',
        remote_address: '127.0.0.1',
        remote_port: 4711,
        transport: 'http',
        data: { password: hmac('hunter2'), count: hmac('3'), nested: { list: [hmac('hunter2'), true, null] } },
      },
    });
  });

  it('omits a missing caller, token, mount and data', () => {
    const { auth, request: fields } = format(
      { operation: 'list', token: undefined, mount: undefined, data: {} },
      undefined,
    );
    expect([auth, Object.keys(fields), fields.path]).toEqual([
      undefined,
      ['id', 'operation', 'namespace', 'path', 'remote_address', 'transport'],
      'secret/data/a/',
    ]);
  });

  it('fingerprints response data and new tokens', () => {
    const entry = format({}, caller, { kind: 'succeeded', data: { private_key: 'KEY', serial: 5 }, auth });
    expect(entry.response).toEqual({ ...mount, auth: loggedAuth, data: { private_key: hmac('KEY'), serial: 5 } });
    expect(entry.auth.display_name).toBe('token-root');
  });

  it('names the user of a login whose response is wrapped', () => {
    const entry = format({}, undefined, {
      kind: 'succeeded',
      data: undefined,
      auth: undefined,
      login: { auth, role: 'web' },
    });
    expect([entry.auth, entry.login]).toEqual([loggedAuth, { role: 'web', user: 'alice' }]);
  });

  it('fingerprints a token in metadata', () => {
    const token = `hvs.${'a'.repeat(24)}`;
    expect(format({}, { ...caller, metadata: { parent: token } }).auth.metadata).toEqual({ parent: hmac(token) });
  });

  it("logs Vault's text of an error, and keeps the detail", () => {
    const error = 'denied: "x"';
    expect(format({}, caller, { kind: 'refused', error })).toMatchObject({
      error,
      response: { data: { error: hmac(error) } },
    });
    expect(format({}, caller, { kind: 'refused', error, vaultError: 'no' })).toMatchObject({
      error: 'no',
      error_detail: error,
    });
  });
});

describe('audit entry for an unauthenticated client', () => {
  const declare = (data: JsonObject): Partial<AuditedRequest> => ({
    data,
    declaredFields: Object.fromEntries(Object.keys(data).map((name) => [name, textField({ description: name })])),
  });

  it('has one fingerprint for each field', () => {
    const data = { role: 'web', pin: 1234, list: Array.from({ length: 10_000 }, () => 'a') };
    const hashed = { role: hmac('web'), pin: hmac('1234'), list: hmac(JSON.stringify(data.list)) };
    const entry = format(declare(data), undefined, { kind: 'succeeded', data, auth: undefined });
    expect([entry.request.data, entry.response.data]).toEqual([hashed, { ...hashed, pin: 1234 }]);
  });

  it('covers further and undeclared fields with one fingerprint', () => {
    const many = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`f${i}`, 'a']));
    expect(Object.keys(format(declare(many), undefined).request.data)).toHaveLength(unauthenticatedAuditFieldsMax + 1);
    const data = { 'correct horse!': '' };
    expect(format({ data }, undefined).request.data).toEqual({ fingerprint: hmac(JSON.stringify(data)) });
  });

  it('truncates the path, the error and headers', () => {
    const atLimit = `a${'"'.repeat(unauthenticatedAuditFieldLengthMax - 1)}`;
    expect(format({ path: atLimit }, undefined).request.path).toBe(atLimit);
    const long = `${atLimit}b`;
    const truncated = `${atLimit}… (${hmac(`${atLimit}b`)})`;
    const headers = [{ name: 'user-agent', values: [long], isHashed: false }];
    expect(format({ path: long, headers }, undefined, { kind: 'refused', error: long })).toMatchObject({
      request: { path: truncated, headers: { 'user-agent': [truncated] } },
      error: truncated,
    });
  });

  it('has a bounded size for any request data', async () => {
    const sendable = fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 4 }), { maxKeys: 50 });
    await fc.assert(
      fc.property(sendable, (data) => {
        expect(JSON.stringify(format({ data: data as never, path: 'a' }, undefined)).length).toBeLessThan(600);
      }),
    );
  });
});

it.each([caller, undefined])('an entry does not depend on the length of a secret', (from) => {
  const withoutHmacs = (password: string): string => {
    const data = { password, nested: { password }, 'odd name': password };
    const entry = format({ data }, from, { kind: 'succeeded', data, auth: undefined });
    return JSON.stringify(entry).replaceAll(/[\da-f]{64}/g, '');
  };
  for (const length of [0, 9, 300, 100_000]) expect(withoutHmacs('x'.repeat(length))).toBe(withoutHmacs('x'));
});

describe('a token in a path', () => {
  const token = `hvs.${'Ab-_9'.repeat(18)}`;
  it.each([
    [`auth/token/revoke/${token}`, `auth/token/revoke/${hmac(token)}`],
    [`secret/data/${token}/x`, `secret/data/${hmac(token)}/x`],
    ['auth/token/lookup/of-my-own-making', `auth/token/lookup/${hmac('of-my-own-making')}`],
    ['auth/token/revoke-orphan/a/b', `auth/token/revoke-orphan/${hmac('a/b')}`],
    ['x/s.abcdefghijklmnopqrstuvwx', `x/${hmac('s.abcdefghijklmnopqrstuvwx')}`],
    ['pki/issue/s.example.com', 'pki/issue/s.example.com'],
    ['auth/token/lookup-self', 'auth/token/lookup-self'],
    ['auth/token/create/web', 'auth/token/create/web'],
  ])('is fingerprinted: %s', (path, audited) => {
    expect(format({ path }, caller).request.path).toBe(audited);
    const wrapped = { token: 'wrapping', accessor: '', ttlSeconds: 60, createdMs: 0, path };
    const { response } = format({}, caller, { kind: 'succeeded', data: undefined, auth: undefined, wrapped });
    expect(response.wrap_info.creation_path).toBe(audited);
    const error = `not-found: no handler for route "${path}". route entry not found.`;
    expect(format({}, caller, { kind: 'refused', error }).error).toBe(error.replace(path, audited));
  });
});

describe('audited data', () => {
  it('is valid JSON with the structure of the input', async () => {
    const shape = (value: unknown): unknown => {
      if (typeof value === 'string') return 's';
      if (Array.isArray(value)) return value.map(shape);
      if (typeof value !== 'object' || value === null) return value;
      return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, shape(member)]));
    };
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 5 }), (value) => {
        expect(shape(JSON.parse(serializeWithHashedValues(fingerprints, value as never)))).toEqual(
          shape(JSON.parse(JSON.stringify(value))),
        );
      }),
    );
  });

  it('never exposes bytes, big integers or strings in any encoding', () => {
    const data = { bytes: Buffer.from('CANARY'), big: 123456789012345678901234567890n, text: 'CANARY' };
    const json = serializeWithHashedValues(fingerprints, data as never);
    for (const plaintext of [
      'CANARY',
      '123456789012345678901234567890',
      Buffer.from('CANARY').toString('base64'),
      '67,65',
    ])
      expect(json).not.toContain(plaintext);
    expect(JSON.parse(json)).toMatchObject({ bytes: hmac('CANARY'), text: hmac('CANARY') });
    expect(() => serializeWithHashedValues(fingerprints, { f: () => 'CANARY' } as never)).toThrow(
      /contains a function/,
    );
  });

  it('hashes a secret field that is sent as a number, like its text', () => {
    const data = { password: 123456, pin: 4711, batch: [{ pin: 1.5 }], ttl: 60 };
    const json = serializeWithHashedValues(fingerprints, data, { engine: { secretFields: ['pin'] }, keys: [] });
    const hashed = { password: hmac('123456'), pin: hmac('4711'), batch: [{ pin: hmac('1.5') }], ttl: 60 };
    expect(JSON.parse(json)).toEqual(hashed);
    expect(JSON.parse(serializeWithHashedValues(fingerprints, data))).toHaveProperty('password', hashed.password);
  });

  it('rejects circular data and nesting beyond auditDataDepthMax', () => {
    const nested = (depth: number): never => (depth === 0 ? 'x' : [nested(depth - 1)]) as never;
    expect(serializeWithHashedValues(fingerprints, nested(auditDataDepthMax))).toContain(hmac('x'));
    const tooLarge = expect.objectContaining({ code: 'too-large' });
    expect(() => serializeWithHashedValues(fingerprints, nested(auditDataDepthMax + 1))).toThrow(tooLarge);
    const subject: { self?: unknown } = {};
    subject.self = subject;
    expect(() => serializeWithHashedValues(fingerprints, subject as never)).toThrow(tooLarge);
    const wide: { list: unknown[] } = { list: Array.from({ length: hashedValuesPerLineMax }, () => 'a') };
    wide.list.push(wide);
    expect(() => serializeWithHashedValues(fingerprints, wide as never)).toThrow(tooLarge);
  });

  it.each([[true], [null], [7], [[]], [{}]])('bounds the size of a long array of %j', (item) => {
    const json = serializeWithHashedValues(fingerprints, { items: Array(auditedDataCharsMax).fill(item) });
    expect(json.length).toBeLessThan(auditedDataCharsMax + 1_000);
    expect(JSON.parse(json).items.at(-1)).toMatch(/^hmac-sha256:/);
  });

  it('counts a name with its escapes', () => {
    const json = serializeWithHashedValues(fingerprints, { ['\u0001'.repeat(auditedDataCharsMax / 2)]: true });
    expect(Object.keys(JSON.parse(json))).toEqual(['fingerprint']);
  });

  it('collapses values beyond hashedValuesPerLineMax into one fingerprint', () => {
    const values = Array.from({ length: hashedValuesPerLineMax }, (_, i) => `v${i}`);
    expect(JSON.parse(serializeWithHashedValues(fingerprints, values)).length).toBe(hashedValuesPerLineMax);
    const more = JSON.parse(
      serializeWithHashedValues(fingerprints, { values: [...values, 'CANARY', 'b'], rest: { c: 'CANARY' } }),
    );
    expect(more.values.length).toBe(hashedValuesPerLineMax + 1);
    expect(more.values.at(-1)).toBe(hmac('["CANARY","b"]'));
    expect(more.rest).toBe(hmac('{"c":"CANARY"}'));
  });
});

describe('long lists', () => {
  const names = Array.from({ length: cachedHmacsPerAuditLineMax + 1 }, (_, at) => `name-${at}`);
  const serialize = (data: JsonObject, keys: readonly string[] = []): unknown =>
    JSON.parse(serializeWithHashedValues(fingerprints, data, { engine: {}, keys }));

  it('have the fingerprint of each value, whichever lists were logged before', () => {
    const similar = [names, names, [...names, 'a', 'b'], [...names, 'a,b'], [...names, 'a","b'], names.toReversed()];
    for (const keys of similar) expect(serialize({ keys })).toEqual({ keys: keys.map(hmac) });
    expect(serialize({ keys: [...names, 7] })).toEqual({ keys: [...names.map(hmac), 7] });
    expect(serialize({ keys: names }, ['keys'])).toEqual({ keys: names });
  });

  it('count toward the limit of a line', () => {
    const keys = Array.from({ length: hashedValuesPerLineMax - 1 }, String);
    expect(serialize({ keys, more: names })).toEqual({
      keys: keys.map(hmac),
      more: [hmac('name-0'), hmac(JSON.stringify(names.slice(1)))],
    });
  });
});

it("logs each request's own token, policies and result for one caller", () => {
  const auth = (fields: Partial<AuditedRequest>): unknown => format({ isAllowed: true, ...fields }, caller).auth;
  const changes = [
    [{ token: Buffer.from('cookie') }, { client_token: hmac('cookie') }],
    [{ isAllowed: false }, { policy_results: { allowed: false } }],
    [{ identityPolicies: ['b'] }, { identity_policies: ['b'] }],
    [{ identityPolicies: ['a', 'b'] }, { identity_policies: ['a', 'b'] }],
  ] as const;
  for (const [fields, expected] of changes) {
    expect(auth({ identityPolicies: ['a'] })).toMatchObject({ identity_policies: ['a'] });
    expect(auth({ identityPolicies: ['a'], ...fields })).toMatchObject(expected);
  }
});

describe('fingerprints', () => {
  it('are unaffected by caching and depend on the key', () => {
    const subject = new AuditHasher(key);
    for (let round = 0; round < 4; round++) expect(subject.hashText('issuer')).toBe(hmac('issuer'));
    expect(subject.hashBytes(Buffer.from('issuer'))).toBe(hmac('issuer'));
    expect(new AuditHasher(createSecretKey(Buffer.alloc(32, 8))).hashText('issuer')).not.toBe(hmac('issuer'));
  });

  it('stay correct after cache eviction and for values too long to cache', () => {
    const subject = new AuditHasher(key);
    const values = Array.from({ length: auditHmacCacheSize * 2 }, (_, i) => `value ${i}`);
    const long = 'x'.repeat(cacheableAuditValueLengthMax + 1);
    for (let round = 0; round < 3; round++)
      for (const value of [...values, long]) expect(subject.hashText(value)).toBe(hmac(value));
  });
});

describe('what an authenticated client adds to a line', () => {
  const long = 'x'.repeat(1_000_000);
  const many = Array.from({ length: 30_000 }, (_, at) => `name-${at}`);
  const manyFields = Object.fromEntries(many.map((name) => [name, 'value']));
  const nonHmac = { engine: {}, keys: ['common_name'] };
  const succeeded = { kind: 'succeeded', data: undefined, auth: undefined } as const;
  const sendHeader = (values: readonly string[]) => ({ headers: [{ name: 'user-agent', values, isHashed: false }] });
  const cases: readonly (readonly [string, number, Partial<AuditedRequest>, AuditedResponse?])[] = [
    ['a long header', 2_000, sendHeader([long])],
    ['a repeated header', 2_000, sendHeader(many)],
    ['a long path', 6_000, { path: long }],
    ['a long field name', 2_000, { data: { [long]: 1 } }],
    ['many fields', 300_000, { data: manyFields }],
    ['a long plain field', 2_000, { data: { common_name: long }, nonHmac }],
    ['nested plain fields', 300_000, { data: { a: many.map(() => ({ common_name: long.slice(-999) })) }, nonHmac }],
    ['a long error', 6_000, {}, { kind: 'refused', error: long }],
    ['a long warning', 6_000, {}, { ...succeeded, warnings: [long] }],
    ['many warnings', 3_000, {}, { ...succeeded, warnings: many }],
    ['many stored fields', 300_000, {}, { ...succeeded, data: manyFields }],
  ];

  it.for(cases)('is bounded for %s', ([, lengthMax, fields, response]) => {
    expect(JSON.stringify(format(fields, caller, response)).length).toBeLessThan(lengthMax);
  });

  it('cannot displace the fields that the route or the mount names', () => {
    const data = { ...manyFields, ttl: '1h', common_name: 'a.example.com' };
    const declaredFields = { ttl: textField({ description: 'TTL', default: '' }) };
    expect(format({ data, nonHmac, declaredFields }, caller).request.data).toMatchObject({
      ttl: hmac('1h'),
      common_name: 'a.example.com',
    });
  });
});

it.each([caller, undefined])("hashes the numbers in users' data, but not the status that the node adds", (from) => {
  const data = { pin: 4829, http_status_code: 7319 };
  const { response } = format({}, from, { kind: 'succeeded', data, auth: undefined, userData: 'all', httpStatus: 201 });
  expect(response.data).toEqual({ pin: hmac('4829'), http_status_code: 201 });
});
