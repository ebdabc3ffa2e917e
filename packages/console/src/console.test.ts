import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseAuthorizationRequest } from './api/authorization.ts';
import { decodeBase64Text, encodeBase64 } from './api/base64.ts';
import { readValidityMs } from './api/certificate-validity.ts';
import { buildKvGetCommand } from './api/kv.ts';
import { buildRedirectUri, isCallbackAt } from './api/oidc.ts';
import { isWithinNamespace, listAncestors } from './api/namespace-path.ts';
import { parseHashRoute } from './router.ts';
import { bucketByExpiry } from './pages/expiry-histogram.tsx';
import { secretToRows, rowsToSecret } from './pages/secret-rows.ts';
import { classifyFieldChange } from '@lockstep/service/field-changes';
import { listDeliveryLines } from './pages/services/delivery.tsx';
import { formatDuration } from './components/time.tsx';

describe('hash routes', () => {
  it('distinguishes slashes in a mount name from path separators', () => {
    expect(parseHashRoute('#/secrets/team%2Fkv/a/b?version=2')).toMatchObject({
      section: 'secrets',
      parts: ['team/kv', 'a', 'b'],
    });
    expect(parseHashRoute('#/secrets/kv/folder/').parts).toEqual(['kv', 'folder', '']);
  });

  it('tolerates malformed and empty input', () => {
    expect(parseHashRoute('#/secrets/100%')).toMatchObject({ parts: ['100%'] });
    expect(parseHashRoute('')).toMatchObject({ section: '', parts: [] });
  });
});

describe('authorization links', () => {
  it('accepts no provider name that a proxy could resolve to another API path', () => {
    const parse = (name: string) =>
      parseAuthorizationRequest(new URL(`https://lockstep.example/ui/vault/identity/oidc/provider/${name}/authorize`));
    expect(parse('a_b-c.d')?.providerPath).toBe('identity/oidc/provider/a_b-c.d');
    for (const name of ['..%2F..%2F..%2Fplugin', '..%5Cplugin', '..;']) expect(parse(name)).toBeUndefined();
  });
});

describe('row editor', () => {
  it('round-trips values of every JSON type', () => {
    const value = {
      text: 'a',
      number: 1.5,
      list: [1, null],
      nothing: null,
      yes: true,
      object: { a: 'b' },
      digits: '007',
    };
    expect(rowsToSecret(secretToRows(value))).toEqual(value);
  });

  it('rejects missing names, duplicate names and invalid JSON', () => {
    const row = secretToRows({ a: '1' })[0]!;
    expect(() => rowsToSecret([{ ...row, key: '' }])).toThrow('a field has a value and no name');
    expect(() => rowsToSecret([row, { ...row, id: 2 }])).toThrow('duplicate field "a"');
    expect(() => rowsToSecret([{ ...row, text: '{', kind: 'json' }])).toThrow('"a" must be valid JSON');
  });
});

it('shell-quotes the secret name in a copied command', () => {
  const mount = { path: 'team/kv', description: '', isVersioned: true };
  expect(buildKvGetCommand('', mount, 'web/app')).toBe('lockstep kv get --mount=team/kv web/app');
  expect(buildKvGetCommand('shop', mount, 'app')).toBe('lockstep kv get --namespace=shop --mount=team/kv app');
  expect(buildKvGetCommand('', mount, "it's; $(reboot)")).toBe(`lockstep kv get --mount=team/kv 'it'\\''s; $(reboot)'`);
});

describe('delivery lines', () => {
  it.each(['orders', '404', '1e3', 'no', 'null'])('keep the name %s a string', (name) => {
    const [line] = listDeliveryLines({ name, runs_on: { hosts: 'web' } }, '');
    expect(parse(line!.text, { version: '1.1' })).toEqual({ services: [name] });
  });

  it("name a job's namespace and auth mount", () => {
    const place = { gitlab: { repository: 'acme/shop', branch: 'main' }, mount: 'ci' };
    const [lines] = listDeliveryLines({ name: 'deploy', runs_on: place }, 'shop');
    expect(parse(lines!.text)).toEqual({
      id_tokens: { LOCKSTEP_ID_TOKEN: { aud: 'lockstep' } },
      script: "lockstep run --namespace=shop --service deploy --login 'gitlab,mount=ci' -- COMMAND",
    });
  });
});

it('classifies field changes between two versions', () => {
  const before = { a: 1, b: [1], c: 'x' };
  const after = { b: [1], c: 'y', d: 1 };
  expect(['a', 'b', 'c', 'd'].map((key) => classifyFieldChange(before, after, key))).toEqual([
    'removed',
    'same',
    'changed',
    'added',
  ]);
});

it('counts each certificate in one bucket and omits those beyond the range', () => {
  const day = 86_400_000;
  const columns = bucketByExpiry([0, day - 1, day, 30 * day - 1, 30 * day], { now: 0, days: 30 });
  expect(columns).toHaveLength(30);
  expect(columns.map(({ count }) => count).filter((count) => count > 0)).toEqual([2, 1, 1]);
});

it.each([
  [500, '1 second'],
  [90_000, '90 seconds'],
  [3 * 3_600_000, '3 hours'],
  [47 * 3_600_000, '47 hours'],
  [400 * 86_400_000, '400 days'],
])('formats %i ms as %s', (ms, expected) => {
  expect(formatDuration(ms)).toBe(expected);
});

it("reads the same validity as OpenSSL from Node's root certificates", () => {
  expect(rootCertificates.length).toBeGreaterThan(50);
  expect(rootCertificates.map(readValidityMs)).toEqual(
    rootCertificates
      .map((pem) => new X509Certificate(pem))
      .map(({ validFromDate, validToDate }) => ({ fromMs: validFromDate.getTime(), untilMs: validToDate.getTime() })),
  );
});

it('encodes text as UTF-8 in base64, and does not decode binary data as text', () => {
  const text = '\uFEFFgrüße 🔑';
  expect(encodeBase64(text)).toBe(Buffer.from(text).toString('base64'));
  expect(decodeBase64Text(encodeBase64(text))).toBe(text);
  expect(decodeBase64Text('/w==')).toBeUndefined();
});

it('accepts an OIDC callback only at the redirect URI of its own namespace and mount', () => {
  const origin = 'https://localhost';
  const callback = new URL('/ui/vault/auth/oidc/oidc/callback?code=c&state=s', origin);
  expect(isCallbackAt(callback, buildRedirectUri(origin, '', 'oidc'))).toBe(true);
  expect(isCallbackAt(callback, buildRedirectUri(origin, '', 'other'))).toBe(false);
  expect(isCallbackAt(callback, buildRedirectUri(origin, 'shop/dev', 'oidc'))).toBe(false);
  callback.searchParams.set('namespace', 'shop/dev');
  expect(isCallbackAt(callback, buildRedirectUri(origin, 'shop/dev', 'oidc'))).toBe(true);
});

it('compares namespaces by whole segments', () => {
  expect(['shop', 'shop/dev', 'shop2', ''].map((path) => isWithinNamespace(path, 'shop'))).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect(listAncestors('a/b/c', '')).toEqual(['', 'a', 'a/b']);
  expect(listAncestors('a/b/c', 'a/b')).toEqual(['a/b']);
});
