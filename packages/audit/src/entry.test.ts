import { createHmac, createSecretKey } from 'node:crypto';
import { rootNamespace } from '@lockstep/contract/ids';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { serializeWithHashedValues } from './audited-data.ts';
import { type AuditedCaller, type AuditedRequest, formatAuditRequest, formatAuditResponse } from './entry.ts';
import { AuditHasher } from './audit-hasher.ts';
import {
  auditDataDepthMax,
  auditHmacCacheSize,
  cacheableAuditValueLengthMax,
  unauthenticatedAuditFieldLengthMax,
  hashedValuesPerLineMax,
} from './limits.ts';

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
  mount: { type: 'kv', point: 'secret/' },
};

const authenticated = { isUnauthenticated: false };

describe('audit entry', () => {
  it("uses Vault's format and fingerprints every string in the data", () => {
    expect(JSON.parse(`{${formatAuditRequest(fingerprints, request, caller)}}`)).toEqual({
      auth: {
        client_token: hmac('hvs.token'),
        accessor: hmac('acc-1'),
        display_name: 'token-root',
        policies: ['root'],
        token_policies: ['root'],
      },
      request: {
        id: 'id-1',
        operation: 'update',
        mount_point: 'secret/',
        mount_type: 'kv',
        client_token: hmac('hvs.token'),
        client_token_accessor: hmac('acc-1'),
        namespace: { id: rootNamespace },
        path: 'secret/data/a',
        remote_address: '127.0.0.1',
        transport: 'http',
        data: { password: hmac('hunter2'), count: 3, nested: { list: [hmac('hunter2'), true, null] } },
      },
    });
  });

  it('omits a missing token, mount and data', () => {
    const bare: AuditedRequest = { ...request, operation: 'list', token: undefined, mount: undefined, data: undefined };
    const { auth, request: fields } = JSON.parse(`{${formatAuditRequest(fingerprints, bare, undefined)}}`);
    expect([auth, Object.keys(fields), fields.operation]).toEqual([
      {},
      ['id', 'operation', 'namespace', 'path', 'remote_address', 'transport'],
      'list',
    ]);
  });

  it('fingerprints response data and new tokens, and logs the error of a rejected request', () => {
    const auth = {
      clientToken: 'hvs.new',
      accessor: 'acc-2',
      policies: ['default'],
      metadata: { user: 'alice' },
      leaseDurationSeconds: 60,
      isRenewable: true,
      isOrphan: false,
      tokenType: 'service' as const,
      numUses: 2,
    };
    const text = formatAuditResponse(
      fingerprints,
      { kind: 'succeeded', data: { private_key: 'KEY', serial: 5 }, auth },
      authenticated,
    );
    expect(JSON.parse(`{${text}}`)).toEqual({
      response: {
        auth: {
          client_token: hmac('hvs.new'),
          accessor: hmac('acc-2'),
          policies: ['default'],
          token_policies: ['default'],
          metadata: { user: hmac('alice') },
          num_uses: 2,
          token_type: 'service',
          token_ttl: 60,
        },
        data: { private_key: hmac('KEY'), serial: 5 },
      },
    });
    expect(
      formatAuditResponse(fingerprints, { kind: 'succeeded', data: undefined, auth: undefined }, authenticated),
    ).toBe('"response":{}');
    expect(formatAuditResponse(fingerprints, { kind: 'refused', error: 'denied: "x"' }, authenticated)).toBe(
      '"error":"denied: \\"x\\""',
    );
  });
});

describe('audit entry for an unauthenticated client', () => {
  const formatUnauthenticated = (fields: Partial<AuditedRequest>): string =>
    `{${formatAuditRequest(fingerprints, { ...request, ...fields }, undefined)}}`;

  it('reduces request and response data to one fingerprint and a length', () => {
    const data = { role: 'web', list: Array.from({ length: 10_000 }, () => 'a') };
    const json = JSON.stringify(data);
    const summary = { fingerprint: hmac(json), length: json.length };
    expect(JSON.parse(formatUnauthenticated({ data })).request.data).toEqual(summary);
    const response = formatAuditResponse(
      fingerprints,
      { kind: 'succeeded', data, auth: undefined },
      { isUnauthenticated: true },
    );
    expect(JSON.parse(`{${response}}`)).toEqual({ response: { data: summary } });
  });

  it('truncates the path and the error', () => {
    const atLimit = `a${'"'.repeat(unauthenticatedAuditFieldLengthMax - 1)}`;
    expect(JSON.parse(formatUnauthenticated({ path: atLimit })).request.path).toBe(atLimit);
    const truncated = JSON.parse(formatUnauthenticated({ path: `${atLimit}b` })).request.path;
    expect(truncated).toBe(
      `${atLimit}… (${unauthenticatedAuditFieldLengthMax + 1} characters, ${hmac(`${atLimit}b`)})`,
    );
    const refused = formatAuditResponse(
      fingerprints,
      { kind: 'refused', error: `${atLimit}b` },
      { isUnauthenticated: true },
    );
    expect(JSON.parse(`{${refused}}`)).toEqual({ error: truncated });
  });

  it('has a bounded size for any request data', () => {
    const sendable = fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 4 }), { maxKeys: 50 });
    fc.assert(
      fc.property(sendable, (data) => {
        const line = formatUnauthenticated({ data: data as never, path: 'a' });
        expect(line.length).toBeLessThan(600);
      }),
    );
  });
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
    expect(JSON.parse(`{${formatAuditRequest(fingerprints, { ...request, path }, caller)}}`).request.path).toBe(
      audited,
    );
    const error = `not-found: no handler for route "${path}". route entry not found.`;
    const refused = formatAuditResponse(fingerprints, { kind: 'refused', error }, { isUnauthenticated: false });
    expect(JSON.parse(`{${refused}}`).error).toBe(error.replace(path, audited));
  });
});

describe('audited data', () => {
  it('is valid JSON with the structure of the input', () => {
    const shape = (value: unknown): unknown => {
      if (typeof value === 'string') return 's';
      if (Array.isArray(value)) return value.map(shape);
      if (typeof value !== 'object' || value === null) return value;
      return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, shape(member)]));
    };
    fc.assert(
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
