// A thief tries to separate its access from the principal that an operator will contain.
import { createPublicKey, createSign } from 'node:crypto';
import type { ContainmentStatus } from '@lockstep/reports/containment-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { UseSweeper } from '@lockstep/server/features/access/inventory/uses/use-sweeper';
import {
  enrollAppRole,
  hasValidToken,
  keyPair,
  lookUpSelf,
  mintJwt,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import {
  containPrincipal,
  listPaths,
  readContainmentStatus,
  startContainment,
  waitForScan,
} from './containment.fixture.ts';

const node = await startTestNode();
const root = node.client;
const anonymous = root.with({ token: '' });
const listReported = ({ replace, review, valid_elsewhere, gaps }: ContainmentStatus): readonly string[] => [
  ...[replace, review, valid_elsewhere].flatMap(listPaths),
  ...gaps,
];
async function sweepUses(): Promise<void> {
  const sweeper = new UseSweeper(node.runtime);
  for (let page = 0; page < 5; page++) await sweeper.sweep(page && Date.now(), performance.now() + 10_000);
}
async function deleteNamespace(name: string): Promise<void> {
  await root.send('DELETE', `sys/namespaces/${name}`);
  await waitUntil(async () => (await root.status('GET', `sys/namespaces/${name}`)) === 404, 'the deletion');
}
beforeAll(async () => {
  await setUpFleet(root);
  for (const name of ['a', 'b', 'c']) await root.write(`secret/data/${name}`, { data: { name } });
});
afterAll(() => node.close());

describe('a credential that has ended', () => {
  test.for([
    ['login', 'id'],
    ['login', 'accessor'],
    ['created', 'id'],
  ] as const)('a %s token that revoked itself is contained by its %s', async ([kind, field]) => {
    const create = (display_name: string) => root.createToken({ policies: 'all', display_name });
    const thief = await (kind === 'login' ? enrollAppRole(root, field) : create('leaked'));
    const name = await lookUpSelf(thief, field);
    await (await create('bystander')).read('secret/data/c');
    await thief.read('secret/data/a');
    const batch = await thief.obtainToken('auth/token/create-orphan', { type: 'batch', display_name: 'other' });
    await batch.read('secret/data/b');
    await thief.write('auth/token/revoke-self');
    expect(listReported(await containPrincipal(root, name))).toEqual(['secret/data/a', 'secret/data/b']);
    expect(await hasValidToken(batch)).toBe(false);
  });

  test('a used-up secret ID is contained by its accessor', async () => {
    const role = { role_id: 'once', token_policies: 'all', token_type: 'batch', secret_id_num_uses: 1 };
    await root.write('auth/approle/role/once', role);
    const issued = await root.write<JsonFields>('auth/approle/role/once/secret-id');
    const thief = await root.obtainToken('auth/approle/login', { role_id: 'once', secret_id: issued['secret_id'] });
    await thief.read('secret/data/a');
    expect(listReported(await containPrincipal(root, String(issued['secret_id_accessor'])))).toEqual(['secret/data/a']);
    expect(await hasValidToken(thief)).toBe(false);
  });

  test('a token that left no record needs force, and has a gap', async () => {
    const thief = await root.createToken({ id: 'chosen', policies: 'all' });
    const principal = `accessor:${await lookUpSelf(thief, 'accessor')}`;
    const batch = await thief.obtainToken('auth/token/create-orphan', { type: 'batch' });
    await thief.write('auth/token/revoke-self');
    expect(await root.status('POST', 'sys/containment/contain', { body: { principal } })).toBe(404);
    expect((await containPrincipal(root, principal, { force: true })).gaps[0]).toContain('no entity');
    expect(await hasValidToken(batch)).toBe(false);
  });

  test("a token that shared its predecessor's link is not contained by a block that refuses nothing", async () => {
    let thief = root;
    for (let count = 0; count < 4; count++)
      thief = await thief.obtainToken('auth/token/create-orphan', { policies: 'all' });
    await thief.write('auth/token/revoke-self');
    expect(await root.status('POST', 'sys/containment/contain', { body: { principal: thief.token } })).toBe(404);
  });
});

test("a token's lists include the uses of its holder's other tokens, and say so", async () => {
  const holder = await enrollAppRole(root, 'holder');
  await holder.read('secret/data/b');
  await holder.write('sys/policy/one', { policy: 'path "secret/data/a" { capabilities = ["read"] }' });
  const leaked = await holder.createToken({ policies: 'one' });
  await leaked.read('secret/data/a');
  const { replace, notes } = await containPrincipal(root, leaked.token);
  expect(listPaths(replace)).toEqual(['secret/data/a', 'secret/data/b']);
  expect(notes.join()).toContain('its other credentials');
});

test("lists the read of a cubbyhole, and of a webhook's URL", async () => {
  const thief = await enrollAppRole(root, 'curious');
  const hook = 'sys/events/webhooks/chat';
  await root.write(hook, { url: 'http://127.0.0.1:1/secret', event_types: 'none', secret: `whsec_${'s'.repeat(32)}` });
  await thief.write('cubbyhole/key', { key: 'kept' });
  for (const path of [hook, 'cubbyhole/key']) await thief.read(path);
  expect(listReported(await containPrincipal(root, 'curious'))).toEqual(['cubbyhole/*', hook]);
});

test('a login to a deleted namespace is a gap, also after a sweep', async () => {
  await root.write('sys/namespaces/gone');
  const gone = root.with({ pathPrefix: 'gone/' });
  await gone.write('sys/auth/spiffe', { type: 'spiffe' });
  const bundle = (await root.call('GET', 'spiffe/trust_bundle/web')).text;
  await gone.write('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'static',
    bundle,
    audience: 'lockstep',
  });
  await gone.write('auth/spiffe/role/all', { workload_id_patterns: '*' });
  const child = await gone.obtainToken('auth/spiffe/login', {
    jwt: await mintJwt(await enrollAppRole(root, 'minter'), 'app'),
  });
  await lookUpSelf(child, 'id');
  await root.write('sys/containment/contain', { principal: 'minter', dry_run: true });
  await deleteNamespace('gone');
  await sweepUses();
  expect((await containPrincipal(root, 'minter')).gaps[0]).toContain('deleted since');
});

describe('an unwrap without a client token', () => {
  const wrap = (client: TestClient, path: string): Promise<string> =>
    client.with({ headers: { 'X-Vault-Wrap-TTL': '1h' } }).read<string>(path, 'wrap_info.token');
  const unwrap = async (token: string) =>
    await root.with({ token }).status('POST', 'sys/wrapping/unwrap', { body: {} });

  test('hides no read, and fails after the block', async () => {
    const thief = await enrollAppRole(root, 'wrapper');
    const before = await wrap(thief, 'secret/data/a');
    const after = await wrap(thief, 'secret/data/b');
    expect(await unwrap(before)).toBe(200);
    await startContainment(root, thief.token);
    expect(await unwrap(after)).toBe(400);
    expect(listPaths((await waitForScan(root, thief.token)).replace)).toEqual(['secret/data/a', 'secret/data/b']);
  });
});

describe("the cluster's own OIDC provider", () => {
  const provider = 'identity/oidc/provider/own';
  const client = { client_id: 'own', client_secret: 'client-secret-'.repeat(3) };
  const redirect_uri = 'http://127.0.0.1/back';
  beforeAll(async () => {
    await root.write('identity/oidc/key/own', { algorithm: 'ES256', allowed_client_ids: '*' });
    const settings = { key: 'own', assignments: 'allow_all', redirect_uris: redirect_uri };
    await root.write('identity/oidc/client/own', { ...client, ...settings });
    await root.write(provider, { issuer: node.http, allowed_client_ids: '*' });
    await root.write('sys/namespaces/team');
    await root.write('sys/config/namespace-access', { allowed_addresses: ['127.0.0.1'] });
  });

  test.for([
    ['client', ''],
    ['direct', 'team/'],
  ] as const)('passes the links to a login in the mode %s in "%s"', async ([callback_mode, namespace]) => {
    const admin = root.with({ pathPrefix: namespace });
    const browser = anonymous.with({ pathPrefix: namespace });
    await admin.write('sys/auth/own', { type: 'oidc' });
    await admin.write('auth/own/config', {
      oidc_discovery_url: `${node.http}/v1/${provider}`,
      oidc_client_id: client.client_id,
      oidc_client_secret: client.client_secret,
      jwt_supported_algs: 'ES256',
    });
    await admin.write('auth/own/role/web', { user_claim: 'sub', allowed_redirect_uris: redirect_uri, callback_mode });
    const thief = await enrollAppRole(root, callback_mode);
    const start = { role: 'web', redirect_uri, client_nonce: 'nonce' };
    const { search } = new URL(await browser.write('auth/own/oidc/auth_url', start, 'data.auth_url'));
    const { code, state } = JSON.parse((await thief.call('GET', `${provider}/authorize${search}`)).text);
    const callback = 'auth/own/oidc/callback';
    const fields = { code, state, client_nonce: 'nonce' };
    if (callback_mode === 'direct') {
      const confirmation = /name="confirmation" value="([^"]+)"/.exec(
        (await browser.call('POST', callback, { body: fields })).text,
      )?.[1];
      await browser.call('POST', callback, { body: { ...fields, confirmation } });
    }
    const second = await browser.obtainToken(callback_mode === 'direct' ? 'auth/own/oidc/poll' : callback, fields);
    await second.write('cubbyhole/key', { key: 'kept' });
    await second.read('cubbyhole/key');
    const { review } = await containPrincipal(root, thief.token);
    expect(await hasValidToken(second)).toBe(false);
    expect(review.items).toMatchObject([{ namespace, path: 'cubbyhole/*' }]);
  });

  test("lists an authorization without an expiry, because the application's session may last", async () => {
    const thief = await enrollAppRole(root, 'guest');
    await thief.write(`${provider}/authorize`, {
      client_id: 'own',
      redirect_uri,
      response_type: 'code',
      scope: 'openid',
    });
    expect((await containPrincipal(root, 'guest')).valid_elsewhere.items).toMatchObject([
      { kind: 'id-token', valid_until: null },
    ]);
  });

  test('reports the identity token of a contained token as inactive', async () => {
    await root.write('identity/oidc/role/own', { key: 'own' });
    const thief = await enrollAppRole(root, 'introspected');
    const token = await thief.read<string>('identity/oidc/token/own', 'data.token');
    expect(await root.write('identity/oidc/introspect', { token }, 'active')).toBe(true);
    await startContainment(root, thief.token);
    expect(await root.write('identity/oidc/introspect', { token }, 'active')).toBe(false);
  });
});

describe('a second entity of one credential', () => {
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const logIn = (mount: string, role: string, sub: string, admin = root): Promise<TestClient> => {
    const claims = { iss: 'idp', sub, email: `${sub}@example.com`, aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32 };
    const signed = `${encode({ alg: 'ES256' })}.${encode(claims)}`;
    const signature = createSign('sha256').update(signed).sign({ key: keyPair.key, dsaEncoding: 'ieee-p1363' });
    return admin.obtainToken(`auth/${mount}/login`, { role, jwt: `${signed}.${signature.toString('base64url')}` });
  };
  const addRole = (mount: string, user_claim: string, admin = root): Promise<unknown> =>
    admin.write(`auth/${mount}/role/${user_claim}`, {
      role_type: 'jwt',
      user_claim,
      bound_audiences: 'api',
      token_policies: 'all',
    });
  const containLogin = async (name: string): Promise<string> => (await containPrincipal(root, name)).containment.id;
  const enable = async (mount: string, admin = root): Promise<void> => {
    const jwt_validation_pubkeys = [createPublicKey(keyPair.key).export({ type: 'spki', format: 'pem' }).toString()];
    await admin.write(`sys/auth/${mount}`, { type: 'jwt' });
    await admin.write(`auth/${mount}/config`, { jwt_validation_pubkeys, jwt_supported_algs: 'ES256' });
    await addRole(mount, 'sub', admin);
  };
  beforeAll(async () => {
    for (const mount of ['first', 'second']) await enable(mount);
  });

  test('in a parent or sibling namespace is hidden from the tenant', async () => {
    const createTenant = async (name: string) => {
      const { token } = await createKvTenant(node.client, name);
      const operator = root.with({ pathPrefix: `${name}/` });
      await enable('first', operator);
      await logIn('first', 'sub', 'roamer', operator);
      return operator.with({ token });
    };
    const home = await createTenant('home');
    await createTenant('sibling');
    await logIn('first', 'sub', 'roamer');
    expect(listReported(await containPrincipal(home, 'first/roamer'))).toEqual([]);
    const { review, logins } = await containPrincipal(root, 'first/roamer');
    expect(review.items.map(({ namespace }) => namespace)).toEqual(['home/', 'sibling/']);
    expect(logins).toEqual(['auth/first/ (roamer)']);
  });

  test.for([
    ['second', 'sub'],
    ['first', 'email'],
  ] as const)('at the %s mount by %s is listed, and can be contained by its path', async ([mount, role]) => {
    await addRole(mount, role);
    await logIn('first', 'sub', role);
    await logIn(mount, role, 'bystander');
    const second = await logIn(mount, role, role);
    const entityId = await lookUpSelf(second, 'entity_id');
    await second.read('secret/data/a');
    await root.send('DELETE', 'auth/first/role/email');
    const first = await containLogin(`first/${role}`);
    expect(listReported(await readContainmentStatus(root, first))).toEqual([`identity/entity/id/${entityId}`]);
    expect(listPaths((await containPrincipal(root, `identity/entity/id/${entityId}`)).replace)).toEqual([
      'secret/data/a',
    ]);
  });

  test.for(['status', 'release'])('is listed after a %s if it logs in after the scan', async (action) => {
    await addRole('first', 'email');
    await logIn('first', 'sub', action);
    const principal = await containLogin(`first/${action}`);
    const items = [`identity/entity/id/${await lookUpSelf(await logIn('second', 'sub', action), 'entity_id')}`];
    await root.write(`sys/containment/${action}`, { principal });
    expect(listReported(await readContainmentStatus(root, principal))).toEqual(items);
  });
});

describe('an intercepted invitation', () => {
  const invite = (name: string, member: string) => root.write('sys/hosts/groups/web/invite', { name }, member);
  const intercept = async (name: string): Promise<TestClient> => {
    const token = await invite(name, 'data.wrapping_token');
    const { role_id, secret_id } = await root.with({ token }).write<JsonFields>('sys/wrapping/unwrap');
    const thief = await root.obtainToken('auth/approle/login', { role_id, secret_id });
    await root.write(`identity/entity/name/host-${name}`, { policies: 'all' });
    await thief.read('secret/data/a');
    return thief;
  };

  test('changes the state of its host, which can be contained after its removal', async () => {
    await intercept('removed');
    expect(await root.read('sys/hosts?name=removed', 'data.hosts.0.state')).toBe('unreported');
    await root.write('sys/hosts/groups/web/remove', { name: 'removed' });
    expect(listReported(await containPrincipal(root, 'removed'))).toEqual(['secret/data/a']);
  });

  test('is not replaced by another', async () => {
    await intercept('repeated');
    await expect(invite('repeated', 'data')).rejects.toThrow('lockstep contain');
  });
});
