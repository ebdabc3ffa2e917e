// A thief tries to separate its access from the principal that an operator will contain.
import { createPublicKey, createSign } from 'node:crypto';
import type { ContainmentStatus } from '@lockstep/reports/containment-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { Client, keyPair, listPaths, setUpFleet } from './fleet.fixture.ts';
import { UseSweeper } from '@lockstep/server/features/access/inventory/uses/use-sweeper';
import { Session } from '../namespaces/tenants.fixture.ts';
import { waitUntil } from '../../support/wait.ts';

const node = await startTestNode();
const root = new Client({ node });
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
  await root.ask(`sys/namespaces/${name}`, 'DELETE');
  await waitUntil(async () => (await root.send(`sys/namespaces/${name}`)).status === 404, 'the deletion');
}
beforeAll(async () => {
  await setUpFleet(root);
  for (const name of ['a', 'b', 'c']) await root.ask(`secret/data/${name}`, { data: { name } });
});
afterAll(() => node.close());

describe('a credential that has ended', () => {
  test.for([
    ['login', 'id'],
    ['login', 'accessor'],
    ['created', 'id'],
  ] as const)('a %s token that revoked itself is contained by its %s', async ([kind, field]) => {
    const create = (display_name: string) => root.obtain('auth/token/create', { policies: 'all', display_name });
    const thief = await (kind === 'login' ? root.enroll(field) : create('leaked'));
    const name = await thief.lookUp(field);
    await (await create('bystander')).ask('secret/data/c');
    await thief.ask('secret/data/a');
    const batch = await thief.obtain('auth/token/create-orphan', { type: 'batch', display_name: 'other' });
    await batch.ask('secret/data/b');
    await thief.ask('auth/token/revoke-self', {});
    expect(listReported(await root.contain(name))).toEqual(['secret/data/a', 'secret/data/b']);
    expect(await batch.works()).toBe(false);
  });

  test('a used-up secret ID is contained by its accessor', async () => {
    const role = { role_id: 'once', token_policies: 'all', token_type: 'batch', secret_id_num_uses: 1 };
    await root.ask('auth/approle/role/once', role);
    const issued = await root.ask<JsonFields>('auth/approle/role/once/secret-id', {});
    const thief = await root.obtain('auth/approle/login', { role_id: 'once', secret_id: issued['secret_id'] });
    await thief.ask('secret/data/a');
    expect(listReported(await root.contain(String(issued['secret_id_accessor'])))).toEqual(['secret/data/a']);
    expect(await thief.works()).toBe(false);
  });

  test('a token that left no record needs force, and has a gap', async () => {
    const thief = await root.obtain('auth/token/create', { id: 'chosen', policies: 'all' });
    const principal = `accessor:${await thief.lookUp('accessor')}`;
    const batch = await thief.obtain('auth/token/create-orphan', { type: 'batch' });
    await thief.ask('auth/token/revoke-self', {});
    expect((await root.send('sys/containment/contain', { principal })).status).toBe(404);
    expect((await root.contain(principal, { force: true })).gaps[0]).toContain('no entity');
    expect(await batch.works()).toBe(false);
  });

  test("a token that shared its predecessor's link is not contained by a block that refuses nothing", async () => {
    let thief = root;
    for (let count = 0; count < 4; count++) thief = await thief.obtain('auth/token/create-orphan', { policies: 'all' });
    await thief.ask('auth/token/revoke-self', {});
    expect((await root.send('sys/containment/contain', { principal: thief.token })).status).toBe(404);
  });
});

test("a token's lists include the uses of its holder's other tokens, and say so", async () => {
  const holder = await root.enroll('holder');
  await holder.ask('secret/data/b');
  await holder.ask('sys/policy/one', { policy: 'path "secret/data/a" { capabilities = ["read"] }' });
  const leaked = await holder.obtain('auth/token/create', { policies: 'one' });
  await leaked.ask('secret/data/a');
  const { replace, notes } = await root.contain(leaked.token);
  expect(listPaths(replace)).toEqual(['secret/data/a', 'secret/data/b']);
  expect(notes.join()).toContain('its other credentials');
});

test("lists the read of a cubbyhole, and of a webhook's URL", async () => {
  const thief = await root.enroll('curious');
  const hook = 'sys/events/webhooks/chat';
  await root.ask(hook, { url: 'http://127.0.0.1:1/secret', event_types: 'none', secret: `whsec_${'s'.repeat(32)}` });
  await thief.ask('cubbyhole/key', { key: 'kept' });
  for (const path of [hook, 'cubbyhole/key']) await thief.ask(path);
  expect(listReported(await root.contain('curious'))).toEqual(['cubbyhole/*', hook]);
});

test('a login to a deleted namespace is a gap, also after a sweep', async () => {
  await root.ask('sys/namespaces/gone', {});
  const gone = root.with({ namespace: 'gone/' });
  await gone.ask('sys/auth/spiffe', { type: 'spiffe' });
  const bundle = (await root.send('spiffe/trust_bundle/web')).text;
  await gone.ask('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'static',
    bundle,
    audience: 'lockstep',
  });
  await gone.ask('auth/spiffe/role/all', { workload_id_patterns: '*' });
  const child = await gone.obtain('auth/spiffe/login', { jwt: await (await root.enroll('minter')).mintJwt('app') });
  await child.lookUp('id');
  await root.ask('sys/containment/contain', { principal: 'minter', dry_run: true });
  await deleteNamespace('gone');
  await sweepUses();
  expect((await root.contain('minter')).gaps[0]).toContain('deleted since');
});

describe('an unwrap without a client token', () => {
  const wrap = (client: Client, path: string): Promise<string> =>
    client.with({ headers: { 'X-Vault-Wrap-TTL': '1h' } }).ask(path, undefined, 'wrap_info.token');
  const unwrap = async (token: string) => (await root.with({ token }).send('sys/wrapping/unwrap', {})).status;

  test('hides no read, and fails after the block', async () => {
    const thief = await root.enroll('wrapper');
    const before = await wrap(thief, 'secret/data/a');
    const after = await wrap(thief, 'secret/data/b');
    expect(await unwrap(before)).toBe(200);
    await root.block(thief.token);
    expect(await unwrap(after)).toBe(400);
    expect(listPaths((await root.waitForScan(thief.token)).replace)).toEqual(['secret/data/a', 'secret/data/b']);
  });
});

describe("the cluster's own OIDC provider", () => {
  const provider = 'identity/oidc/provider/own';
  const client = { client_id: 'own', client_secret: 'client-secret-'.repeat(3) };
  const redirect_uri = 'http://127.0.0.1/back';
  beforeAll(async () => {
    await root.ask('identity/oidc/key/own', { algorithm: 'ES256', allowed_client_ids: '*' });
    const settings = { key: 'own', assignments: 'allow_all', redirect_uris: redirect_uri };
    await root.ask('identity/oidc/client/own', { ...client, ...settings });
    await root.ask(provider, { issuer: node.http, allowed_client_ids: '*' });
    await root.ask('sys/namespaces/team', {});
    await root.ask('sys/config/namespace-access', { allowed_addresses: ['127.0.0.1'] });
  });

  test.for([
    ['client', ''],
    ['direct', 'team/'],
  ] as const)('passes the links to a login in the mode %s in "%s"', async ([callback_mode, namespace]) => {
    const admin = root.with({ namespace });
    const browser = anonymous.with({ namespace });
    await admin.ask('sys/auth/own', { type: 'oidc' });
    await admin.ask('auth/own/config', {
      oidc_discovery_url: `${node.http}/v1/${provider}`,
      oidc_client_id: client.client_id,
      oidc_client_secret: client.client_secret,
      jwt_supported_algs: 'ES256',
    });
    await admin.ask('auth/own/role/web', { user_claim: 'sub', allowed_redirect_uris: redirect_uri, callback_mode });
    const thief = await root.enroll(callback_mode);
    const start = { role: 'web', redirect_uri, client_nonce: 'nonce' };
    const { search } = new URL(await browser.ask('auth/own/oidc/auth_url', start, 'data.auth_url'));
    const { code, state } = JSON.parse((await thief.send(`${provider}/authorize${search}`)).text);
    const callback = 'auth/own/oidc/callback';
    const fields = { code, state, client_nonce: 'nonce' };
    if (callback_mode === 'direct') {
      const confirmation = /name="confirmation" value="([^"]+)"/.exec((await browser.send(callback, fields)).text)?.[1];
      await browser.send(callback, { ...fields, confirmation });
    }
    const second = await browser.obtain(callback_mode === 'direct' ? 'auth/own/oidc/poll' : callback, fields);
    await second.ask('cubbyhole/key', { key: 'kept' });
    await second.ask('cubbyhole/key');
    const { review } = await root.contain(thief.token);
    expect(await second.works()).toBe(false);
    expect(review.items).toMatchObject([{ namespace, path: 'cubbyhole/*' }]);
  });

  test("lists an authorization without an expiry, because the application's session may last", async () => {
    const thief = await root.enroll('guest');
    await thief.ask(`${provider}/authorize`, {
      client_id: 'own',
      redirect_uri,
      response_type: 'code',
      scope: 'openid',
    });
    expect((await root.contain('guest')).valid_elsewhere.items).toMatchObject([
      { kind: 'id-token', valid_until: null },
    ]);
  });

  test('reports the identity token of a contained token as inactive', async () => {
    await root.ask('identity/oidc/role/own', { key: 'own' });
    const thief = await root.enroll('introspected');
    const token = await thief.ask('identity/oidc/token/own', undefined, 'data.token');
    expect(await root.ask('identity/oidc/introspect', { token }, 'active')).toBe(true);
    await root.block(thief.token);
    expect(await root.ask('identity/oidc/introspect', { token }, 'active')).toBe(false);
  });
});

describe('a second entity of one credential', () => {
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const logIn = (mount: string, role: string, sub: string, admin = root): Promise<Client> => {
    const claims = { iss: 'idp', sub, email: `${sub}@example.com`, aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32 };
    const signed = `${encode({ alg: 'ES256' })}.${encode(claims)}`;
    const signature = createSign('sha256').update(signed).sign({ key: keyPair.key, dsaEncoding: 'ieee-p1363' });
    return admin.obtain(`auth/${mount}/login`, { role, jwt: `${signed}.${signature.toString('base64url')}` });
  };
  const addRole = (mount: string, user_claim: string, admin = root): Promise<unknown> =>
    admin.ask(`auth/${mount}/role/${user_claim}`, {
      role_type: 'jwt',
      user_claim,
      bound_audiences: 'api',
      token_policies: 'all',
    });
  const containLogin = async (name: string): Promise<string> => (await root.contain(name)).containment.id;
  const enable = async (mount: string, admin = root): Promise<void> => {
    const jwt_validation_pubkeys = [createPublicKey(keyPair.key).export({ type: 'spki', format: 'pem' }).toString()];
    await admin.ask(`sys/auth/${mount}`, { type: 'jwt' });
    await admin.ask(`auth/${mount}/config`, { jwt_validation_pubkeys, jwt_supported_algs: 'ES256' });
    await addRole(mount, 'sub', admin);
  };
  beforeAll(async () => {
    for (const mount of ['first', 'second']) await enable(mount);
  });

  test('in a parent or sibling namespace is hidden from the tenant', async () => {
    const createTenant = async (name: string) => {
      const { token } = await new Session(node, node.rootToken).createTenant(name);
      const operator = root.with({ namespace: `${name}/` });
      await enable('first', operator);
      await logIn('first', 'sub', 'roamer', operator);
      return operator.with({ token });
    };
    const home = await createTenant('home');
    await createTenant('sibling');
    await logIn('first', 'sub', 'roamer');
    expect(listReported(await home.contain('first/roamer'))).toEqual([]);
    const { review, logins } = await root.contain('first/roamer');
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
    const entityId = await second.lookUp('entity_id');
    await second.ask('secret/data/a');
    await root.ask('auth/first/role/email', 'DELETE');
    const first = await containLogin(`first/${role}`);
    expect(listReported(await root.readStatus(first))).toEqual([`identity/entity/id/${entityId}`]);
    expect(listPaths((await root.contain(`identity/entity/id/${entityId}`)).replace)).toEqual(['secret/data/a']);
  });

  test.for(['status', 'release'])('is listed after a %s if it logs in after the scan', async (action) => {
    await addRole('first', 'email');
    await logIn('first', 'sub', action);
    const principal = await containLogin(`first/${action}`);
    const items = [`identity/entity/id/${await (await logIn('second', 'sub', action)).lookUp('entity_id')}`];
    await root.ask(`sys/containment/${action}`, { principal });
    expect(listReported(await root.readStatus(principal))).toEqual(items);
  });
});

describe('an intercepted invitation', () => {
  const invite = (name: string, member: string) => root.ask('sys/hosts/groups/web/invite', { name }, member);
  const intercept = async (name: string): Promise<Client> => {
    const token = await invite(name, 'data.wrapping_token');
    const { role_id, secret_id } = await root.with({ token }).ask<JsonFields>('sys/wrapping/unwrap', {});
    const thief = await root.obtain('auth/approle/login', { role_id, secret_id });
    await root.ask(`identity/entity/name/host-${name}`, { policies: 'all' });
    await thief.ask('secret/data/a');
    return thief;
  };

  test('changes the state of its host, which can be contained after its removal', async () => {
    await intercept('removed');
    expect(await root.ask('sys/hosts?name=removed', undefined, 'data.hosts.0.state')).toBe('unreported');
    await root.ask('sys/hosts/groups/web/remove', { name: 'removed' });
    expect(listReported(await root.contain('removed'))).toEqual(['secret/data/a']);
  });

  test('is not replaced by another', async () => {
    await intercept('repeated');
    await expect(invite('repeated', 'data')).rejects.toThrow('lockstep contain');
  });
});
