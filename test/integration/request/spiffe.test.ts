// The SPIFFE engine and auth method together, in a namespace of a real node.
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { createTestTrustDomain, signTestSvid } from '@lockstep/spiffe/trust-domain.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';

const { publicKey, privateKey } = generateKeyPairSync('ec', {
  namedCurve: 'P-256',
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
});
let node: TestNode;

type Fields = { readonly [name: string]: unknown };

async function write(path: string, body: Fields = {}): Promise<{ readonly [name: string]: string }> {
  return (await node.client.write<{ readonly [name: string]: string } | undefined>(path, body)) ?? {};
}

const mintJwt = async (name: string): Promise<string> =>
  (await write('team/spiffe/role/any/mintjwt', { audience: 'lockstep', workload: { name } }))['token'] ?? '';
const mintX509 = (name: string) =>
  write('team/spiffe/role/any/mintx509', { public_key: publicKey, workload: { name } });
const createAgent = (cert = '', key = privateKey): Agent => new Agent({ cert, key, ca: readFileSync(node.caFile) });

/** Logs in through `agent`, which offers its earlier TLS session on a new connection. */
function logIn(
  agent: Agent,
  mount = 'team/auth/spiffe',
  headers = {},
): Promise<{ status: number; entity: string; token: string; isResumed: boolean }> {
  return new Promise((resolve, reject) => {
    request(`${node.http}/v1/${mount}/login`, { method: 'POST', agent, headers }, (response) => {
      const isResumed = (response.socket as TLSSocket).isSessionReused();
      response.toArray().then((chunks) => {
        const { entity_id: entity, client_token: token = '' } = JSON.parse(chunks.join('')).auth ?? {};
        resolve({ status: response.statusCode ?? 0, entity, token, isResumed });
      }, reject);
    })
      .on('error', reject)
      .end();
  });
}

const logInWithJwt = (jwt: string, mount?: string) =>
  logIn(new Agent({ ca: readFileSync(node.caFile) }), mount, { authorization: `Bearer ${jwt}` });

async function enableLogin(namespace: string, path: string, domain: string): Promise<void> {
  await write(`${namespace}sys/auth/${path}`, { type: 'spiffe' });
  await write(`${namespace}auth/${path}/config`, {
    trust_domain: domain,
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await write(`${namespace}auth/${path}/role/all`, { workload_id_patterns: '*' });
}

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  await write('sys/namespaces/team');
  await write('team/sys/mounts/spiffe', { type: 'spiffe' });
  await write('team/spiffe/config', { trust_domain: 'example.org' });
  await write('team/spiffe/role/any', { template: '/{{workload.name}}', allowed_workloads: '*' });
  await enableLogin('team/', 'spiffe', 'example.org');
});
afterAll(() => node.close());

test('audits the ID, serial and expiry of an SVID, but not a token', async () => {
  const { serial_number, expiration } = await mintX509('audited');
  const jwt = await mintJwt('audited');
  const lines = node.audited.split('\n').filter((line) => line.includes('spiffe://example.org/audited'));
  expect(lines.map((line) => JSON.parse(line).response.data)).toMatchObject([
    { serial_number, expiration },
    { token: expect.stringMatching(/^hmac-/), expiration: expect.any(Number) },
  ]);
  expect(node.audited).not.toContain(jwt);
});

test("serves the bundle and discovery without a token, at the namespace's path", async () => {
  const { body } = await node.call('GET', 'team/spiffe/.well-known/openid-configuration', { token: '' });
  expect(body['issuer']).toBe(`${node.http}/v1/team/spiffe`);
  expect((await node.call('GET', 'team/spiffe/trust_bundle/web', { token: '' })).body).toMatchObject({
    keys: [{ use: 'x509-svid' }, { use: 'jwt-svid' }],
    spiffe_refresh_hint: 3600,
  });
});

test('renewed SVIDs of both kinds share one entity, which an ID in another case cannot use', async () => {
  const { status, entity } = await logIn(createAgent((await mintX509('web'))['certificate']));
  expect(status).toBe(200);
  expect(await logIn(createAgent((await mintX509('web'))['certificate']))).toMatchObject({ entity });
  expect(await logInWithJwt(await mintJwt('web'))).toMatchObject({ entity });
  expect(await logInWithJwt(await mintJwt('WEB'))).toMatchObject({ status: 403 });
  await write(`team/identity/entity/id/${entity}`, { disabled: true });
  expect(await logInWithJwt(await mintJwt('web'))).toMatchObject({ status: 403 });
});

test("an SVID's common name selects neither an entity nor a role of the cert method", async () => {
  await write('team/spiffe/role/named', { template: '/{{workload.name}}', allowed_workloads: '*', dns_names: 'admin' });
  const { text: certificate } = await node.call('GET', 'team/spiffe/trust_bundle/pem');
  await write('team/sys/auth/cert', { type: 'cert' });
  await write('team/auth/cert/certs/any', { certificate, allowed_dns_sans: 'admin' });
  const logInAs = async (name: string) => {
    const svid = await write('team/spiffe/role/named/mintx509', { public_key: publicKey, workload: { name } });
    return await logIn(createAgent(svid['certificate']), 'team/auth/cert');
  };
  const { body } = await node.call('GET', `team/identity/entity/id/${(await logInAs('a')).entity}`);
  expect(body).toMatchObject({ data: { aliases: [{ name: 'spiffe://example.org/a' }] } });
  await write('team/auth/cert/certs/any', { certificate, allowed_common_names: 'admin' });
  expect((await logInAs('a')).status).toBe(400);
});

test("a workload cannot revoke another's token by repeating its idempotency key", async () => {
  const logInAs = async (name: string) => {
    const headers = { authorization: `Bearer ${await mintJwt(name)}`, 'idempotency-key': 'shared-by-two-workloads' };
    return await logIn(new Agent({ ca: readFileSync(node.caFile) }), undefined, headers);
  };
  for (const { token } of [await logInAs('first'), await logInAs('second')])
    expect((await node.call('GET', 'team/auth/token/lookup-self', { token })).status).toBe(200);
});

test("a login cannot use another namespace's bundle", async () => {
  await enableLogin('', 'spiffe', 'example.org');
  for (const mount of ['spiffe', 'team/spiffe']) {
    await write('auth/spiffe/config', { mount });
    expect(await logInWithJwt(await mintJwt('other'), 'auth/spiffe')).toMatchObject({ status: 400 });
  }
});

test('a federated root signs only for its own domain, and only while it is federated', async () => {
  const { root, bundle } = createTestTrustDomain('other.org');
  const logInAs = async (uri: string, mount: string): Promise<number> => {
    const { pem, key } = signTestSvid(`URI:${uri}`, root);
    return (await logIn(createAgent(pem, key), `team/auth/${mount}`)).status;
  };
  const own = await node.call('POST', 'team/spiffe/federation/example.org', { body: { profile: 'static', bundle } });
  expect(own.text).toContain('own trust domain');
  await write('team/spiffe/federation/other.org', { profile: 'static', bundle });
  await enableLogin('team/', 'partner', 'other.org');
  expect(await logInAs('spiffe://other.org/api', 'partner')).toBe(200);
  for (const mount of ['spiffe', 'partner']) expect(await logInAs('spiffe://example.org/api', mount)).toBe(400);
  const published = (await node.call('GET', 'team/spiffe/trust_bundle/web')).body;
  expect(published['keys']).toHaveLength(2);
  expect((await node.call('GET', 'team/spiffe/trust_bundle/map')).body['data']).toEqual({
    trust_domains: { 'example.org': published, 'other.org': JSON.parse(bundle) },
  });
  await node.call('DELETE', 'team/spiffe/federation/other.org');
  expect(await logInAs('spiffe://other.org/api', 'partner')).toBe(400);
});

test("a federation's timer obeys the namespace's address rules", async () => {
  await write('team/spiffe/federation/far.org', { endpoint_url: 'https://127.0.0.1:1', defer_bundle_fetch: true });
  await waitUntil(async () =>
    (await node.call('GET', 'team/spiffe/federation/far.org')).text.includes('may not connect'),
  );
});

test("an operator can revoke all of the mount's tokens after a compromise", async () => {
  const { token } = await logInWithJwt(await mintJwt('forged'));
  const post = async (path: string): Promise<number> =>
    (await node.call('POST', `team/auth/token/${path}`, { token })).status;
  expect(await post('renew-self')).toBe(200);
  await write('team/spiffe/rotation/taint');
  expect(await post('renew-self')).toBe(400);
  await write('team/sys/leases/revoke-prefix/auth/spiffe/login');
  expect(await post('renew-self')).toBe(403);
});

test('neither a TLS session nor an open connection outlasts the bundle that accepted its SVID', async () => {
  const { certificate } = await mintX509('resumed');
  const reconnecting = createAgent(certificate);
  const connected = new Agent({ ...reconnecting.options, keepAlive: true });
  for (const agent of [reconnecting, connected]) expect(await logIn(agent)).toMatchObject({ status: 200 });
  await write('team/spiffe/rotation/taint');
  for (const agent of [reconnecting, connected])
    expect(await logIn(agent)).toMatchObject({ status: 400, isResumed: false });
  connected.destroy();
});

/** Creates a namespace with a SPIFFE mount below a PKI mount, and a login for it. */
async function createChildMount(name: string): Promise<void> {
  await write(`sys/namespaces/${name}`);
  for (const type of ['pki', 'spiffe']) await write(`${name}/sys/mounts/${type}`, { type });
  await write(`${name}/pki/root/generate/internal`, { common_name: 'Root', key_type: 'ec', ttl: '144h' });
  await write(`${name}/pki/delegations/a`, { mount: 'spiffe', common_name: 'Workloads', max_ttl: '48h' });
  await write(`${name}/spiffe/config`, { trust_domain: 'example.org', parent: 'pki', jwt_signing_algorithm: 'ES256' });
  await write(`${name}/spiffe/role/web`, { template: '/web' });
  await enableLogin(`${name}/`, 'spiffe', 'example.org');
}

test("below a parent, only the mount's own CAs log in, and a taint ends that at once", async () => {
  await createChildMount('fleet');
  const mint = () => write('fleet/spiffe/role/web/mintx509', { public_key: publicKey });
  const logInWith = (svid: { readonly [name: string]: string }) =>
    logIn(createAgent(svid['certificate'], svid['private_key']), 'fleet/auth/spiffe');
  const stolen = await mint();
  const { token } = await logInWith(stolen);
  expect((await node.call('POST', 'fleet/auth/token/renew-self', { token })).status).toBe(200);
  await write('fleet/spiffe/rotation/taint');
  expect(await logInWith(stolen)).toMatchObject({ status: 400 });
  expect((await node.call('POST', 'fleet/auth/token/renew-self', { token })).status).toBe(400);
  expect(await logInWith(await mint())).toMatchObject({ status: 200 });
  await write('fleet/pki/roles/any', { key_type: 'ec', require_cn: false, allowed_uri_sans: '*', ttl: '1h' });
  const signedByParent = await write('fleet/pki/issue/any', { uri_sans: 'spiffe://example.org/web' });
  expect(await logInWith(signedByParent)).toMatchObject({ status: 400 });
});

test.each<[string, (serial: string) => readonly [string, { readonly [name: string]: string }]]>([
  ['revoked', (serial_number) => ['pki/revoke', { serial_number }]],
  ['root-revoked', () => ['pki/issuer/default/revoke', {}]],
  ['root-tainted', () => ['pki/rotation/taint', { issuer_ref: 'default', grace_period: '0' }]],
  ['tainted', () => ['spiffe/rotation/taint', {}]],
])('a CA that is %s stops logging in at once, also without its delegation', async (name, buildRequest) => {
  await createChildMount(name);
  await write(`${name}/pki/config/rotation`, { enabled: true, ttl: '144h' });
  const { certificate = '' } = await write(`${name}/spiffe/role/web/mintx509`, { public_key: publicKey });
  const logInAgain = () => logIn(createAgent(certificate), `${name}/auth/spiffe`);
  await node.call('DELETE', `${name}/pki/delegations/a`, { token: node.rootToken });
  expect(await logInAgain()).toMatchObject({ status: 200 });
  const { serialNumber } = new X509Certificate(certificate.slice(certificate.lastIndexOf('-----BEGIN')));
  const [path, fields] = buildRequest(serialNumber.replace(/..\B/g, '$&:'));
  await write(`${name}/${path}`, fields);
  expect(await logInAgain()).toMatchObject({ status: 400 });
});

test('a login takes the JWT-SVID from Authorization, also beside X-Vault-Token', async () => {
  const headers = { authorization: `Bearer ${await mintJwt('renewing')}`, 'x-vault-token': node.rootToken };
  expect(await logIn(new Agent({ ca: readFileSync(node.caFile) }), undefined, headers)).toMatchObject({ status: 200 });
});
