// One node whose wall clock steps forward while its monotonic clock does not, as after the pause of a virtual machine.
import { generateKeyPairSync, sign } from 'node:crypto';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';

type Request = Parameters<TestNode['call']>;

const stepMs = 72 * 3_600_000;
const jwtKeys = generateKeyPairSync('ed25519');
const redirect = { redirect_uri: 'https://app.example/callback' };
let node: TestNode;
let userToken: string;

const post = (path: string, body = {}, options: Request[2] = {}): Request => ['POST', path, { body, ...options }];
const write = (path: string, body = {}) => node.data('POST', path, body);

async function read(field: string, request: Request): Promise<string> {
  const { status, text, body } = await node.call(...request);
  expect(status, text).toBe(200);
  return String(getAt(body, field));
}

beforeAll(async () => {
  node = await startTestNode();
  for (const type of ['pki', 'ssh', 'spiffe', 'totp']) await write(`sys/mounts/${type}`, { type });
  for (const type of ['approle', 'jwt', 'userpass']) await write(`sys/auth/${type}`, { type });
  await write('sys/policies/acl/user', { policy: 'path "identity/oidc/*" { capabilities = ["read"] }' });
  await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '700h' });
  await write('pki/roles/web', { allow_any_name: true, key_type: 'ec' });
  await write('ssh/config/ca', { key_type: 'ed25519' });
  await write('ssh/roles/ca', { key_type: 'ca', allow_user_certificates: true, allowed_users: '*', default_user: 'a' });
  await write('ssh/roles/otp', { key_type: 'otp', default_user: 'a', cidr_list: '127.0.0.0/8' });
  await write('spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  await write('spiffe/role/web', { template: '{"sub":"web"}' });
  const pem = jwtKeys.publicKey.export({ type: 'spki', format: 'pem' });
  await write('auth/jwt/config', { jwt_validation_pubkeys: [pem], jwt_supported_algs: ['EdDSA'] });
  await write('auth/jwt/role/a', { role_type: 'jwt', user_claim: 'sub', bound_subject: 'a', token_policies: 'user' });
  await write('identity/oidc/key/a', { algorithm: 'ES256', verification_ttl: '200h', allowed_client_ids: '*' });
  await write('identity/oidc/client/a', {
    key: 'a',
    assignments: 'allow_all',
    redirect_uris: redirect.redirect_uri,
    id_token_ttl: '100h',
    access_token_ttl: '100h',
  });
  userToken = await read('auth.client_token', logInWithJwt(1));
});
afterEach(() => {
  node.clockErrorMs = 0;
});
afterAll(() => node.close());

function logInWithJwt(hours: number, issuedMs = Date.now()): Request {
  const iat = Math.floor(issuedMs / 1000);
  const parts = [{ alg: 'EdDSA' }, { sub: 'a', iat, exp: iat + hours * 3600 }];
  const input = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const jwt = `${input}.${sign(null, Buffer.from(input), jwtKeys.privateKey).toString('base64url')}`;
  return post('auth/jwt/login', { role: 'a', jwt });
}

async function logInWithSecretId(ttls: {
  readonly token_ttl: string;
  readonly secret_id_ttl: string;
}): Promise<Request> {
  const name = ttls.token_ttl + ttls.secret_id_ttl;
  await write(`auth/approle/role/${name}`, { ...ttls, role_id: name, secret_id_num_uses: 1 });
  const secretId = await read('data.secret_id', post(`auth/approle/role/${name}/secret-id`));
  return post('auth/approle/login', { role_id: name, secret_id: secretId });
}

async function requestIdentityToken(ttl: string): Promise<Request> {
  await write(`identity/oidc/role/${ttl}`, { key: 'a', ttl });
  return ['GET', `identity/oidc/token/${ttl}`, { token: userToken }];
}

async function requestCode(): Promise<Request> {
  const clientId = await read('data.client_id', ['GET', 'identity/oidc/client/a']);
  const query = new URLSearchParams({
    ...redirect,
    client_id: clientId,
    scope: 'openid',
    response_type: 'code',
    state: 's',
    nonce: 'n',
  });
  return ['GET', `identity/oidc/provider/default/authorize?${query.toString()}`, { token: userToken }];
}

async function redeemCode(): Promise<Request> {
  const { client_id, client_secret } = await node.data('GET', 'identity/oidc/client/a');
  const code = await read('code', await requestCode());
  return post('identity/oidc/provider/default/token', {
    ...redirect,
    client_id,
    client_secret,
    code,
    grant_type: 'authorization_code',
  });
}

async function logInWithPasscode(): Promise<Request> {
  const password = { password: 'correct horse battery' };
  await write('auth/userpass/users/a', password);
  const entity = await read('auth.entity_id', post('auth/userpass/login/a', password));
  const method = await read('data.method_id', post('identity/mfa/method/totp', { issuer: 'a' }));
  const url = await read(
    'data.url',
    post('identity/mfa/method/totp/admin-generate', { method_id: method, entity_id: entity }),
  );
  await write('identity/mfa/login-enforcement/a', { mfa_method_ids: [method], identity_entity_ids: [entity] });
  return post('auth/userpass/login/a', password, { headers: { 'x-vault-mfa': `${method}:${computePasscode(url)}` } });
}

async function checkTotpCode(): Promise<Request> {
  const url = await read('data.url', post('totp/keys/a', { generate: true, issuer: 'a', account_name: 'a' }));
  return post('totp/code/a', { code: computePasscode(url) });
}

const createToken = (ttl: string, more = {}): Promise<string> =>
  read('auth.client_token', post('auth/token/create', { ttl, policies: ['default'], ...more }));
const useToken = (token: string, path = 'auth/token/lookup-self'): Request => ['GET', path, { token }];
const withWrapping = (ttl: string) => ({ headers: { 'x-vault-wrap-ttl': ttl } });
const wrap = (ttl: string): Request => post('sys/wrapping/wrap', { a: 'b' }, withWrapping(ttl));

const createRoot = (ttl: string, field: string): Promise<string> =>
  read(`data.${field}`, post('pki/root/generate/internal', { common_name: 'Other', key_type: 'ec', ttl }));

async function issueBeyondIssuer(issuerTtl: string): Promise<Request> {
  const issuer = `pki/issuer/${await createRoot(issuerTtl, 'issuer_id')}`;
  await write(issuer, { leaf_not_after_behavior: 'permit' });
  return post(`${issuer}/issue/web`, { common_name: 'web', ttl: '200h' });
}

async function refreshGrant(ttl: string): Promise<Request> {
  await write('identity/oidc/client/a', { refresh_token_ttl: ttl });
  const { client_id, client_secret } = await node.data('GET', 'identity/oidc/client/a');
  const grant = { grant_type: 'refresh_token', refresh_token: await read('refresh_token', await redeemCode()) };
  return post('identity/oidc/provider/default/token', { client_id, client_secret, ...grant });
}

async function useChildToken(parentTtl: string): Promise<Request> {
  const token = await createToken(parentTtl, { policies: ['root'] });
  return useToken(await read('auth.client_token', post('auth/token/create', { ttl: '200h' }, { token })));
}

/** The request must fail during the step, and succeed after its correction. It has then spent nothing. */
async function expectRefusalDuringStep(request: Request): Promise<void> {
  node.clockErrorMs = stepMs;
  expect(await node.call(...request)).toMatchObject({
    status: 503,
    text: expect.stringContaining('lockstep time accept'),
  });
  node.clockErrorMs = 0;
  await read('data', request);
}

test.each<readonly [string, (ttl: string) => Request | Promise<Request>]>([
  ['a token', async (ttl) => useToken(await createToken(ttl, { num_uses: 1 }))],
  ['a batch token', async (ttl) => useToken(await createToken(ttl, { type: 'batch' }))],
  [
    "a token in the CLI's mount lookup",
    async (ttl) => useToken(await createToken(ttl), 'sys/internal/ui/mounts/cubbyhole'),
  ],
  [
    'a token on a node-local route',
    async (ttl) => useToken(await createToken(ttl, { policies: ['root'] }), 'sys/key-status'),
  ],
  ['a token that is looked up', async (ttl) => post('auth/token/lookup', { token: await createToken(ttl) })],
  [
    'a token that is renewed',
    async (ttl) => post('auth/token/renew', { token: await createToken(ttl), increment: '200h' }),
  ],
  ['the parent of a token', useChildToken],
  ['a refresh token', refreshGrant],
  ['a renewal', async (increment) => post('auth/token/renew', { token: await createToken('200h'), increment })],
  ['a wrapping token', async (ttl) => post('sys/wrapping/unwrap', { token: await read('wrap_info.token', wrap(ttl)) })],
  ['a secret ID', (ttl) => logInWithSecretId({ secret_id_ttl: ttl, token_ttl: '200h' })],
  ['a JWT', (ttl) => logInWithJwt(Number.parseInt(ttl, 10))],
  [
    'an identity token',
    async (ttl) =>
      post('identity/oidc/introspect', { token: await read('data.token', await requestIdentityToken(ttl)) }),
  ],
  ['a new token', (ttl) => post('auth/token/create', { ttl })],
  ["a login's token", (ttl) => logInWithSecretId({ secret_id_ttl: '200h', token_ttl: ttl })],
  ['a new wrapping token', wrap],
  ['a new secret ID', (ttl) => write('auth/approle/role/a').then(() => post('auth/approle/role/a/secret-id', { ttl }))],
  ['a new identity token', requestIdentityToken],
  ['a new certificate', (ttl) => post('pki/issue/web', { common_name: 'web', ttl })],
  ['a new root CA', (ttl) => post('pki/root/generate/internal', { common_name: ttl, key_type: 'ec', ttl })],
  [
    'a cross-signed CA',
    async (ttl) => post('pki/root/sign-self-issued', { certificate: await createRoot(ttl, 'certificate') }),
  ],
  ['the issuer of a new certificate', issueBeyondIssuer],
  ['a new SSH certificate', (ttl) => post('ssh/issue/ca', { key_type: 'ed25519', ttl })],
])('refuses %s only if it expires within the step', async (_, prepare) => {
  const short = await prepare('1h');
  const long = await prepare('100h');
  node.clockErrorMs = stepMs;
  await read('data', long);
  await expectRefusalDuringStep(short);
});

const createOtp = post('ssh/creds/otp', { ip: '127.0.0.1' });

test.each<readonly [string, () => Request | Promise<Request>]>([
  ['a new OIDC code', requestCode],
  ['an OIDC code', redeemCode],
  ['a TOTP code', checkTotpCode],
  ['an MFA passcode', logInWithPasscode],
  ['a new JWT-SVID', () => post('spiffe/role/web/mintjwt', { audience: 'a' })],
  ['a new lease', () => write('sys/mounts/ssh/tune', { default_lease_ttl: '1h' }).then(() => createOtp)],
  ['an SSH one-time password', async () => post('ssh/verify', { otp: await read('data.key', createOtp) })],
])('refuses %s', async (_, prepare) => await expectRefusalDuringStep(await prepare()));

test('tells a JWT that is valid only after the step from one that is valid at neither time', async () => {
  node.clockErrorMs = stepMs;
  expect((await node.call(...logInWithJwt(1, Date.now() + stepMs))).status).toBe(503);
  expect((await node.call(...logInWithJwt(1, Date.now() - stepMs))).status).toBe(400);
});

test('ignores an affected token in a login, and revokes it', async () => {
  const token = await createToken('1h');
  const [method, path, options] = logInWithJwt(100);
  node.clockErrorMs = stepMs;
  await read('auth', [method, path, { ...options, token }]);
  await write('auth/token/revoke', { token });
  expect((await node.call(...useToken(token))).status).toBe(403);
});

test('lets an affected token revoke itself', async () => {
  const token = await createToken('1h');
  node.clockErrorMs = stepMs;
  expect((await node.call(...post('auth/token/revoke-self', {}, { token }))).status).toBe(204);
  node.clockErrorMs = 0;
  expect((await node.call(...useToken(token))).status).toBe(403);
});

test('sends no event of the step to a subscriber with an affected token', async () => {
  await write('sys/mounts/kv', { type: 'kv' });
  const subscriber = await subscribeToEvents(node, 'kv*', await createToken('1h', { policies: ['root'] }));
  await write('kv/before', { a: 'b' });
  await subscriber.next();
  node.clockErrorMs = stepMs;
  await write('kv/during', { a: 'b' });
  await expect(subscriber.next()).rejects.toThrow('stepped forward');
});
