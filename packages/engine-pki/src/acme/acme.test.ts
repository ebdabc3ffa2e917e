import { MemoryState } from '@lockstep/contract/memory-state';
import { createHash, X509Certificate } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { createSoftwareExternalKey } from '@lockstep/contract/external-key.fixture';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { ed25519IdentityPoint } from '@lockstep/x509/hostile-keys.fixture';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { parsePemBlocks } from '@lockstep/contract/pem';
import { buildCsrDer, type TestKeyPair, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { pki } from '../engine.ts';
import { runOpensslReq } from '../openssl.fixture.ts';
import { type RawFields, getStringField, buildTestRoleFields } from '../pki-mount.fixture.ts';
import {
  AcmeClient,
  createAcmeMount,
  acmeMountUrl,
  parseAcmeResponse,
  type ParsedAcmeResponse,
  exportJwk,
  signJws,
  generateAccountKey,
  TestDnsServer,
} from './acme-client.fixture.ts';
import { nonceLifetimeMs } from './limits.ts';
import { finalizedOrderRetentionMs } from './finalize.ts';
import { challengeAttemptsMax } from './challenges.ts';

let dns: TestDnsServer;
let resolver: string;
let key: TestKeyPair;
beforeAll(async () => {
  dns = new TestDnsServer();
  resolver = await dns.open();
  key = await generateTestKeyPair({ type: 'ec', bits: 256 });
});
afterAll(() => dns.close());

/** Responses that the injected `fetch` returns to HTTP-01 validation, by URL. */
const pages = new Map<string, string>();
const fetchedUrls: string[] = [];
const fetch: Call['fetch'] = async (url, request) => {
  fetchedUrls.push(`${url} ${String(request?.headers?.['host'])}`);
  const page = pages.get(url);
  // Hang forever if the caller sets no timeout.
  if (page === 'endless' && request?.timeoutMs === undefined) return await new Promise(() => undefined);
  if (page === 'endless') throw new LockstepError('unavailable', 'no answer in time');
  if (page === undefined) throw new LockstepError('unavailable', 'no answer');
  return page.startsWith('http')
    ? new Response(null, { status: 302, headers: { location: page } })
    : new Response(page);
};

let mount: EngineHarness;
let client: AcmeClient;
beforeEach(async () => {
  mount = await createAcmeMount({ dns_resolver: resolver }, fetch);
  client = new AcmeClient(mount);
});

const problem = (kind: string): object => ({ body: { type: `urn:ietf:params:acme:error:${kind}` } });
const dnsNames = (...names: readonly string[]): object => ({
  identifiers: names.map((value) => ({ type: 'dns', value })),
});
const csrFor = (...names: readonly string[]): object => ({
  csr: buildCsrDer({ key, names: { dns: names } }).toString('base64url'),
});

/** Returns the challenge of the given type from the order's first authorization. */
async function findChallenge(order: ParsedAcmeResponse, kind: string, acmeClient = client): Promise<RawFields> {
  const [url] = order.body['authorizations'] as readonly string[];
  const { body } = await acmeClient.post(String(url));
  const found = (body['challenges'] as readonly RawFields[]).find(({ type }) => type === kind);
  if (found === undefined) throw new Error(`there is no ${kind}`);
  return found;
}

async function createValidatedOrder(acmeClient: AcmeClient, ...names: readonly string[]): Promise<ParsedAcmeResponse> {
  const order = await acmeClient.post('new-order', dnsNames(...names));
  expect(order.status).toBe(201);
  for (const url of order.body['authorizations'] as readonly string[]) {
    const { body } = await acmeClient.post(url);
    const selected = (body['challenges'] as readonly RawFields[]).find(({ type }) => type === 'dns-01') ?? {};
    const { value } = body['identifier'] as { readonly value: string };
    const wanted = createHash('sha256')
      .update(`${getStringField(selected, 'token')}.${acmeClient.thumbprint}`)
      .digest('base64url');
    dns.txt.set(`_acme-challenge.${value}`, wanted);
    expect((await acmeClient.post(getStringField(selected, 'url'), {})).body['status']).toBe('processing');
    await mount.runDue();
  }
  return order;
}

describe('an ACME certificate', () => {
  test('is ordered, validated with DNS-01, fetched with its chain, and revoked', async () => {
    expect((await client.register({ contact: ['mailto:me@example.com'] })).status).toBe(201);
    const order = await createValidatedOrder(client, 'a.example.com', '*.b.example.com');
    const url = String(order.headers['Location']);
    expect((await client.post(url)).body['status']).toBe('ready');
    const done = await client.post(getStringField(order.body, 'finalize'), csrFor('a.example.com', '*.b.example.com'));
    expect(done.body['status']).toBe('valid');
    const { text } = await client.post(getStringField(done.body, 'certificate'));
    expect(text.match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
    const certificate = new X509Certificate(text);
    expect(certificate.subjectAltName).toBe('DNS:a.example.com, DNS:*.b.example.com');
    expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1']);
    const revocation = { certificate: certificate.raw.toString('base64url'), reason: 4 };
    expect(await new AcmeClient(mount).post('revoke-cert', revocation)).toMatchObject(problem('unauthorized'));
    expect(await client.post('revoke-cert', revocation)).toMatchObject({ status: 200, text: '' });
    expect(await client.post('revoke-cert', revocation)).toMatchObject(problem('alreadyRevoked'));
    expect((await mount.request('list', 'certs/revoked')).data?.['keys']).toHaveLength(1);
  });

  test('is signed with an external key, and its order stays ready through an outage', async () => {
    const external = createSoftwareExternalKey(generateAccountKey());
    mount = await createAcmeMount({ dns_resolver: resolver }, fetch, external);
    const own = new AcmeClient(mount);
    await own.register();
    const finalize = getStringField((await createValidatedOrder(own, 'a.example.com')).body, 'finalize');
    external.failure = 'unavailable';
    await expect(own.post(finalize, csrFor('a.example.com'))).rejects.toMatchObject({ code: 'unavailable' });
    external.failure = undefined;
    expect((await own.post(finalize, csrFor('a.example.com'))).body['status']).toBe('valid');
  });

  test('follows the role of its directory', async () => {
    const own = new AcmeClient(mount, 'issuer/root/roles/web/acme');
    await own.register();
    expect(await own.post('new-order', dnsNames('evil.org'))).toMatchObject(problem('rejectedIdentifier'));
    const order = await createValidatedOrder(own, 'a.example.com');
    const done = await own.post(getStringField(order.body, 'finalize'), csrFor('a.example.com'));
    const certificate = new X509Certificate((await own.post(getStringField(done.body, 'certificate'))).text);
    expect(certificate.subject).toBe('CN=a.example.com');
    expect(certificate.validToDate.getTime()).toBe(mount.nowMs() + 24 * 3600_000);
  });

  test.each([
    ['acme', {}],
    ['roles/web/acme', {}],
    ['roles/web/acme', { ttl: 0, not_after: '2099-01-01T00:00:00Z' }],
  ])('from %s with the role %j is limited by max_ttl', async (directory, role) => {
    await mount.request('write', 'config/acme', { max_ttl: '1h' });
    await mount.request('patch', 'roles/web', role);
    const own = new AcmeClient(mount, directory);
    await own.register();
    const order = await createValidatedOrder(own, 'a.example.com');
    const done = await own.post(getStringField(order.body, 'finalize'), csrFor('a.example.com'));
    const certificate = new X509Certificate((await own.post(getStringField(done.body, 'certificate'))).text);
    expect(certificate.validToDate.getTime()).toBe(mount.nowMs() + 3600_000);
  });

  test.each([
    ['127.0.0.9', '127.0.0.9'],
    ['::1', '[::1]'],
  ])('for the address %s has no common name', async (value, host) => {
    await mount.request('write', 'config/acme', { challenge_permitted_ip_ranges: value });
    await mount.request('write', 'roles/any', { allow_any_name: true, key_type: 'any', ttl: '1h' });
    const own = new AcmeClient(mount, 'roles/any/acme');
    await own.register();
    const identifiers = [{ type: 'ip', value }];
    expect((await own.post('new-order', { identifiers })).text).toContain('allow_ip_sans');
    await mount.request('patch', 'roles/any', { allow_ip_sans: true });
    const order = await own.post('new-order', { identifiers });
    const challenge = await findChallenge(order, 'http-01', own);
    const token = getStringField(challenge, 'token');
    pages.set(`http://${host}/.well-known/acme-challenge/${token}`, `${token}.${own.thumbprint}`);
    await own.post(getStringField(challenge, 'url'), {});
    await mount.runDue();
    const pem = runOpensslReq(`/ -addext subjectAltName=IP:${value}`);
    const csr = parsePemBlocks(pem, 'csr')[0]?.der.toString('base64url');
    const done = await own.post(getStringField(order.body, 'finalize'), { csr });
    const certificate = new X509Certificate((await own.post(getStringField(done.body, 'certificate'))).text);
    expect([certificate.subject, certificate.checkIP(value)]).toEqual(['', value]);
  });

  test('can have the largest ML-DSA key', async () => {
    await client.register();
    const order = await createValidatedOrder(client, 'a.example.com');
    const fields = { common_name: 'a.example.com', key_type: 'mldsa', key_bits: 87, format: 'der' };
    const { data = {} } = await mount.request('write', 'intermediate/generate/internal', fields);
    const csr = Buffer.from(getStringField(data, 'csr'), 'base64').toString('base64url');
    const done = await client.post(getStringField(order.body, 'finalize'), { csr });
    const certificate = new X509Certificate((await client.post(getStringField(done.body, 'certificate'))).text);
    expect(certificate.publicKey.asymmetricKeyType).toBe('ml-dsa-87');
  });

  test('has a renewal window, which moves to the past on revocation', async () => {
    await client.register();
    const order = await createValidatedOrder(client, 'a.example.com');
    const done = await client.post(getStringField(order.body, 'finalize'), csrFor('a.example.com'));
    const certificate = new X509Certificate((await client.post(getStringField(done.body, 'certificate'))).text);
    const ca = parseCertificate((await mount.request('read', 'ca')).raw?.body ?? new Uint8Array(0), 'ca');
    const id = [ca.subjectKeyId, Buffer.from(certificate.serialNumber, 'hex')]
      .map((part) => Buffer.from(part).toString('base64url'))
      .join('.');
    const info = async (): Promise<{ readonly start: string; readonly end: string }> => {
      const { body, headers } = parseAcmeResponse(await mount.request('read', `acme/renewal-info/${id}`));
      expect(headers['Retry-After']).toBe('21600');
      return body['suggestedWindow'] as { readonly start: string; readonly end: string };
    };
    const { start, end } = await info();
    expect(Date.parse(start)).toBeGreaterThan(mount.nowMs());
    expect(Date.parse(end)).toBeLessThan(certificate.validToDate.getTime());
    await client.post('revoke-cert', { certificate: certificate.raw.toString('base64url') });
    expect(Date.parse((await info()).end)).toBeLessThanOrEqual(mount.nowMs());
    expect(parseAcmeResponse(await mount.request('read', 'acme/renewal-info/a.b'))).toMatchObject({ status: 400 });
  });

  test('is not issued before validation or for names outside the order', async () => {
    await client.register();
    const order = await client.post('new-order', dnsNames('a.example.com'));
    const finalize = getStringField(order.body, 'finalize');
    expect(await client.post(finalize, csrFor('a.example.com'))).toMatchObject({
      status: 403,
      ...problem('orderNotReady'),
    });
    const ready = getStringField((await createValidatedOrder(client, 'a.example.com')).body, 'finalize');
    for (const names of [['b.example.com'], ['a.example.com', 'b.example.com'], []])
      expect(await client.post(ready, csrFor(...names))).toMatchObject(problem('badCSR'));
    expect(await client.post(ready, { csr: 'AA' })).toMatchObject(problem('badCSR'));
    const other = new AcmeClient(mount);
    await other.register();
    expect(await other.post(ready, csrFor('a.example.com'))).toMatchObject(problem('malformed'));
  });
});

const readStatus = async (order: ParsedAcmeResponse): Promise<unknown> =>
  (await client.post(String(order.headers['Location']))).body['status'];

describe('an HTTP-01 challenge', () => {
  const serveToken = (at: string, token: string): unknown =>
    pages.set(`http://${at}/.well-known/acme-challenge/${token}`, `${token}.${client.thumbprint}\n`);

  beforeEach(async () => {
    await client.register();
    dns.addresses.set('a.example.com', '192.0.2.1');
  });

  test('is fetched from the resolved address, following redirects', async () => {
    dns.addresses.set('other.example.com', '192.0.2.2');
    const order = await client.post('new-order', dnsNames('a.example.com'));
    const selected = await findChallenge(order, 'http-01');
    const path = `.well-known/acme-challenge/${getStringField(selected, 'token')}`;
    pages.set(`http://192.0.2.1/${path}`, `http://other.example.com/${path}`);
    serveToken('192.0.2.2', getStringField(selected, 'token'));
    await client.post(getStringField(selected, 'url'), {});
    await mount.runDue();
    expect(await readStatus(order)).toBe('ready');
    expect(fetchedUrls.at(-1)).toBe(`http://192.0.2.2/${path} other.example.com`);
  });

  test('is retried up to the attempt limit', async () => {
    const order = await client.post('new-order', dnsNames('a.example.com'));
    const selected = await findChallenge(order, 'http-01');
    await client.post(getStringField(selected, 'url'), {});
    for (let tries = 1; tries <= challengeAttemptsMax; tries++) {
      expect(await readStatus(order)).toBe('pending');
      await mount.runDue();
      mount.advance(60_000);
    }
    expect(await readStatus(order)).toBe('invalid');
    expect((await findChallenge(order, 'http-01'))['error']).toMatchObject({
      detail: 'no response from a.example.com',
    });
  });

  test('records a failed attempt if the response never completes', async () => {
    const order = await client.post('new-order', dnsNames('a.example.com'));
    const selected = await findChallenge(order, 'http-01');
    pages.set(`http://192.0.2.1/.well-known/acme-challenge/${getStringField(selected, 'token')}`, 'endless');
    await client.post(getStringField(selected, 'url'), {});
    await mount.runDue();
    expect((await findChallenge(order, 'http-01'))['error']).toMatchObject({
      detail: 'no response from a.example.com',
    });
  });

  test.each(['127.0.0.1', '169.254.169.254', '0.0.0.0'])('never connects to %s', async (target) => {
    dns.addresses.set('a.example.com', target);
    const order = await client.post('new-order', dnsNames('a.example.com'));
    const selected = await findChallenge(order, 'http-01');
    serveToken(target, getStringField(selected, 'token'));
    await client.post(getStringField(selected, 'url'), {});
    await mount.runDue();
    expect((await findChallenge(order, 'http-01'))['error']).toMatchObject({
      detail: 'a.example.com resolves to an address that is not allowed for challenges',
    });
  });
});

test.each(['::1', '::7f00:1', '64:ff9b::a9fe:a9fe', '2002:7f00:1::', 'fd00:ec2::254', '::ffff:127.0.0.1'])(
  'challenge validation never connects to %s',
  async (value) => {
    await client.register();
    const order = await client.post('new-order', { identifiers: [{ type: 'ip', value }] });
    const selected = await findChallenge(order, 'http-01');
    await client.post(getStringField(selected, 'url'), {});
    await mount.runDue();
    const { detail } = (await findChallenge(order, 'http-01'))['error'] as { readonly detail: string };
    expect(detail).toContain('resolves to an address that is not allowed for challenges');
  },
);

describe('rejects a request', () => {
  test('with a forged, used or expired nonce, but allows repeated reads', async () => {
    await client.register();
    for (const nonce of ['', 'AAAA', Buffer.alloc(34).toString('base64url')])
      expect(await client.post('new-order', dnsNames('a.example.com'), { nonce })).toMatchObject(problem('badNonce'));
    const order = await client.sign('new-order', dnsNames('a.example.com'));
    expect((await client.send('new-order', order)).status).toBe(201);
    expect(await client.send('new-order', order)).toMatchObject(problem('badNonce'));
    const old = await client.sign('new-order', dnsNames('a.example.com'));
    mount.advance(nonceLifetimeMs + 1);
    expect(await client.send('new-order', old)).toMatchObject(problem('badNonce'));
    const reading = await client.sign(String(client.kid), '');
    expect((await client.send(String(client.kid), reading)).status).toBe(200);
    expect((await client.send(String(client.kid), reading)).status).toBe(200);
  });

  test('with a nonce from before a restore or recovery', async () => {
    await client.register();
    const order = await client.sign('new-order', dnsNames('a.example.com'));
    mount.markRollback();
    expect(await client.send('new-order', order)).toMatchObject(problem('badNonce'));
    expect((await client.post('new-order', dnsNames('a.example.com'))).status).toBe(201);
  });

  test('that uses the same nonce as a concurrent request', async () => {
    await client.register();
    const body = await client.sign('new-order', dnsNames('a.example.com'));
    const decisions = [
      await mount.decide('write', 'acme/new-order', body),
      await mount.decide('write', 'acme/new-order', body),
    ];
    expect(decisions.map((decision) => mount.record(decision).kind)).toEqual(['applied', 'conflict']);
  });

  test('with a wrong URL, key, algorithm or account', async () => {
    await client.register();
    const wrongUrl = { url: `${acmeMountUrl}/acme/new-account` };
    expect(await client.post('new-order', dnsNames('a.example.com'), wrongUrl)).toMatchObject(problem('unauthorized'));
    const { kid } = client;
    client.key = generateAccountKey();
    expect(await client.post('new-order', dnsNames('a.example.com'))).toMatchObject(problem('malformed'));
    expect(await client.post('new-order', {}, { alg: 'none' })).toMatchObject(problem('badSignatureAlgorithm'));
    expect(await client.post('new-order', {}, { kid: undefined })).toMatchObject(problem('malformed'));
    expect(await client.post('new-order', {}, { kid: `${kid}0` })).toMatchObject(problem('accountDoesNotExist'));
    expect(await client.send('new-order', { protected: 'x', payload: '', signature: '' })).toMatchObject({
      status: 400,
    });
  });

  test('if ACME is disabled or the directory is unavailable', async () => {
    const read = async (path: string): Promise<ParsedAcmeResponse> =>
      parseAcmeResponse(await mount.request('read', path));
    expect(await read('roles/none/acme/directory')).toMatchObject(problem('malformed'));
    expect(await read('issuer/none/acme/directory')).toMatchObject(problem('malformed'));
    await mount.request('write', 'roles/gone', buildTestRoleFields({ no_store: true }));
    expect(await read('roles/gone/acme/directory')).toMatchObject(problem('malformed'));
    await mount.request('write', 'config/acme', { allowed_roles: 'web', default_directory_policy: 'forbid' });
    await mount.request('write', 'roles/other', buildTestRoleFields({}));
    expect((await read('roles/web/acme/directory')).status).toBe(200);
    expect((await read('roles/other/acme/directory')).status).toBe(400);
    expect((await read('acme/directory')).status).toBe(400);
    await mount.request('write', 'config/acme', { enabled: false });
    await expect(read('roles/web/acme/directory')).rejects.toMatchObject({ code: 'not-found' });
  });
});

describe('an account', () => {
  test('supports lookup by key, key rollover and deactivation', async () => {
    await client.register();
    const { kid } = client;
    client.kid = undefined;
    expect((await client.register({ onlyReturnExisting: true })).status).toBe(200);
    expect(client.kid).toBe(kid);
    const next = generateAccountKey();
    const url = `${acmeMountUrl}/acme/key-change`;
    const inner = signJws({ alg: 'ES256', jwk: exportJwk(next), url }, { account: kid, oldKey: client.jwk }, next);
    expect((await client.post('key-change', inner)).status).toBe(200);
    expect(await client.post(String(kid))).toMatchObject(problem('malformed'));
    client.key = next;
    expect((await client.post(String(kid), { contact: ['mailto:you@example.com'] })).body['contact']).toHaveLength(1);
    expect((await client.post(String(kid), { status: 'deactivated' })).body['status']).toBe('deactivated');
    expect(await client.post(String(kid))).toMatchObject(problem('unauthorized'));
  });

  test('cannot use a binding from before a restore or recovery', async () => {
    const created = (await mount.request('write', 'acme/new-eab')).data ?? {};
    const header = { alg: 'HS256', kid: created['id'], url: `${acmeMountUrl}/acme/new-account` };
    const externalAccountBinding = signJws(
      header,
      client.jwk,
      Buffer.from(getStringField(created, 'key'), 'base64url'),
    );
    mount.markRollback();
    expect(await client.post('new-account', { externalAccountBinding })).toMatchObject(problem('unauthorized'));
  });

  test('needs a single-use external account binding if eab_policy requires one', async () => {
    await mount.request('write', 'config/acme', { eab_policy: 'always-required' });
    expect(await client.post('new-account', {})).toMatchObject(problem('externalAccountRequired'));
    const created = (await mount.request('write', 'acme/new-eab')).data ?? {};
    const binding = (acmeClient: AcmeClient, secret = getStringField(created, 'key')): object => ({
      externalAccountBinding: signJws(
        { alg: 'HS256', kid: created['id'], url: `${acmeMountUrl}/acme/new-account` },
        acmeClient.jwk,
        Buffer.from(secret, 'base64url'),
      ),
    });
    expect(await client.post('new-account', binding(client, 'AAAA'))).toMatchObject(problem('unauthorized'));
    expect(await client.post('new-account', binding(new AcmeClient(mount)))).toMatchObject(problem('unauthorized'));
    expect((await client.register(binding(client))).status).toBe(201);
    expect((await client.post('new-order', dnsNames('a.example.com'))).status).toBe(201);
    const second = new AcmeClient(mount);
    expect(await second.post('new-account', binding(second))).toMatchObject(problem('unauthorized'));
    await expect(mount.request('list', 'eab')).rejects.toMatchObject({ code: 'not-found' });
  });
});

test('classifies only challenge validation as external work', () => {
  expect(
    ['acme/authorization/a', 'acme/order/a', 'tidy'].map(
      (key) => pki.externalSystem?.({ kind: 'due', key }, new MemoryState().readable) !== undefined,
    ),
  ).toEqual([true, false, false]);
});

describe('config/acme', () => {
  test.each([
    ['acme', 'sign-verbatim'],
    ['acme', 'role:web'],
    ['roles/web/acme', 'forbid'],
    ['issuer/default/roles/web/acme', 'forbid'],
  ])('%s (%s) signs only with an allowed issuer', async (directory, default_directory_policy) => {
    await mount.request('write', 'root/generate/internal', { common_name: 'B', key_type: 'ec', issuer_name: 'other' });
    await mount.request('write', 'config/acme', { allowed_issuers: ['root'], default_directory_policy });
    const acmeClient = new AcmeClient(mount, directory);
    await acmeClient.register();
    const finalize = getStringField((await createValidatedOrder(acmeClient, 'a.example.com')).body, 'finalize');
    await mount.request('write', 'config/issuers', { default: 'other' });
    expect((await acmeClient.post(finalize, csrFor('a.example.com'))).text).toContain('issuer is not allowed');
    await mount.request('write', 'config/issuers', { default: 'root' });
    expect((await acmeClient.post(finalize, csrFor('a.example.com'))).body['status']).toBe('valid');
  });

  test.each([
    [{ allowed_roles: ['other'], default_directory_policy: 'role:web' }, 'not in allowed_roles'],
    [{ allowed_roles: ['web', '*'] }, 'must not combine'],
    [{ allowed_issuers: ['root', '*'] }, 'must not combine'],
  ])('rejects %j', async (config, rule) => {
    await mount.request('write', 'roles/other', buildTestRoleFields({}));
    await expect(mount.request('write', 'config/acme', config)).rejects.toThrow(rule);
  });

  test('always-required also applies when an existing account is looked up by its key', async () => {
    await client.post('new-account', {});
    await mount.request('write', 'config/acme', { eab_policy: 'always-required' });
    expect(await client.post('new-account', {})).toMatchObject(problem('externalAccountRequired'));
  });
});

test.each([
  ['EdDSA', { kty: 'OKP', crv: 'Ed25519', x: ed25519IdentityPoint.toString('base64url') }],
  ['RS256', { kty: 'RSA', n: '_'.repeat(512), e: '_'.repeat(508) }],
])('rejects a hostile %s account key', async (alg, jwk) => {
  expect(await client.post('new-account', {}, { alg, jwk })).toMatchObject(problem('badPublicKey'));
});

test('deletes an order an hour after issuance, and still lets its account revoke the certificate', async () => {
  await client.register();
  const order = await createValidatedOrder(client, 'a.example.com');
  const done = await client.post(getStringField(order.body, 'finalize'), csrFor('a.example.com'));
  const certificate = new X509Certificate((await client.post(getStringField(done.body, 'certificate'))).text);
  mount.advance(finalizedOrderRetentionMs);
  while ((await mount.runDue()).length > 0);
  expect(await client.post(String(order.headers['Location']))).toMatchObject(problem('malformed'));
  const revocation = { certificate: certificate.raw.toString('base64url') };
  expect((await client.post('revoke-cert', revocation)).status).toBe(200);
});

test('a rewind revives no nonce and extends no order', async () => {
  const errorMs = 1_000 * 3600_000;
  await client.register();
  const used = await client.sign('new-order', dnsNames('a.example.com'));
  await client.send('new-order', used);
  mount.jump(errorMs);
  await mount.runDue();
  const order = await createValidatedOrder(client, 'a.example.com');
  mount.rewind(errorMs);
  expect(await client.send('new-order', used)).toMatchObject(problem('badNonce'));
  expect(await readStatus(order)).toBe('ready');
  expect((await client.post('new-order', dnsNames('a.example.com'))).status).toBe(201);
  mount.advance(24 * 3600_000);
  await mount.runDue();
  expect(await readStatus(order)).toBe('invalid');
  expect(mount.state.entries().filter(([key]) => key.includes('nonce'))).toEqual([]);
});

test('tidy deletes accounts that no longer have a valid certificate', async () => {
  await client.register();
  const unused = new AcmeClient(mount);
  await unused.register();
  const order = await createValidatedOrder(client, 'a.example.com');
  await client.post(getStringField(order.body, 'finalize'), csrFor('a.example.com'));
  const runTidy = async (): Promise<unknown> => {
    await mount.request('write', 'tidy', { tidy_acme: true, acme_account_safety_buffer: '720h', page_size: 1 });
    while ((await mount.runDue()).length > 0);
    return (await mount.request('read', 'tidy-status')).data?.['acme_account_deleted_count'];
  };
  mount.advance(29 * 24 * 3600_000);
  expect(await runTidy()).toBe(0);
  mount.advance(2 * 24 * 3600_000);
  expect(await runTidy()).toBe(1);
  expect(await unused.post(String(unused.kid))).toMatchObject(problem('accountDoesNotExist'));
  expect((await client.post(String(client.kid))).status).toBe(200);
  mount.advance(90 * 24 * 3600_000);
  expect(await runTidy()).toBe(1);
  client.kid = undefined;
  expect((await client.register()).status).toBe(201);
});

test('deletes expired orders, authorizations and nonces', async () => {
  const size = mount.state.size;
  await client.register();
  await client.post('new-order', dnsNames('a.example.com', 'b.example.com'));
  mount.advance(4 * 24 * 3600_000);
  while ((await mount.runDue()).length > 0);
  // After the orders expire, only two new storage entries remain: the account and its key thumbprint.
  expect(mount.state.size).toBe(size + 2);
});
