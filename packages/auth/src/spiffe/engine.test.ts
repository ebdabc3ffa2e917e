import { createPublicKey, randomBytes } from 'node:crypto';
import type { LoginGrant } from '@lockstep/contract/engine';
import { TimeMs } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import type { RequestNetworkOrigin } from '@lockstep/contract/network-origin';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import {
  caExtensions,
  createTestTrustDomain,
  signTestSvid,
  type TestSvid,
} from '@lockstep/spiffe/trust-domain.fixture';
import { SignJWT } from 'jose';
import { expect, onTestFinished, test } from 'vitest';
import { certificate, listenTls } from '../signed-token/tls-server.fixture.ts';
import { spiffeAuth } from './engine.ts';

const domain = createTestTrustDomain('example.org');
const foreign = createTestTrustDomain('other.org');
const id = 'spiffe://example.org/ns/Web';
const startMs = Date.now() + 3_600_000;
const nowSeconds = Math.floor(startMs / 1000);

function openMount(...chain: readonly TestSvid[]): Promise<EngineHarness> {
  const [leaf, ...authorities] = chain.map(({ der }) => der);
  return openMountFor({ address: '127.0.0.1', certificate: leaf, authorities });
}

async function openMountFor(from: RequestNetworkOrigin): Promise<EngineHarness> {
  const mount = tryEngine(spiffeAuth, { random: randomBytes, startMs, from });
  await mount.request('write', 'config', {
    trust_domain: 'spiffe://example.org',
    profile: 'static',
    bundle: domain.bundle,
    audience: 'lockstep',
  });
  await mount.request('write', 'role/web', { workload_id_patterns: 'ns/*', token_policies: 'web' });
  return mount;
}

const signJwt = (claims: object = {}, header: object = {}, key = domain.jwtKey): Promise<string> =>
  new SignJWT({ sub: id, aud: ['lockstep'], exp: nowSeconds + 600, ...claims })
    .setProtectedHeader({ alg: 'ES256', kid: 'k', ...header })
    .sign(key);

async function expectRefusal(login: Promise<LoginGrant>, reason: string): Promise<void> {
  await expect(login).rejects.toMatchObject({
    message: 'invalid SVID or role',
    reason: expect.stringContaining(reason),
  });
}

test.each<[string, () => Promise<string>]>([
  ['no "exp"', () => signJwt({ exp: undefined })],
  ['expired', () => signJwt({ exp: nowSeconds })],
  ['not valid yet', () => signJwt({ nbf: nowSeconds + 120 })],
  ['no audience', () => signJwt({ aud: 'lockstep2' })],
  ['no audience', () => signJwt({ aud: undefined })],
  ['"sub"', () => signJwt({ sub: 'spiffe://other.org/ns/web' })],
  ['"sub"', () => signJwt({ sub: 'spiffe://example.org/ns/../admin' })],
  ['"typ"', () => signJwt({}, { typ: 'at+jwt' })],
  ['not signed', () => signJwt({}, {}, foreign.jwtKey)],
  ['not signed', () => new SignJWT({ sub: id }).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(domain.bundle))],
  ['no role matches', () => signJwt({ sub: 'spiffe://example.org/ns' })],
])('refuses a JWT-SVID: %s', async (reason, sign) => {
  await expectRefusal((await openMount()).logIn('login', { jwt: await sign() }), reason);
});

test("accepts a delivery's unsigned SVID until its issuer ends, although a static bundle still has the key", async () => {
  const key = createPublicKey(domain.jwtKey);
  const impliedSvid = {
    spiffeId: id,
    audiences: ['lockstep'],
    links: [],
    mountPath: 'spiffe/',
    key,
    keyEndMs: startMs + 1,
  };
  const mount = await openMountFor({ address: '127.0.0.1', certificate: undefined, impliedSvid });
  expect(await mount.logIn('login', {})).toMatchObject({ alias: { name: id } });
  mount.advance(1);
  await expectRefusal(mount.logIn('login', {}), 'has expired');
});

test('refuses every JWT-SVID if no audience is configured', async () => {
  const mount = await openMount();
  await mount.request('write', 'config', { audience: [] });
  await expectRefusal(mount.logIn('login', { jwt: await signJwt() }), 'no audience');
});

test.each<[string, Parameters<typeof signTestSvid>]>([
  ['is a CA', [`URI:${id}`, domain.root, caExtensions]],
  ['is a CA', [`URI:${id}`, domain.root, ['keyUsage=digitalSignature,cRLSign']]],
  ['digitalSignature', [`URI:${id}`, domain.root, ['keyUsage=keyAgreement']]],
  ['exactly one URI', [`URI:${id},URI:spiffe://example.org/ns/admin`, domain.root]],
  ['exactly one URI', ['URI:spiffe://example.org', domain.root]],
  ['exactly one URI', ['DNS:example.org', domain.root]],
  ['not of the trust domain', ['URI:spiffe://other.org/ns/web', domain.root]],
  ['no valid chain', [`URI:${id}`, foreign.root]],
  ['no valid chain', [`URI:${id}`, domain.root, ['keyUsage=digitalSignature', 'extendedKeyUsage=serverAuth']]],
])('refuses an X.509-SVID: %s', async (reason, svid) => {
  await expectRefusal((await openMount(signTestSvid(...svid), foreign.root)).logIn('login', {}), reason);
});

test('gives both kinds of SVID the same alias, until they expire', async () => {
  const intermediate = signTestSvid('URI:spiffe://example.org', domain.root, caExtensions);
  const mount = await openMount(signTestSvid(`URI:${id}`, intermediate), intermediate);
  for (const fields of [{}, { type: 'cert', jwt: 'ignored' }, { role: 'WEB', jwt: await signJwt() }])
    expect(await mount.logIn('login', fields)).toMatchObject({
      alias: { name: id },
      tokenSettings: { policies: ['web'] },
    });
  await expect(mount.logIn('login', { type: 'jwt' })).rejects.toThrow('no SVID of type jwt');
  mount.advance(86_400_000);
  await expectRefusal(mount.logIn('login', {}), 'expired');
});

test('selects the role with the most specific pattern, as for policy paths', async () => {
  const mount = await openMount();
  const jwt = await signJwt({ sub: 'spiffe://example.org/a/b/c' });
  for (const [at, pattern] of ['*', '+/+/c', '/+/b/c', 'a/*', 'a/+/c', 'a/b*', 'a/b/c'].entries()) {
    await mount.request('write', `role/r${at}`, {
      workload_id_patterns: pattern === '*' ? ['*', 'a/+', 'a/b/c/*'] : pattern,
    });
    expect((await mount.logIn('login', { jwt })).metadata['role']).toBe(`r${at}`);
  }
  await expectRefusal(mount.logIn('login', { jwt, role: 'web' }), 'do not match');
});

test.each<[string, JsonObject, string]>([
  ['role/a', {}, 'workload_id_patterns is required'],
  ['role/a', { workload_id_patterns: id }, 'without the trust domain'],
  ['role/a', { workload_id_patterns: '*/a' }, '"*" must be last'],
  ['role/a', { workload_id_patterns: '/ns/*' }, 'role "web" already has'],
  ['config', { trust_domain: 'other.org' }, 'bundle is required'],
  ['config', { profile: 'local' }, 'mount is required'],
  ['config', { mount: 'spiffe' }, 'does not apply'],
])('refuses %s with %j', async (path, fields, message) => {
  await expect((await openMount()).request('write', path, fields)).rejects.toThrow(message);
});

test('renews a token only while its role accepts the ID', async () => {
  const mount = await openMount();
  const { payload } = await mount.logIn('login', { jwt: await signJwt() });
  const renew = () =>
    spiffeAuth.renew?.(mount.call(), { payload, issuedMs: TimeMs(startMs), expiresMs: 0, incrementSeconds: 0 });
  expect((await renew())?.login?.alias?.name).toBe(id);
  await mount.request('write', 'role/web', { workload_id_patterns: 'ns/web' });
  await expect(renew()).rejects.toThrow('no longer accepts');
});

test.each(['jwt', 'cert'])(
  'renews the token of a %s login only while the bundle has the key that signed',
  async (type) => {
    const mount = await openMount(signTestSvid(`URI:${id}`, domain.root));
    let { payload } = await mount.logIn('login', { type, jwt: await signJwt() });
    const renew = () =>
      spiffeAuth.renew?.(mount.call(), { payload, issuedMs: TimeMs(startMs), expiresMs: 0, incrementSeconds: 0 });
    const keys = [foreign, domain].flatMap(({ bundle }) => JSON.parse(bundle).keys);
    await mount.request('write', 'config', { bundle: JSON.stringify({ keys }) });
    payload = (await renew())?.login?.payload ?? Buffer.alloc(0);
    await renew();
    await mount.request('write', 'config', { bundle: foreign.bundle });
    await expect(renew()).rejects.toThrow('has left the trust bundle');
  },
);

test('follows the bundle of an endpoint', async () => {
  let served = domain.bundle;
  const server = await listenTls(async (_, response) => void response.end(served));
  onTestFinished(server.close);
  const mount = await openMount();
  const jwt = await signJwt();
  const config = {
    profile: 'https_web_bundle',
    endpoint_url: server.url,
    endpoint_root_ca_truststore_pem: certificate,
  };
  await mount.request('write', 'config', { ...config, defer_bundle_fetch: true });
  await expectRefusal(mount.logIn('login', { jwt }), 'no trust bundle');
  await mount.runDue();
  await mount.logIn('login', { jwt });
  served = foreign.bundle;
  mount.advance(30_000);
  await mount.runDue();
  await expectRefusal(mount.logIn('login', { jwt }), 'not signed');
});

test.each(['jwt', 'cert'])('refuses a %s login only if the SVID expires within a delayed clock step', async (type) => {
  const mount = await openMount(signTestSvid(`URI:${id}`, domain.root));
  const jwt = await signJwt();
  mount.setClockStep(60_000);
  await mount.logIn('login', { type, jwt });
  mount.setClockStep(86_400_000);
  await expect(mount.logIn('login', { type, jwt })).rejects.toMatchObject({ subcode: 'clock-step' });
});
