import { Client, credentials as grpcCredentials, Metadata } from '@grpc/grpc-js';
import { readFileSync } from 'node:fs';
import {
  directCallbackUri,
  redirectUri,
  startProvider,
  testClient,
  type TestProvider,
} from '@lockstep/auth/jwt/provider.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { acmeMountUrl, exportJwk, generateAccountKey, signJws } from '@lockstep/engine-pki/acme/acme-client.fixture';
import { getServiceDefinition, loadProtos } from '@lockstep/server/listeners/grpc/protos';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import type { TestCallOptions, TestResponse } from '../../../support/test-client.ts';
import { joinWithInvitation } from '../recovery/single-use.fixture.ts';

// Races every pair of requests that can spend a single-use credential, at two different nodes of three.
type Body = { readonly [name: string]: unknown };
type Options = Pick<TestCallOptions, 'token' | 'body' | 'headers'>;
/** Tries to spend a credential at a node, and returns whether it was accepted. `side` tells the two requests apart. */
type Spend<Credential> = (node: TestNode, credential: Credential, side: 0 | 1) => Promise<boolean>;

/** The nodes of each round. Each request goes to the leader and to both followers. */
const rounds = [
  [0, 1],
  [1, 2],
  [2, 0],
] as const;
const periodMs = 600_000;
const wrapped = { 'X-Vault-Wrap-TTL': '5m' };
const agent = new HttpClient();
const protos = loadProtos();
const grpcClients = new Map<TestNode, Client>();
let cluster: TestCluster;
let provider: TestProvider;
let methodId: string;
let mfaAccessor: string;
let nameCount = 0;

const send = (node: TestNode, method: string, path: string, options: Options = {}): Promise<TestResponse> =>
  node.call(method, path, { token: '', agent, ...options });

/** Sends a write as root, and returns the text at a dotted path of its response. */
async function write(path: string, body: Body = {}, field = '', headers = {}): Promise<string> {
  const response = await send(cluster.nodes[0]!, 'POST', path, { token: cluster.rootToken, body, headers });
  expect(response.status, `${path}: ${response.text}`).toBeLessThan(300);
  return String(getAt(response.body, field));
}

/** Returns whether a request succeeds. The loser of a race must get a definite refusal. */
async function isAccepted(...request: Parameters<typeof send>): Promise<boolean> {
  const { status, text } = await send(...request);
  expect([200, 201, 204, 400, 401, 403], text).toContain(status);
  return status < 300;
}

function isAcceptedOverGrpc(node: TestNode, rpc: string, message: Body, token = ''): Promise<boolean> {
  const [service = '', name = ''] = rpc.split('/');
  const { path, requestSerialize, responseDeserialize } = getServiceDefinition(protos, `lockstep.${service}`)[name]!;
  const metadata = new Metadata();
  if (token !== '') metadata.set('x-vault-token', token);
  return new Promise((resolve) => {
    grpcClients
      .get(node)!
      .makeUnaryRequest(path, requestSerialize, responseDeserialize, message, metadata, (error) =>
        resolve(error === null),
      );
  });
}

function raceEveryPair<Credential>(
  name: string,
  issue: () => Promise<Credential>,
  ways: { readonly [name: string]: Spend<Credential> },
): void {
  const names = Object.keys(ways);
  const pairs = names.flatMap((first, index) => names.slice(index).map((second) => [first, second] as const));
  describe(name, () => {
    test.concurrent.each(pairs)('is spent by exactly one of %s and %s', async (first, second) => {
      for (const [left, right] of rounds) {
        const credential = await issue();
        const results = await Promise.all([
          ways[first]!(cluster.nodes[left]!, credential, 0),
          ways[second]!(cluster.nodes[right]!, credential, 1),
        ]);
        expect(results.filter(Boolean)).toHaveLength(1);
      }
    });
  });
}

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  provider = await startProvider();
  const tls = grpcCredentials.createSsl(readFileSync(cluster.caFile));
  for (const node of cluster.nodes) {
    await node.waitUntilReady();
    grpcClients.set(node, new Client(node.grpc, tls, { 'grpc.ssl_target_name_override': 'localhost' }));
    expect(await isAcceptedOverGrpc(node, 'auth.v1.TokenService/LookupSelf', {}, cluster.rootToken)).toBe(true);
  }
  await write('secret/data/app', { data: { a: 'b' } });
  await write('sys/policies/acl/all', { policy: 'path "*" { capabilities = ["create", "read", "update", "sudo"] }' });
  for (const type of ['ssh', 'totp', 'pki']) await write(`sys/mounts/${type}`, { type });
  await write('ssh/roles/otp', { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' });
  await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec' });
  await write('pki/config/cluster', { path: acmeMountUrl });
  await write('pki/config/acme', { enabled: true });
  await enableLogins();
});

afterAll(async () => {
  for (const client of grpcClients.values()) client.close();
  agent.destroy();
  await Promise.all([cluster.close(), provider.close()]);
});

async function enableLogins(): Promise<void> {
  for (const path of ['approle', 'mfa']) await write(`sys/auth/${path}`, { type: 'approle' });
  await write('auth/approle/role/web', { role_id: 'web', secret_id_num_uses: 1 });
  mfaAccessor = String(getAt((await cluster.nodes[0]!.call('GET', 'sys/auth')).body, 'data.mfa/.accessor'));
  const method = { issuer: 'Acme', period: periodMs / 1_000, qr_size: 0 };
  methodId = await write('identity/mfa/method/totp', method, 'data.method_id');
  await write('identity/mfa/login-enforcement/mfa', { mfa_method_ids: [methodId], auth_method_accessors: mfaAccessor });
  await write('sys/auth/oidc', { type: 'oidc' });
  await write('auth/oidc/config', {
    oidc_discovery_url: provider.url,
    oidc_discovery_ca_pem: certificate,
    oidc_client_id: testClient.id,
    oidc_client_secret: testClient.secret,
  });
  const role = { user_claim: 'sub', allowed_redirect_uris: [redirectUri, directCallbackUri] };
  for (const mode of ['client', 'direct']) await write(`auth/oidc/role/${mode}`, { ...role, callback_mode: mode });
}

const asRoot = (body: Body): Options => ({ token: cluster.rootToken, body });
raceEveryPair('a wrapping token', () => write('sys/wrapping/wrap', { a: 'b' }, 'wrap_info.token', wrapped), {
  'unwrap as the caller': (node, token) => isAccepted(node, 'POST', 'sys/wrapping/unwrap', { token }),
  'a wrapped unwrap': (node, token) => isAccepted(node, 'POST', 'sys/wrapping/unwrap', { token, headers: wrapped }),
  'unwrap in the body': (node, token) => isAccepted(node, 'POST', 'sys/wrapping/unwrap', asRoot({ token })),
  rewrap: (node, token) => isAccepted(node, 'POST', 'sys/wrapping/rewrap', asRoot({ token })),
  'cubbyhole/response': (node, token) => isAccepted(node, 'GET', 'cubbyhole/response', { token }),
  'gRPC Unwrap': (node, token) => isAcceptedOverGrpc(node, 'sys.v1.WrappingService/Unwrap', {}, token),
});

const tokenRequests: readonly (readonly [string, string, Options?])[] = [
  ['GET', 'secret/data/app'],
  ['POST', 'secret/data/app', { body: { data: { a: 'c' } } }],
  ['POST', 'cubbyhole/note', { body: { a: 'b' } }],
  ['POST', 'sys/wrapping/wrap', { body: { a: 'b' }, headers: wrapped }],
  ['POST', 'auth/token/revoke-self'],
  // These two are node-local routes.
  ['GET', 'sys/loggers'],
  ['POST', 'sys/loggers', { body: { level: 'info' } }],
];
raceEveryPair(
  'a token with one use',
  () => write('auth/token/create', { policies: ['all'], num_uses: 1 }, 'auth.client_token'),
  {
    ...Object.fromEntries(
      tokenRequests.map(([method, path, options]): [string, Spend<string>] => [
        `${method} ${path}`,
        (node, token) => isAccepted(node, method, path, { ...options, token }),
      ]),
    ),
    'gRPC LookupSelf': (node, token) => isAcceptedOverGrpc(node, 'auth.v1.TokenService/LookupSelf', {}, token),
  },
);

raceEveryPair(
  'a secret ID with one use',
  async () => ({ role_id: 'web', secret_id: await write('auth/approle/role/web/secret-id', {}, 'data.secret_id') }),
  {
    'a login': (node, body) => isAccepted(node, 'POST', 'auth/approle/login', { body }),
    'a wrapped login': (node, body) => isAccepted(node, 'POST', 'auth/approle/login', { body, headers: wrapped }),
    'an idempotent login': (node, body, side) =>
      isAccepted(node, 'POST', 'auth/approle/login', { body, headers: { 'Idempotency-Key': `key-${side}` } }),
    'gRPC AppRoleLogin': (node, body) => isAcceptedOverGrpc(node, 'auth.v1.LoginService/AppRoleLogin', body),
  },
);

raceEveryPair('an SSH one-time password', () => write('ssh/creds/otp', { ip: '127.0.0.1' }, 'data.key'), {
  verify: (node, otp) => isAccepted(node, 'POST', 'ssh/verify', { body: { otp } }),
});

raceEveryPair(
  'a TOTP code',
  async () => {
    const name = `key-${++nameCount}`;
    const key = { generate: true, issuer: 'Acme', account_name: name, period: periodMs / 1_000, qr_size: 0 };
    return { name, code: computePasscode(await write(`totp/keys/${name}`, key, 'data.url')) };
  },
  {
    validation: async (node, { name, code }) =>
      getAt((await send(node, 'POST', `totp/code/${name}`, asRoot({ code }))).body, 'data.valid') === true,
  },
);

/** Enrolls a new client. Returns two of its pending logins, and two codes that are both valid. */
async function createMfaClient() {
  const name = `client-${++nameCount}`;
  await write(`auth/mfa/role/${name}`, { role_id: name, bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' });
  const entity_id = await write('identity/entity', { name }, 'data.id');
  await write('identity/entity-alias', { name, canonical_id: entity_id, mount_accessor: mfaAccessor });
  const url = await write('identity/mfa/method/totp/admin-generate', { method_id: methodId, entity_id }, 'data.url');
  const body = { role_id: name };
  const begin = (): Promise<string> => write('auth/mfa/login', body, 'auth.mfa_requirement.mfa_request_id');
  const codes = [computePasscode(url), computePasscode(url, Date.now() + periodMs)] as const;
  return { body, codes, ids: [await begin(), await begin()] as const };
}

const validate = (node: TestNode, id: string, code: string): Promise<boolean> =>
  isAccepted(node, 'POST', 'sys/mfa/validate', { body: { mfa_request_id: id, mfa_payload: { [methodId]: [code] } } });

raceEveryPair('an MFA passcode', createMfaClient, {
  validation: (node, { ids, codes }, side) => validate(node, ids[side], codes[0]),
  'a login with the header': (node, { body, codes }) =>
    isAccepted(node, 'POST', 'auth/mfa/login', { body, headers: { 'X-Vault-MFA': `${methodId}:${codes[0]}` } }),
});

raceEveryPair('a pending login', createMfaClient, {
  validation: (node, { ids, codes }, side) => validate(node, ids[0], codes[side]),
});

/** Starts an OIDC login. Each side gets its own authorization code, so that the provider cannot decide the race. */
async function beginOidcLogin(role: string, redirect_uri: string) {
  const client_nonce = 'mine';
  const url = await write('auth/oidc/oidc/auth_url', { role, redirect_uri, client_nonce }, 'data.auth_url');
  const authorize = async () => ({ ...Object.fromEntries((await provider.browse(url)).searchParams), client_nonce });
  return [await authorize(), await authorize()] as const;
}

async function beginDirectLogin() {
  const callbacks = await beginOidcLogin('direct', directCallbackUri);
  const page = await send(cluster.nodes[0]!, 'POST', 'auth/oidc/oidc/callback', { body: callbacks[0] });
  const confirmation = /name="confirmation" value="([\w-]+)"/.exec(page.text)?.[1];
  return callbacks.map((callback) => ({ ...callback, confirmation }));
}

raceEveryPair('an OIDC state', () => beginOidcLogin('client', redirectUri), {
  'GET oidc/callback': (node, callbacks, side) =>
    isAccepted(node, 'GET', `auth/oidc/oidc/callback?${new URLSearchParams(callbacks[side]).toString()}`),
  'POST oidc/callback': (node, callbacks, side) =>
    isAccepted(node, 'POST', 'auth/oidc/oidc/callback', { body: callbacks[side] }),
});

raceEveryPair('the OIDC state of a direct login', beginDirectLogin, {
  'a confirmation': (node, callbacks, side) =>
    isAccepted(node, 'POST', 'auth/oidc/oidc/callback', { body: callbacks[side]! }),
});

raceEveryPair(
  'a confirmed OIDC login',
  async () => {
    const [callback] = await beginDirectLogin();
    await write('auth/oidc/oidc/callback', callback);
    return callback!;
  },
  { 'a poll': (node, body) => isAccepted(node, 'POST', 'auth/oidc/oidc/poll', { body }) },
);

/** Returns a token request with a new authorization code of the cluster's own provider. */
async function authorizeApplication(): Promise<Body> {
  const path = 'identity/oidc/client/wiki';
  await write(path, { redirect_uris: redirectUri, assignments: 'allow_all' });
  const { client_id, client_secret } = await cluster.first.data('GET', path);
  const secret_id = await write('auth/approle/role/web/secret-id', {}, 'data.secret_id');
  const token = await write('auth/approle/login', { role_id: 'web', secret_id }, 'auth.client_token');
  const client = { client_id, redirect_uri: redirectUri };
  const request = { token, body: { ...client, response_type: 'code', scope: 'openid' } };
  const { body } = await send(cluster.first, 'POST', 'identity/oidc/provider/default/authorize', request);
  return { ...client, client_secret, grant_type: 'authorization_code', code: body['code'] };
}

raceEveryPair("the OIDC provider's code", authorizeApplication, {
  'a token request': (node, body) => isAccepted(node, 'POST', 'identity/oidc/provider/default/token', { body }),
});

async function getAcmeNonce(): Promise<string> {
  const url = new URL('/v1/pki/acme/new-nonce', cluster.nodes[0]!.http);
  const ca = readFileSync(cluster.caFile, 'utf8');
  const { headers } = await agent.request(url, {
    method: 'GET',
    ca,
    signal: AbortSignal.timeout(60_000),
    responseBytesMax: 1_024,
  });
  return String(headers['replay-nonce']);
}

/** Registers a new account key. */
function registerAcmeAccount(node: TestNode, nonce: string, binding?: Body): Promise<boolean> {
  const key = generateAccountKey();
  const url = `${acmeMountUrl}/acme/new-account`;
  const jwk = exportJwk(key);
  const macKey = Buffer.from(String(binding?.['key']), 'base64url');
  const payload = binding && {
    externalAccountBinding: signJws({ alg: 'HS256', kid: binding['id'], url }, jwk, macKey),
  };
  const body = signJws({ alg: 'ES256', nonce, url, jwk }, payload ?? {}, key);
  return isAccepted(node, 'POST', 'pki/acme/new-account', { body });
}

raceEveryPair('an ACME nonce', getAcmeNonce, { 'new-account': (node, nonce) => registerAcmeAccount(node, nonce) });

raceEveryPair(
  'an ACME external account binding',
  async () => ({
    binding: (await cluster.nodes[0]!.call('POST', 'pki/acme/new-eab', { body: {} })).body['data'] as Body,
    nonces: [await getAcmeNonce(), await getAcmeNonce()] as const,
  }),
  { 'new-account': (node, { binding, nonces }, side) => registerAcmeAccount(node, nonces[side], binding) },
);

raceEveryPair('a join invitation', () => write('sys/cluster/invite', {}, 'data.token'), {
  admission: async (node, invitation) =>
    (await joinWithInvitation(node.client.with({ token: '' }), invitation, 100 + ++nameCount)).status === 200,
});
