import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { enrollUser, hasValidToken, lookUpSelf } from '../../../support/fleet.fixture.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, startContainment } from '../../access/containment/containment.fixture.ts';
import { decodeClaims, getOutcome, RelyingParty, setUpProvider, verifier } from './relying-party.fixture.ts';

const node = await startTestNode();
const root = node.client;
const hourMs = 3_600_000;
let app: RelyingParty;

const listStoredKeys = (prefix: string): Promise<readonly string[]> =>
  node.runtime.state(rootNamespaceMounts.identity).keys({ prefix, limit: 1_000 });

beforeAll(async () => {
  expect(await root.read('identity/oidc/provider?list=true', 'data.keys')).toEqual(['default']);
  expect(await root.read('identity/oidc/assignment/allow_all')).toMatchObject({ entity_ids: ['*'], group_ids: ['*'] });
  expect(await root.read('identity/oidc/provider/default/.well-known/keys', 'keys')).toEqual([]);
  expect(await listStoredKeys('oidc')).toEqual([]);
  await setUpProvider(root);
  app = await RelyingParty.register(root, 'app');
});
afterAll(() => node.close());

describe('OpenID Connect Core 3.1.2.1: a POST to the advertised authorization endpoint', () => {
  async function post(body: URLSearchParams | string, query = '') {
    const discovery = await app.send('.well-known/openid-configuration');
    const { pathname } = new URL(discovery.body['authorization_endpoint'] ?? '');
    const { status, headers } = await fetch(node.http + pathname + query, { method: 'POST', body, redirect: 'manual' });
    return [status, headers.get('location')?.replace(pathname, 'PAGE')];
  }

  test('opens the page with the same parameters, including repeated ones', async () => {
    const form = new URLSearchParams({ scope: 'openid profile', state: '#\r\né' });
    expect(await post(form)).toEqual([303, 'PAGE?scope=openid+profile&state=%23%0D%0A%C3%A9']);
    expect(await post(new URLSearchParams('state=b'), '?state=a')).toEqual([303, 'PAGE?state=a&state=b']);
  });

  test('refuses a body that is not a form, or too large', async () => {
    expect(await post('{}')).toEqual([400, undefined]);
    expect(await post(new URLSearchParams({ state: 'a'.repeat(20_000) }))).toEqual([413, undefined]);
  });
});

describe('a login enforcement', () => {
  const createMethod = (admin: TestClient) =>
    admin.write('identity/mfa/method/totp', { issuer: 'Acme' }, 'data.method_id');

  /** Logs a user in to an application in the namespace `NAME/team`, which has no enforcement yet. */
  async function setUp(name: string) {
    await root.write(`sys/namespaces/${name}`);
    const parent = root.with({ pathPrefix: `${name}/` });
    const admin = root.with({ pathPrefix: `${name}/team/` });
    await parent.write('sys/namespaces/team');
    await parent.write('sys/auth/userpass', { type: 'userpass' });
    await setUpProvider(admin);
    await admin.write('sys/policy/all', { policy: 'path "*" { capabilities = ["read", "update"] }' });
    const client = await RelyingParty.register(admin, 'app');
    const user = await enrollUser(admin, 'mia');
    const authorize = (...users: readonly TestClient[]) =>
      Promise.all(users.map(async (one) => getOutcome(await client.authorize(one))));
    return { parent, admin, client, user, authorize, entityId: await lookUpSelf(user, 'entity_id') };
  }

  const createChildren = (user: TestClient) =>
    Promise.all(['service', 'batch'].map((type) => user.createToken({ type })));

  test.each(['entity', 'group', 'mount', 'ancestor'] as const)(
    'by %s refuses earlier tokens and grants',
    async (kind) => {
      const { parent, admin, client, user, authorize, entityId } = await setUp(`mfa-${kind}`);
      const tokens = await client.logIn(user);
      const code = await client.requestCode(user);
      const selectors = {
        entity: { identity_entity_ids: entityId },
        group: { identity_group_ids: await admin.write('identity/group', { member_entity_ids: entityId }, 'data.id') },
        mount: { auth_method_accessors: await admin.read<string>('sys/auth', 'data.userpass/.accessor') },
        ancestor: { auth_method_types: 'userpass' },
      };
      const owner = kind === 'ancestor' ? parent : admin;
      await owner.write('identity/mfa/login-enforcement/a', {
        mfa_method_ids: await createMethod(owner),
        ...selectors[kind],
      });
      await user.write('auth/token/renew-self');
      const children = await createChildren(user);
      expect.soft(await authorize(user, ...children)).toEqual(Array(3).fill('mfa_required'));
      const responses = [await client.readUserinfo(tokens), await client.refresh(tokens), await client.redeem(code)];
      expect(responses.map(getOutcome)).toEqual(['access_denied', 'invalid_grant', 'invalid_grant']);
      // Without the alias, the auth method of a child token is unknown.
      const aliasId = await admin.read<string>(`identity/entity/id/${entityId}`, 'data.aliases.0.id');
      await admin.send('DELETE', `identity/entity-alias/id/${aliasId}`);
      expect(await authorize(...children)).toEqual(Array(2).fill('mfa_required'));
    },
  );

  test.each(['service', 'batch'])('admits the %s token of a login with its method', async (type) => {
    const { admin, client, user: earlier, authorize, entityId } = await setUp(`mfa-${type}`);
    const method = await createMethod(admin);
    const other = await createMethod(admin);
    const enforce = (body: JsonFields) => admin.write('identity/mfa/login-enforcement/a', body);
    await enforce({ mfa_method_ids: method, auth_method_types: 'token' });
    expect(await authorize(earlier, ...(await createChildren(earlier)))).toEqual([200, 200, 200]);
    const selector = { auth_method_types: 'userpass,token' };
    await enforce({ mfa_method_ids: method, ...selector });
    const enrollment = { method_id: method, entity_id: entityId };
    const url = await admin.write('identity/mfa/method/totp/admin-generate', enrollment, 'data.url');
    await admin.write('auth/userpass/users/mia', { token_type: type });
    const anonymous = admin.with({ token: '' });
    const id = await anonymous.write(
      'auth/userpass/login/mia',
      { password: 'pw' },
      'auth.mfa_requirement.mfa_request_id',
    );
    const payload = { [method]: [computePasscode(url)] };
    const user = await anonymous.obtainToken('sys/mfa/validate', { mfa_request_id: id, mfa_payload: payload });
    if (type === 'service') {
      await admin.write('auth/token/roles/other', { allowed_entity_aliases: 'other' });
      const impersonated = await user.obtainToken('auth/token/create/other', { entity_alias: 'other' });
      expect(await authorize(...(await createChildren(user)), impersonated)).toEqual([200, 200, 'mfa_required']);
    }
    await enforce({ mfa_method_ids: [method, other], ...selector });
    expect(getOutcome(await client.refresh(await client.logIn(user)))).toBe(200);
    await enforce({ mfa_method_ids: other, ...selector });
    expect(await authorize(user)).toEqual(['mfa_required']);
  });
});

describe('configuration', () => {
  test.each<readonly [string, JsonFields | 'DELETE', string]>([
    ['client/new', { redirect_uris: 'javascript:alert(1)' }, 'redirect_uris contains'],
    ['client/new', { redirect_uris: 'JavaScript://app.example/%0aalert(1)' }, 'redirect_uris contains'],
    ['client/new', { redirect_uris: 'java\tscript:alert(1)' }, 'redirect_uris contains'],
    ['client/new', { redirect_uris: 'https://app.example/#a' }, 'redirect_uris contains'],
    ['client/new', { redirect_uris: '/relative' }, 'redirect_uris contains'],
    ['client/new', { assignments: 'none' }, 'does not exist'],
    ['client/new', { key: 'none' }, 'does not exist'],
    ['client/new', { id_token_ttl: '25h' }, 'verification_ttl'],
    ['client/new', { refresh_token_ttl: '2161h' }, 'at most 2160h'],
    ['client/new', { client_secret: 'short' }, 'at least 32'],
    ['client/new', { client_credentials: true }, 'client_credentials'],
    ['client/app', { client_type: 'public' }, 'modification is not allowed'],
    ['client/app', { client_id: 'other' }, 'modification is not allowed'],
    ['key/default', { verification_ttl: '1m' }, 'id_token_ttl'],
    ['provider/new', { issuer: 'https://lockstep.example/v1/identity/oidc/provider/default#' }, 'invalid issuer'],
    ['provider/new', { issuer: 'https://lockstep.example?' }, 'invalid issuer'],
    ['provider/new', { scopes_supported: 'none' }, 'does not exist'],
    ['provider/default', 'DELETE', 'not allowed'],
    ['scope/openid', {}, 'reserved'],
    ['scope/new', { template: '{"sub": "root"}' }, 'not allowed'],
    ['scope/new', { template: '{"\\u0069ss": "other"}' }, 'not allowed'],
    ['scope/profile', 'DELETE', 'these providers: default'],
    ['assignment/allow_all', {}, 'not allowed'],
    ['assignment/new', { group_names: 'none' }, 'does not exist'],
  ])('refuses %s %j', async (path, body, message) => {
    const target = `identity/oidc/${path}`;
    const response = await (body === 'DELETE' ? root.call('DELETE', target) : root.call('POST', target, { body }));
    expect(response).toMatchObject({
      status: 400,
      text: expect.stringContaining(message),
    });
  });

  test('only a caller with sudo chooses a client ID or secret', async () => {
    await root.write('sys/policy/clients', { policy: 'path "identity/oidc/client/*" { capabilities = ["create"] }' });
    const admin = await root.createToken({ policies: 'clients' });
    for (const body of [{ client_id: 'chosen' }, { client_secret: 'a'.repeat(32) }])
      expect(await admin.status('POST', 'identity/oidc/client/chosen', { body })).toBe(403);
    expect((await root.call('POST', 'identity/oidc/client/chosen', { body: { client_id: app.id } })).text).toContain(
      'another client',
    );
  });

  test('RFC 9700 2.6: refuses a redirect URI that sends codes over a network without TLS', async () => {
    const write = async (redirect_uris: string) =>
      (await root.call('POST', 'identity/oidc/client/plain', { body: { redirect_uris, assignments: 'allow_all' } }))
        .text;
    for (const uri of ['http://app.example/cb', 'HTTP://app.example', 'http://localhost.example'])
      expect(await write(uri)).toMatch(/"errors".*redirect_uris contains.*use https/);
    expect(await write('https://app.example,http://localhost:1/cb,http://[::1]/cb,com.example.app:/cb')).toBe('');
  });

  test('warns about a client that admits nobody', async () => {
    const write = async (body: JsonFields) => (await root.call('POST', 'identity/oidc/client/closed', { body })).text;
    expect(await write({})).toContain('has no assignments');
    expect([await write({ assignments: 'allow_all' }), await write({ id_token_ttl: '1h' })]).toEqual(['', '']);
  });

  test('OIDC 2: an import cannot give two entities the same subject', async () => {
    const first = '11111111-1111-1111-1111-111111111111';
    const second = '22222222-2222-2222-2222-222222222222';
    const assign = async (name: string, subject: string) => {
      await root.call('POST', `identity/entity/name/${name}`, { body: {} });
      const id = await root.read<string>(`identity/entity/name/${name}`, 'data.id');
      return await root.status('POST', `identity/import/subjects/${id}`, { body: { subject, overwrite: true } });
    };
    expect([await assign('one', first), await assign('one', first), await assign('two', first)]).toEqual([
      200, 200, 400,
    ]);
    expect([await assign('one', second), await assign('two', first)]).toEqual([200, 200]);
    for (const name of ['one', 'two']) await root.send('DELETE', `identity/entity/name/${name}`);
    expect(await listStoredKeys('oidc-subject')).toEqual([]);
  });

  test('a claim that is named after the entity cannot become a reserved one', async () => {
    await root.write('identity/oidc/scope/odd', { template: '{ {{identity.entity.name}}: "forged" }' });
    await root.write('identity/oidc/provider/odd', { allowed_client_ids: '*', scopes_supported: 'odd' });
    const code = await app.at('odd').requestCode(await enrollUser(root, 'nonce'), { scope: 'openid odd' });
    expect(getOutcome(await app.at('odd').redeem(code))).toBe('invalid_request');
  });
});

type Withdrawal = (name: string, client: RelyingParty) => Promise<unknown>;

test.each<readonly [string, Withdrawal]>([
  ['the entity is disabled', (name) => root.write(`identity/entity/name/${name}`, { disabled: true })],
  ['the entity is deleted', (name) => root.send('DELETE', `identity/entity/name/${name}`)],
  ['the entity leaves its group', (name) => root.write(`identity/group/name/${name}`, { member_entity_ids: [] })],
  ['the assignment changes', (name) => root.write(`identity/oidc/assignment/${name}`, { group_names: [] })],
  ['the auth method is disabled', (name) => root.send('DELETE', `sys/auth/${name}`)],
  ['the entity is contained', (name) => startContainment(root, `entity:${name}`)],
  [
    'the user changes her password',
    (name) => root.write(`auth/${name}/login/ann/password`, { password: 'pw', new_password: 'a-longer-password' }),
  ],
  ['the client is turned off', (name) => root.write(`identity/oidc/client/${name}`, { authorization_code: false })],
  [
    'the client is replaced',
    async (name, { id, secret }) => {
      await root.send('DELETE', `identity/oidc/client/${name}`);
      await RelyingParty.register(root, name, { client_id: id, client_secret: secret });
    },
  ],
])('codes and tokens stop working once %s', async (title, withdraw) => {
  const name = title.replaceAll(' ', '-');
  await root.write(`sys/auth/${name}`, { type: 'userpass' });
  await root.write(`auth/${name}/users/ann`, { password: 'pw' });
  const user = await root.obtainToken(`auth/${name}/login/ann`, { password: 'pw' });
  const entityId = await lookUpSelf(user, 'entity_id');
  await root.write(`identity/entity/id/${entityId}`, { name });
  await root.write(`identity/group/name/${name}`, { member_entity_ids: entityId });
  await root.write(`identity/oidc/assignment/${name}`, { group_names: name });
  const client = await RelyingParty.register(root, name, { assignments: name });
  const code = await client.requestCode(user);
  const tokens = await client.logIn(user);
  await withdraw(name, client);
  const responses = [await client.readUserinfo(tokens), await client.refresh(tokens), await client.redeem(code)];
  expect(responses.map(({ status, body }) => status >= 400 && 'error' in body)).toEqual([true, true, true]);
});

test("disabling an auth method also ends the grants of its tokens' descendants", async () => {
  await root.write('sys/policy/parent', { policy: 'path "auth/token/create" { capabilities = ["update"] }' });
  await root.write('sys/auth/leaked', { type: 'userpass' });
  await root.write('auth/leaked/users/Ann', { password: 'pw', token_policies: 'parent' });
  const user = await root.obtainToken('auth/leaked/login/Ann', { password: 'pw' });
  const child = await user.createToken();
  const callers = [child, await child.createToken(), await user.createToken({ type: 'batch' })];
  const logins = await Promise.all(callers.map((caller) => app.logIn(caller)));
  await root.send('DELETE', 'sys/auth/leaked');
  const responses = await Promise.all(logins.map((tokens) => app.refresh(tokens)));
  expect(responses.map(getOutcome)).toEqual(callers.map(() => 'invalid_grant'));
});

test("a tenant's provider serves only its own entities, under its own issuer", async () => {
  await root.write('sys/namespaces/team');
  const admin = root.with({ pathPrefix: 'team/' });
  await setUpProvider(admin);
  const tenantApp = await RelyingParty.register(admin, 'app', { client_id: app.id, client_secret: app.secret });
  const tokens = await tenantApp.logIn(await enrollUser(admin, 'tess'));
  expect(decodeClaims(tokens['id_token'])['iss']).toBe(`${node.http}/v1/team/identity/oidc/provider/default`);
  expect([await app.refresh(tokens), await app.readUserinfo(tokens)].map(getOutcome)).toEqual([
    'invalid_grant',
    'invalid_token',
  ]);
  await root.write('sys/policy/all', { policy: 'path "*" { capabilities = ["read", "update"] }' });
  expect(getOutcome(await tenantApp.authorize(await enrollUser(root, 'outsider')))).toBe('access_denied');
  expect((await containPrincipal(root, 'entity:outsider')).revoked.oidc_grants).toBe(0);
  expect((await containPrincipal(admin, 'entity:tess')).revoked.oidc_grants).toBe(1);
});

test('the audit log has the hashes of codes, secrets and tokens, and names the entity', async () => {
  const [device] = Object.keys(await root.read<object>('sys/audit'));
  const user = await enrollUser(root, 'audited');
  const code = await app.requestCode(user);
  const { access_token = '', refresh_token = '', id_token = '' } = (await app.redeem(code)).body;
  await app.readUserinfo({ access_token });
  await app.redeem(code);
  const log = node.audited;
  for (const input of [code, verifier, app.secret, access_token, refresh_token, id_token]) {
    expect(log).not.toContain(input);
    expect(log).toContain(await root.write(`sys/audit-hash/${device?.slice(0, -1)}`, { input }, 'data.hash'));
  }
  expect(log).toContain(`"sub":"${await lookUpSelf(user, 'entity_id')}"`);
  expect(log).toContain('the code was already used');
});

test("an entity's codes are limited, and do not displace its sessions", async () => {
  const user = await enrollUser(root, 'busy');
  const tokens = await app.logIn(user);
  const first = await app.requestCode(user);
  const codes = await Promise.all(Array.from({ length: 16 }, () => app.requestCode(user)));
  expect(getOutcome(await app.redeem(first))).toBe('invalid_grant');
  expect((await Promise.all(codes.map((code) => app.redeem(code)))).map(getOutcome)).toEqual(codes.map(() => 200));
  const refreshed = (await app.refresh(tokens)).body;
  expect(getOutcome(await app.readUserinfo(refreshed))).toBe(200);
  for (let round = 0; round < 4; round++) await Promise.all(codes.map(() => app.logIn(user)));
  expect(getOutcome(await app.refresh(refreshed))).toBe('invalid_grant');
});

test('max_age counts from the login, and a child token does not restart it', async () => {
  await root.write('sys/policy/all', { policy: 'path "*" { capabilities = ["read", "update"] }' });
  const user = await enrollUser(root, 'idle');
  expect(getOutcome(await app.authorize(user, { max_age: '0' }))).toBe(200);
  node.advance(hourMs);
  for (const caller of [user, await user.createToken()]) {
    for (const parameters of [{ max_age: '600' }, { max_age: '0' }, { prompt: 'login' }])
      expect(getOutcome(await app.authorize(caller, parameters))).toBe('max_age_violation');
    expect(getOutcome(await app.authorize(caller, { max_age: '7200' }))).toBe(200);
  }
});

test('a containment revokes the grants, and lists the ID token of the last refresh until it expires', async () => {
  await root.write('sys/auth/jwt', { type: 'jwt' });
  await root.write('auth/jwt/config', {
    oidc_discovery_url: app.url,
    jwt_supported_algs: 'ES256',
    default_role: 'any',
  });
  await root.write('auth/jwt/role/any', { role_type: 'jwt', user_claim: 'sub', bound_audiences: app.id });
  const user = await enrollUser(root, 'stolen');
  const first = await app.logIn(user);
  await user.read('identity/oidc/client/app');
  await user.write('auth/token/revoke-self');
  node.advance(3 * hourMs);
  const tokens = (await app.refresh(first)).body;
  const derived = await root.obtainToken('auth/jwt/login', { jwt: tokens['id_token'] });
  const status = await containPrincipal(root, 'entity:stolen', { since: '1h' });
  expect([status.revoked.oidc_grants, await hasValidToken(derived)]).toEqual([1, false]);
  expect(status.valid_elsewhere.items).toMatchObject([
    { kind: 'id-token', path: 'identity/oidc/provider/default/authorize', valid_until: null },
  ]);
  expect(status.replace.items).toMatchObject([{ path: 'identity/oidc/client/app' }]);
  await root.write('auth/userpass/users/stolen', { password: 'new' });
  await root.write('sys/containment/release', { principal: 'entity:stolen' });
  expect(getOutcome(await app.refresh(tokens))).toBe('invalid_grant');
});

test('codes and tokens expire, a refresh does not extend the family, and timers delete the records', async () => {
  const user = await enrollUser(root, 'patient');
  const code = await app.requestCode(user);
  const first = await app.logIn(user);
  node.advance(301_000);
  expect([await app.redeem(code), await app.readUserinfo(first)].map(getOutcome)).toEqual(['invalid_grant', 200]);
  node.advance(23.5 * hourMs);
  expect(getOutcome(await app.readUserinfo(first))).toBe('invalid_token');
  const last = await app.refresh(first);
  node.advance(0.5 * hourMs);
  expect([last, await app.refresh(last.body)].map(getOutcome)).toEqual([200, 'invalid_grant']);
  node.advance(hourMs);
  await expect.poll(() => listStoredKeys('oidc-grant')).toEqual([]);
});

test("a tenant's assignments match its IDs, and its keys rotate (openbao#1539, openbao#2669)", async () => {
  await root.write('sys/namespaces/shop');
  const admin = root.with({ pathPrefix: 'shop/' });
  await setUpProvider(admin);
  await admin.write('identity/oidc/key/default', { rotation_period: '2h', verification_ttl: '4h' });
  const users = [
    await enrollUser(admin, 'listed'),
    await enrollUser(admin, 'member'),
    await enrollUser(admin, 'other'),
  ];
  const [listed, member] = await Promise.all(users.map((user) => lookUpSelf(user, 'entity_id')));
  const group = await admin.write('identity/group', { member_entity_ids: [member] }, 'data.id');
  await admin.write('identity/oidc/assignment/staff', { entity_ids: [listed], group_ids: [group] });
  const client = await RelyingParty.register(admin, 'app', { assignments: 'staff' });
  const responses = await Promise.all(users.map((user) => client.authorize(user)));
  expect(responses.map(getOutcome)).toEqual([200, 200, 'access_denied']);
  const readHeader = async () => (await client.logIn(users[0] ?? admin))['id_token']?.split('.')[0];
  const before = await readHeader();
  node.advance(3 * hourMs);
  await expect.poll(readHeader).not.toBe(before);
});

test('a restore ends every earlier code and token, so that a used one cannot return', async () => {
  const user = await enrollUser(root, 'restored');
  const code = await app.requestCode(user);
  const tokens = await app.logIn(user);
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  expect([await app.redeem(code), await app.refresh(tokens)].map(getOutcome)).toEqual([200, 200]);
  await root.write('sys/storage/raft/snapshot', bytes);
  const responses = [await app.readUserinfo(tokens), await app.redeem(code), await app.refresh(tokens)];
  expect(responses.map(getOutcome)).toEqual(['invalid_token', 'invalid_grant', 'invalid_grant']);
  expect(getOutcome(await app.refresh(await app.logIn(user)))).toBe(200);
});
