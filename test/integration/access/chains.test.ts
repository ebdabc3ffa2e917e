import { createPublicKey, generateKeyPairSync, sign } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type {
  AccessChain,
  ImpactReport,
  PathReport,
  PrincipalReport,
  UnusedReport,
} from '@lockstep/contract/access-reports';
import { mountableEngines } from '@lockstep/server/apply/mount-engines';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { Client, createCsr } from '../containment/fleet.fixture.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { enrollHost, readCheck } from '../services/diagnosis.fixture.ts';
import {
  createTeam,
  jobIssuerConfig,
  logInOnHost,
  logInWithJwt,
  manageServices,
  prepareNamespace,
  rule,
} from '../services/team.fixture.ts';

const secret = 'secret/data/shop/orders';
const definition = {
  owner: 'shop',
  runs_on: { hosts: 'web' },
  env: { API: 'secret/shop/orders', IDLE: 'flat/shop/idle' },
  files: { tls: { from: 'pki/issue/web', format: 'pem', common_name: 'orders.example.com' } },
};
let node: TestNode;
let root: Session;
let admin: Session;
let owner: Session;
let groups = 0;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  root = new Session(node, node.rootToken);
  admin = await root.createTenant('shop');
  await prepareNamespace(admin);
  for (const path of [secret, 'flat/shop/idle']) await admin.write(path, { data: { key: 'a' } });
  const needs = rule('secret/data/shop/*', 'read') + rule('flat/shop/*', 'read') + rule('pki/issue/web', 'update');
  owner = await createTeam(admin, 'shop', manageServices + needs + rule('sys/access/path', 'read'));
  await admin.write('sys/services/shop-orders', definition);
  await (await logInOnHost(await enrollHost(admin, 'web-1', []), 'web', 'shop-orders')).send('GET', secret);
  await admin.write('sys/hosts/groups/web/invite', { name: 'invited' });
  await admin.write('sys/policies/acl/reader', { policy: rule(secret, 'read') });
  const reader = { token_policies: 'reader' };
  await admin.write('auth/approle/role/app', reader);
  await admin.write('auth/token/roles/app', { allowed_policies: 'reader' });
  await admin.write('auth/token/roles/open', { disallowed_policies: 'admin' });
  await admin.write('spiffe/role/app', { template: '/app' });
  await admin.write('spiffe/role/other', { template: '/other' });
  await admin.write('auth/spiffe/role/app', { ...reader, workload_id_patterns: 'app' });
  await admin.write('sys/auth/cert', { type: 'cert' });
  await admin.write('auth/cert/certs/app', {
    ...reader,
    certificate: await admin.read('data.certificate', 'pki/cert/ca'),
  });
  await admin.write('identity/oidc/key/own', { algorithm: 'ES256', allowed_client_ids: '*' });
  await admin.write('identity/oidc/role/own', { key: 'own' });
  const [key] = Object(await admin.read('keys', 'identity/oidc/.well-known/keys'));
  const pem = createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' });
  await admin.write('auth/jwt/config', { jwt_validation_pubkeys: [pem] });
  await admin.write('auth/jwt/role/app', { ...reader, role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' });
});
afterAll(() => node.close());

const reportPath = async (session: Session, path = secret): Promise<PathReport> =>
  (await session.read('data', `sys/access/path?path=${path}&limit=1000`)) as PathReport;

/** A question mark follows each step with a condition. */
function formatChain({ steps }: Pick<AccessChain, 'steps'>): string {
  const lines = steps.map(({ action, to, conditions }) => {
    const name = to?.derived_from?.name ?? to?.login_name ?? to?.name;
    return `${action}${name === undefined ? '' : ` ${name}`}${conditions.length > 0 ? '?' : ''}`;
  });
  return lines.join(' > ');
}

function findChain({ indirect, administrators }: PathReport, name: string): string | undefined {
  const chain = [...administrators.items, ...indirect.items].find(
    ({ principal, capabilities }) =>
      principal.name === name && capabilities.some((one) => ['read', 'any'].includes(one)),
  );
  return chain && formatChain(chain);
}

async function createGroup(session: Session, policy: string): Promise<string> {
  const name = `group-${++groups}`;
  await session.write(`sys/policies/acl/${name}`, { policy });
  await session.write(`identity/group/name/${name}`, { policies: name });
  return name;
}

describe('who can', () => {
  test.each(['host-web-1', 'host-invited'])('includes %s, through the service that it runs', async (name) => {
    const report = await reportPath(admin);
    expect(findChain(report, name)).toBe('run shop-orders');
    expect(report).toMatchObject({ are_chains_complete: true });
  });

  // biome-ignore format: a table, one row for each edge
  test.each<[string, string, string | undefined, string?]>([
    ['sys/hosts/groups/web/invite', 'update', 'invite a host to web > run shop-orders'],
    ['sys/hosts/groups/other/invite', 'update', undefined],
    ['sys/services/*', 'update sudo', 'redefine shop-orders?'],
    ['sys/services/*', 'update', undefined],
    ['sys/service-owners/shop', 'create update sudo', 'assign policies?'],
    ['auth/approle/role/app/secret-id', 'update', 'create a secret ID for app?'],
    ['auth/approle/role/App/secret-id', 'update', 'create a secret ID for app?'],
    ['auth/+/role/AP*', 'update', 'create a secret ID for app?', 'allowed_parameters = { metadata = [] }'],
    ['auth/token/create/app', 'update', 'create a token with app'],
    ['auth/token/create/open', 'update', 'create a token with any policy?'],
    ['auth/token/create', 'update sudo', 'create a token with any policy?'],
    ['auth/token/create', 'update', undefined],
    ['spiffe/role/app/*', 'update', 'mint an SVID for app'],
    ['spiffe/role/other/*', 'update', undefined],
    ['spiffe/role/hosts-web/*', 'update', undefined],
    ['spiffe/role/hosts-web/*', 'update sudo', 'mint an SVID for shop-orders'],
    ['spiffe/config', 'update', 'change the SPIFFE authority of app?'],
    ['pki/sign/web', 'update', 'issue a certificate for app?'],
    ['pki/sign/service-shop-orders', 'update', undefined],
    ['identity/oidc/token/own', 'read', 'obtain an identity token for app?'],
    ['auth/userpass/users/+/password', 'update', 'reset the password of member-of-shop > log in as member-of-shop'],
    ['auth/jwt/config', 'update', 'configure the auth method of app?'],
    ['sys/policies/acl/team-*', 'update', 'write a policy?'],
    ['auth/kubernetes/role/new', 'create', 'assign policies?'],
    ['identity/entity-alias', 'update', 'assign policies?'],
    ['identity/entity/name/*', 'update', 'assign policies?'],
    ['identity/group/name/shop', 'update', 'add members to shop?', 'allowed_parameters = { member_entity_ids = [] }'],
  ])('follows %s with %s', async (path, capabilities, expected, constraints) => {
    const name = await createGroup(admin, rule(path, capabilities, constraints));
    expect(findChain(await reportPath(admin), name)).toBe(expected);
  });

  test('includes a token that can create one without the policy that denies', async () => {
    await admin.write('sys/policies/acl/denied', {
      policy: rule(secret, 'deny') + rule('auth/token/create', 'update'),
    });
    const denied = await admin.createToken({ policies: ['reader', 'denied'], display_name: 'denied' });
    expect(findChain(await reportPath(admin), 'token-denied')).toBe('create a token with only reader?');
    await (await denied.createToken({ policies: ['reader'] })).send('GET', secret);
  });

  test('includes a token that can drop the policy that denies a step', async () => {
    const path = 'auth/token/create/app';
    const allowing = await createGroup(admin, rule(path, 'update') + rule('auth/token/create', 'update'));
    const policies = [allowing, await createGroup(admin, rule(path, 'deny'))];
    const child = await (await admin.createToken({ policies, display_name: 'step' })).createToken({
      policies: allowing,
    });
    await child.as(await child.writeFor('auth.client_token', path)).send('GET', secret);
    expect(findChain(await reportPath(admin), 'token-step')).toBe('create a token with app?');
  });

  test('omits a token role that allows only the root policy', async () => {
    await root.write('auth/token/roles/root', { allowed_policies: 'root' });
    const name = await createGroup(root, rule('auth/token/create/root', 'update'));
    await expect((await root.createToken({ policies: name })).write('auth/token/create/root')).rejects.toThrow(
      'root tokens',
    );
    expect(JSON.stringify(await reportPath(root.in('shop')))).not.toContain(`"${name}"`);
  });

  test.each([
    ['sys/cluster/invite', 'invite a node?'],
    ['sys/storage/raft/snapshot', 'restore a snapshot?'],
    ['sys/storage/raft/snapshot-force', 'restore a snapshot?'],
    ['sys/plugins/catalog/auth/new', 'register a plugin?'],
    ['sys/forwarding/mounts/*', 'configure a migration?'],
  ])('counts %s as administration', async (path, expected) => {
    const name = await createGroup(root, rule(path, 'update sudo'));
    expect(findChain(await reportPath(root.in('shop')), name)).toBe(expected);
  });

  test('states that a namespace is locked', async () => {
    await root.write('sys/namespaces/api-lock/lock/shop');
    onTestFinished(async () => void (await root.write('sys/namespaces/api-lock/unlock/shop')));
    expect(findChain(await reportPath(root, `shop/${secret}`), 'host-web-1')).toBe('run shop-orders?');
  });

  test('follows a templated rule for the entity that it fits', async () => {
    await admin.write('sys/policies/acl/own', { policy: rule('auth/token/create/{{identity.entity.name}}', 'update') });
    for (const name of ['app', 'unrelated']) await admin.write(`identity/entity/name/${name}`, { policies: 'own' });
    const report = await reportPath(admin);
    expect([findChain(report, 'app'), findChain(report, 'unrelated')]).toEqual(['create a token with app', undefined]);
  });

  test('omits a rule for a derived role that the pipeline overrides', async () => {
    const name = await createGroup(admin, rule('pki/issue/*', 'update'));
    const { can } = await reportPath(admin, 'pki/issue/service-shop-orders');
    const names = can.items.map(({ principal }) => principal.name);
    expect(names).toContain('service-shop-orders');
    expect(names).not.toContain(name);
  });

  test("shows another tenant's issuer and an ancestor's group only to the root namespace", async () => {
    const other = await root.createTenant('other');
    await other.write('sys/mounts/ca', { type: 'pki' });
    const certificate = await other.writeFor('data.certificate', 'ca/root/generate/internal', {
      common_name: 'Root',
      key_type: 'ec',
    });
    await admin.write('auth/cert/certs/foreign', { token_policies: 'reader', certificate });
    const names = [
      await createGroup(other, rule('ca/issue/*', 'update')),
      await createGroup(root, rule('shop/sys/hosts/*', 'update')),
    ];
    const [all, own] = [await reportPath(root.in('shop')), await reportPath(admin)];
    expect(names.map((name) => findChain(all, name))).toEqual([
      'issue a certificate for foreign?',
      'invite a host to web > run shop-orders',
    ]);
    expect(JSON.stringify(own)).not.toMatch(/"namespace":"(other\/)?"/);
  });

  test('has an edge for each route of an engine that issues credentials', async () => {
    const paths = mountableEngines.flatMap(({ class: type, kind, routes }) =>
      routes
        .filter(({ issues }) => issues !== undefined)
        .map(({ path }) => `${type === 'auth' ? 'auth/' : ''}${kind}/${path.replaceAll(/:\w+/g, 'app')}`),
    );
    const names = await Promise.all(paths.map((path) => createGroup(admin, rule(path, 'read update sudo'))));
    const report = await reportPath(admin);
    expect(paths).toContain('pki/issue/app');
    expect(paths.filter((_, at) => findChain(report, names[at] ?? '') === undefined)).toEqual([]);
  });

  test('knows the edges of each built-in auth method', () => {
    const undeclared = mountableEngines.filter(
      (engine) => engine.class === 'auth' && engine.inventory?.edges === undefined,
    );
    expect(undeclared.map(({ kind }) => kind)).toEqual(['plugin']);
  });
});

describe('trust', () => {
  const reader = { token_policies: 'reader' };
  const jwtRole = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' };
  const ca = { common_name: 'Root', key_type: 'ec', ttl: '720h' };
  const domain = { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' };

  async function createTenant(method: string, ...engines: readonly string[]): Promise<Session> {
    const tenant = await root.createTenant(`trust-${++groups}`);
    await tenant.write('sys/policies/acl/reader', { policy: rule('kv/secret', 'read') });
    await tenant.write(`sys/auth/${method}`, { type: method });
    for (const type of engines) await tenant.write(`sys/mounts/${type}`, { type });
    return tenant;
  }

  async function follow(tenant: Session, path: string): Promise<string | undefined> {
    const name = await createGroup(tenant, rule(path, 'read update'));
    const report = await reportPath(root.in(tenant.namespace), 'kv/secret');
    expect(report.are_chains_complete).toBe(true);
    return findChain(report, name);
  }

  async function followFields(tenant: Session, path: string, field: string): Promise<string | undefined> {
    const name = await createGroup(tenant, rule(path, 'update', `allowed_parameters = { ${field} = [] }`));
    return findChain(await reportPath(tenant, 'kv/secret'), name);
  }

  async function readAfterLogin(
    tenant: Session,
    path: string,
    body: { readonly [name: string]: string },
  ): Promise<void> {
    await tenant.as(await tenant.as('').writeFor('auth.client_token', path, body)).send('GET', 'kv/secret');
  }

  test("leads from an auth method's settings to its external groups", async () => {
    const tenant = await createTenant('jwt');
    await tenant.write('auth/jwt/role/app', { ...jwtRole, groups_claim: 'groups' });
    await tenant.write('identity/group-alias', {
      name: 'staff',
      mount_accessor: await tenant.read('data.accessor', 'sys/auth/jwt'),
      canonical_id: await tenant.writeFor('data.id', 'identity/group', {
        name: 'staff',
        type: 'external',
        policies: 'reader',
      }),
    });
    expect(await follow(tenant, 'auth/jwt/config')).toBe('configure the auth method of staff?');
  });

  test('leads from a federation to the logins that use its bundle', async () => {
    const tenant = await createTenant('spiffe', 'spiffe');
    await tenant.write('spiffe/config', domain);
    const bundle = await admin.read('data.certificate', 'pki/cert/ca');
    await tenant.write('spiffe/federation/other.org', { profile: 'static', bundle });
    await tenant.write('auth/spiffe/config', { trust_domain: 'other.org', profile: 'local', mount: 'spiffe' });
    await tenant.write('auth/spiffe/role/app', { ...reader, workload_id_patterns: 'app' });
    expect(await follow(tenant, 'spiffe/federation/*')).toBe('replace the trust bundle of app?');
    const name = await createGroup(admin, rule('spiffe/federation/*', 'update'));
    expect(findChain(await reportPath(admin), name)).toBeUndefined();
  });

  test('leads from a transit key to the logins that trust it', async () => {
    const tenant = await createTenant('jwt', 'transit');
    for (const name of ['jwt', 'other']) await tenant.write(`transit/keys/${name}`, { type: 'ecdsa-p256' });
    await tenant.write('auth/jwt/config', {
      jwt_validation_pubkeys: [await tenant.read('data.keys.1.public_key', 'transit/keys/jwt')],
    });
    await tenant.write('auth/jwt/role/app', { ...jwtRole, ...reader });
    for (const type of ['aes256-gcm96', 'ed25519', 'mldsa-44']) await tenant.write(`transit/keys/${type}`, { type });
    await tenant.write('transit/keys/jwt/rotate');
    expect(await follow(tenant, 'transit/sign/jwt')).toBe('sign a credential for app?');
    expect(await follow(tenant, 'transit/sign/other')).toBeUndefined();
  });

  test('leads from a transit key to the JWT roles whose keys another server publishes', async () => {
    const tenant = await createTenant('jwt', 'transit');
    await tenant.write('transit/keys/jwt', { type: 'ecdsa-p256' });
    await tenant.write('transit/keys/aes');
    await tenant.write('auth/jwt/config', { jwks_url: 'https://127.0.0.1:1/keys', skip_jwks_validation: true });
    const browser = { user_claim: 'sub', allowed_redirect_uris: 'https://127.0.0.1:1/callback' };
    await tenant.write('auth/jwt/role/browser', { ...browser, ...reader });
    expect(await follow(tenant, 'transit/sign/jwt')).toBeUndefined();
    await tenant.write('auth/jwt/role/app', { ...jwtRole, ...reader });
    expect(await follow(tenant, 'transit/sign/jwt')).toBe('sign a credential for app?');
    expect(await follow(tenant, 'transit/export/encryption-key/aes')).toBeUndefined();
  });

  test("leads from another namespace's keys to a login whose keys another server publishes", async () => {
    const [tenant, other] = [await createTenant('jwt'), await createTenant('jwt', 'transit', 'spiffe')];
    await other.write('transit/keys/jwt', { type: 'ecdsa-p256' });
    await other.write('identity/oidc/key/app', { algorithm: 'ES256' });
    await other.write('spiffe/config', domain);
    await other.write('spiffe/role/app', { template: '/app' });
    const names: string[] = [];
    for (const path of ['transit/sign/jwt', 'identity/oidc/token/app', 'spiffe/role/app/mintjwt'])
      names.push(await createGroup(other, rule(path, 'read update')));
    await tenant.write('auth/jwt/role/app', { ...jwtRole, ...reader });
    for (const [issuer, expected] of [
      ['', [true, true, true]],
      [`${node.http}/v1/${other.namespace}identity/oidc`, [true, true, false]],
    ] as const) {
      const keys = { jwks_url: 'https://127.0.0.1:1/keys', skip_jwks_validation: true };
      await tenant.write('auth/jwt/config', { ...keys, bound_issuer: issuer });
      const report = await reportPath(root.in(tenant.namespace), 'kv/secret');
      expect(names.map((name) => findChain(report, name) !== undefined)).toEqual(expected);
    }
  });

  test.each([false, true])("leads from another namespace's transit key (derived: %s)", async (derived) => {
    const [tenant, other] = [await createTenant('jwt'), await createTenant('jwt', 'transit')];
    await other.write('transit/keys/jwt', { type: 'ed25519', derived });
    const x = String(await other.read('data.keys.1.public_key', 'transit/keys/jwt?context=YWJj'));
    const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
    await tenant.write('auth/jwt/config', { jwt_validation_pubkeys: [key.export({ type: 'spki', format: 'pem' })] });
    await tenant.write('auth/jwt/role/app', { ...jwtRole, ...reader });
    const name = await createGroup(other, rule('transit/sign/jwt', 'update'));
    expect(findChain(await reportPath(root.in(tenant.namespace), 'kv/secret'), name)).toBe(
      'sign a credential for app?',
    );
    expect(JSON.stringify(await reportPath(tenant, 'kv/secret'))).not.toContain(other.namespace);
  });

  test.each([
    ['entity.metadata.team', 'identity/entity/name/*', 'metadata'],
    ['entity.name', 'identity/entity/id/*', 'name'],
    ['entity.aliases.ACCESSOR.custom_metadata.team', 'identity/entity-alias/id/*', 'custom_metadata'],
    ['entity.aliases.ACCESSOR.metadata.team', 'auth/approle/role/app/secret-id', 'metadata'],
    ['groups.names.staff.metadata.team', 'identity/group/name/staff', 'metadata'],
    ['groups.ids.1.name', 'identity/group/id/*', 'name'],
  ])('leads from a write of %s only if a template uses it', async (attribute, path, field) => {
    const tenant = await createTenant('approle');
    const name = await createGroup(tenant, rule(path, 'update', `allowed_parameters = { ${field} = [] }`));
    expect(findChain(await reportPath(tenant, 'kv/secret'), name)).toBeUndefined();
    const used = attribute.replace('ACCESSOR', String(await tenant.read('data.accessor', 'sys/auth/approle')));
    await createGroup(tenant, rule(`kv/{{ identity.${used} }}`, 'read'));
    expect(findChain(await reportPath(tenant, 'kv/secret'), name)).toBe('set a value of a policy template?');
  });

  test('follows a templated rule before the first login, with the name of a user', async () => {
    const tenant = await createTenant('jwt');
    await tenant.write('sys/auth/userpass', { type: 'userpass' });
    await tenant.write('auth/token/roles/ann', { allowed_policies: 'reader' });
    for (const type of ['jwt', 'userpass']) {
      const alias = `identity.entity.aliases.${String(await tenant.read('data.accessor', `sys/auth/${type}`))}`;
      await tenant.write(`sys/policies/acl/${type}`, { policy: rule(`auth/token/create/{{${alias}.name}}`, 'update') });
      await tenant.write(`auth/jwt/role/${type}`, { ...jwtRole, token_policies: type });
    }
    for (const name of ['ann', 'bob'])
      await tenant.write(`auth/userpass/users/${name}`, { password: 'long-password', token_policies: 'userpass' });
    const { indirect } = await reportPath(tenant, 'kv/secret');
    const chains = indirect.items.filter(({ principal }) => principal.kind === 'role');
    expect(chains.map((chain) => `${chain.principal.path}: ${formatChain(chain)}`).sort()).toEqual([
      'auth/jwt/role/jwt: create a token with ann?',
      'auth/userpass/users/ann: create a token with ann?',
    ]);
  });

  test("follows a group's templated rule for future members, except to their own passwords", async () => {
    const tenant = await createTenant('userpass');
    const name = `{{identity.entity.aliases.${String(await tenant.read('data.accessor', 'sys/auth/userpass'))}.name}}`;
    await tenant.write('auth/token/roles/ann', { allowed_policies: 'reader' });
    await tenant.write('auth/userpass/users/ann', { password: 'long-password', ...reader });
    expect(await follow(tenant, `auth/token/create/${name}`)).toBe('create a token with ann?');
    expect(await follow(tenant, `auth/userpass/users/${name}/password`)).toBeUndefined();
  });

  test.each(['id', 'name'])('includes a new user who can write its future entity by %s', async (key) => {
    const tenant = await createTenant('userpass');
    const own = rule(
      `identity/entity/${key}/{{identity.entity.${key}}}`,
      'update',
      'allowed_parameters = { metadata = [] }',
    );
    await tenant.write('sys/policies/acl/own', { policy: own + rule('kv/{{identity.entity.metadata.team}}', 'read') });
    await tenant.write('auth/userpass/users/ann', { password: 'long-password', token_policies: 'own' });
    expect(findChain(await reportPath(tenant, 'kv/secret'), 'ann')).toBe('set a value of a policy template?');
  });

  test.each(['cert', 'spiffe'])("leads from a CA's key in transit to a %s login", async (method) => {
    const tenant = await createTenant(method, 'transit', 'pki');
    await tenant.write('transit/keys/ca', { type: 'ecdsa-p256', exportable: true });
    const pem_bundle = await tenant.read('data.keys.1', 'transit/export/signing-key/ca');
    await tenant.write('pki/keys/import', { pem_bundle, key_name: 'ca' });
    const bundle = await tenant.writeFor('data.certificate', 'pki/root/generate/existing', {
      common_name: 'Root',
      key_ref: 'ca',
    });
    if (method === 'cert') await tenant.write('auth/cert/certs/app', { ...reader, certificate: bundle });
    else {
      await tenant.write('auth/spiffe/config', { trust_domain: 'other.org', profile: 'static', bundle });
      await tenant.write('auth/spiffe/role/app', { ...reader, workload_id_patterns: 'app' });
    }
    expect(await follow(tenant, 'transit/sign/ca')).toBe('sign a credential for app?');
    expect(await follow(tenant, 'transit/sign/other')).toBeUndefined();
  });

  test('leads from a transit key to a login that trusts it through a federation', async () => {
    const tenant = await createTenant('spiffe', 'spiffe', 'transit');
    await tenant.write('spiffe/config', domain);
    for (const name of ['jwt', 'other']) await tenant.write(`transit/keys/${name}`, { type: 'ecdsa-p256' });
    const key = createPublicKey(String(await tenant.read('data.keys.1.public_key', 'transit/keys/jwt')));
    const bundle = JSON.stringify({ keys: [{ ...key.export({ format: 'jwk' }), use: 'jwt-svid', kid: 'a' }] });
    await tenant.write('spiffe/federation/other.org', { profile: 'static', bundle });
    const config = { trust_domain: 'other.org', profile: 'local', mount: 'spiffe', audience: 'a' };
    await tenant.write('auth/spiffe/config', config);
    await tenant.write('auth/spiffe/role/app', { ...reader, workload_id_patterns: 'app' });
    const claims = { sub: 'spiffe://other.org/app', aud: 'a', exp: Math.floor(Date.now() / 1000) + 300 };
    const signed = [{ alg: 'ES256', kid: 'a' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    const signer = await tenant.grant('signer', rule('transit/sign/jwt', 'update'));
    const input = { input: btoa(signed), marshaling_algorithm: 'jws' };
    const signature = (await signer.writeFor('data.signature', 'transit/sign/jwt', input)).split(':').at(-1);
    await readAfterLogin(tenant, 'auth/spiffe/login', { jwt: `${signed}.${signature}` });
    expect(await follow(tenant, 'transit/sign/jwt')).toBe('sign a credential for app?');
    expect(await follow(tenant, 'transit/sign/other')).toBeUndefined();
  });

  /** Creates a tenant whose cert role trusts the root of its PKI mount. */
  async function createCaTenant(): Promise<Session> {
    const tenant = await createTenant('cert', 'pki', 'transit');
    const certificate = await tenant.writeFor('data.certificate', 'pki/root/generate/internal', ca);
    await tenant.write('auth/cert/certs/app', { ...reader, certificate });
    return tenant;
  }

  async function readWithCertificate({ namespace }: Session, cert: string, key: string): Promise<void> {
    await (await new Client({ node, namespace, cert, key }).obtain('auth/cert/login')).ask('kv/secret');
  }

  /** Obtains a certificate for the transit key `held`, reads the secret with that key, and returns the certificate. */
  async function certifyKey(tenant: Session, holder: Session, path: string): Promise<string> {
    await holder.write('transit/keys/held', { type: 'ecdsa-p256', exportable: true });
    const csr = await holder.writeFor('data.csr', 'transit/keys/held/csr', { csr: createCsr('held') });
    const cert = await tenant.writeFor('data.certificate', path, { csr, common_name: 'held', ttl: '1h' });
    await readWithCertificate(
      tenant,
      cert,
      String(await holder.read('data.keys.1', 'transit/export/signing-key/held')),
    );
    return cert;
  }

  test.each(['sign-verbatim', 'root/sign-intermediate'])(
    'leads from a transit key with a certificate from %s, which transit does not store',
    async (path) => {
      const tenant = await createCaTenant();
      await certifyKey(tenant, tenant, `pki/${path}`);
      await tenant.write('transit/keys/aes');
      expect(await follow(tenant, 'transit/sign/held')).toBe('sign a credential for app?');
      expect(await follow(tenant, 'transit/export/signing-key/held')).toBe('export a signing key for app?');
      expect(await follow(tenant, 'transit/export/encryption-key/aes')).toBeUndefined();
      for (let count = 0; count < 10; count++) await tenant.write(`transit/keys/${count}`, { type: 'ed25519' });
      expect(await follow(tenant, 'transit/sign/held')).toBe('sign a credential for app?');
    },
  );

  test("leads from another tenant's transit key, also without a stored certificate", async () => {
    const [tenant, other] = [await createCaTenant(), await createTenant('jwt', 'transit')];
    await other.write('transit/keys/held/set-certificate', {
      certificate_chain: await certifyKey(tenant, other, 'pki/sign-verbatim'),
    });
    await other.write('transit/keys/other', { type: 'ecdsa-p256' });
    const names = [];
    for (const key of ['held', 'other']) names.push(await createGroup(other, rule(`transit/sign/${key}`, 'update')));
    const report = await reportPath(root.in(tenant.namespace), 'kv/secret');
    expect(names.map((name) => findChain(report, name))).toEqual(names.map(() => 'sign a credential for app?'));
  });

  test("does not lead from a transit key to a login that trusts only a SPIFFE mount's own keys", async () => {
    const tenant = await root.createTenant(`trust-${++groups}`);
    await prepareNamespace(tenant);
    await tenant.write('sys/policies/acl/reader', { policy: rule('kv/secret', 'read') });
    await tenant.write('auth/spiffe/role/app', { ...reader, workload_id_patterns: 'app' });
    await tenant.write('sys/mounts/transit', { type: 'transit' });
    await tenant.write('transit/keys/own', { type: 'ecdsa-p256' });
    expect(await follow(tenant, 'transit/sign/own')).toBeUndefined();
  });

  test('leads from an intermediate CA whose mount lacks the chain to the trusted root', async () => {
    const tenant = await createCaTenant();
    const chain: string[] = [];
    for (const [parent, mount, ttl] of [
      ['pki', 'middle', '600h'],
      ['middle', 'last', '500h'],
    ]) {
      const names = { ...ca, common_name: mount, ttl };
      await tenant.write(`sys/mounts/${mount}`, { type: 'pki' });
      const csr = await tenant.writeFor('data.csr', `${mount}/intermediate/generate/internal`, names);
      chain.unshift(await tenant.writeFor('data.certificate', `${parent}/root/sign-intermediate`, { ...names, csr }));
      await tenant.write(`${mount}/intermediate/set-signed`, { certificate: chain[0] });
    }
    await tenant.write('last/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const leaf = Object((await tenant.write('last/issue/web', { common_name: 'web' }))['data']);
    await readWithCertificate(tenant, [leaf.certificate, ...chain].join('\n'), leaf.private_key);
    expect(await follow(tenant, 'last/issue/web')).toBe('issue a certificate for app?');
  });

  test('leads from the administrators of another tenant whose CA a login trusts', async () => {
    const [tenant, other] = [await createTenant('cert'), await createTenant('jwt', 'pki')];
    const certificate = await other.writeFor('data.certificate', 'pki/root/generate/internal', ca);
    await tenant.write('auth/cert/certs/app', { ...reader, certificate });
    await other.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const policy = rule('sys/policies/acl/*', 'update');
    const [name, writer] = [await createGroup(other, policy), await other.grant('writer', policy)];
    await writer.write('sys/policies/acl/writer', { policy: rule('pki/issue/web', 'update') });
    const leaf = Object((await writer.write('pki/issue/web', { common_name: 'web' }))['data']);
    await readWithCertificate(tenant, leaf.certificate, leaf.private_key);
    expect(findChain(await reportPath(root.in(tenant.namespace), 'kv/secret'), name)).toBe(
      'write a policy? > issue a certificate for app?',
    );
    const listBecomes = async (session: Session, group: string) => {
      const { data } = await session.write('sys/access/principal', { name: group, kind: 'group' });
      return (data as PrincipalReport).can_become.items.map(formatChain);
    };
    const issuer = await createGroup(other, rule('pki/issue/web', 'update'));
    expect.soft(await listBecomes(root.in(other.namespace), issuer)).toContain('issue a certificate for app?');
    expect
      .soft(await listBecomes(root.in(other.namespace), name))
      .toContain('write a policy? > issue a certificate for app?');
    expect(await listBecomes(other, issuer)).toEqual([]);
  });

  describe('an entity that has not logged in', () => {
    const password = 'long-password';
    const readAccessor = async (tenant: Session, method: string): Promise<string> =>
      String(await tenant.read('data.accessor', `sys/auth/${method}`));

    async function addAlias(tenant: Session, method: string, name: string): Promise<void> {
      const canonical_id = await tenant.read('data.id', 'identity/entity/name/early');
      const mount_accessor = await readAccessor(tenant, method);
      await tenant.write('identity/entity-alias', { name, canonical_id, mount_accessor });
    }

    /** The policy `own` has the rule. The token role `secret` allows reading the secret. */
    async function createTemplateTenant(method: string, path: string): Promise<Session> {
      const tenant = await createTenant(method);
      const policy = rule(
        path.replace('ALIAS', `identity.entity.aliases.${await readAccessor(tenant, method)}`),
        'read update',
      );
      await tenant.write('sys/policies/acl/own', { policy });
      await tenant.write('auth/token/roles/secret', { allowed_policies: 'reader', orphan: true });
      if (method !== 'jwt') return tenant;
      await tenant.write('auth/jwt/config', jobIssuerConfig);
      const claims = { bound_audiences: 'lockstep', claim_mappings: { team: 'team' }, groups_claim: 'groups' };
      await tenant.write('auth/jwt/role/app', { ...jwtRole, ...claims });
      return tenant;
    }

    async function readSecret(session: Session, folder: string): Promise<void> {
      await (folder === 'kv'
        ? session
        : session.as(await session.writeFor('auth.client_token', `${folder}/secret`))
      ).send('GET', 'kv/secret');
    }

    /** Returns the conditions of the entity's own access, or else its chain. */
    async function findAccess(tenant: Session): Promise<string | undefined> {
      const report = await reportPath(tenant, 'kv/secret');
      expect(report.are_chains_complete).toBe(true);
      const own = report.can.items.find(({ principal }) => principal.name === 'early');
      return own?.conditions.join() ?? findChain(report, 'early');
    }

    describe.each([
      ['kv', 'template'],
      ['auth/token/create', 'create a token with secret?'],
    ])('and a templated rule below %s', (folder, expected) => {
      test('counts with the metadata of its first login, and then with the actual value', async () => {
        const tenant = await createTemplateTenant('jwt', `${folder}/{{ALIAS.metadata.team}}`);
        await tenant.write('identity/entity/name/early', { policies: 'own' });
        const withoutAlias = await findAccess(tenant);
        await addAlias(tenant, 'jwt', 'job');
        const withAlias = await findAccess(tenant);
        await readSecret(await logInWithJwt(tenant, 'app', { team: 'secret', groups: [] }), folder);
        expect([withoutAlias, withAlias]).toEqual([expected, expected]);
        await logInWithJwt(tenant, 'app', { team: 'other', groups: [] });
        expect(await findAccess(tenant)).toBeUndefined();
      });

      test('counts with an external group that its login may add', async () => {
        const tenant = await createTemplateTenant('jwt', `${folder}/{{identity.groups.names.staff.metadata.team}}`);
        const group = { name: 'staff', type: 'external', metadata: { team: 'secret' } };
        await tenant.write('identity/group-alias', {
          name: 'staff',
          mount_accessor: await readAccessor(tenant, 'jwt'),
          canonical_id: await tenant.writeFor('data.id', 'identity/group', group),
        });
        await tenant.write('identity/entity/name/early', { policies: 'own' });
        await addAlias(tenant, 'jwt', 'job');
        const before = await findAccess(tenant);
        await readSecret(await logInWithJwt(tenant, 'app', { team: 'a', groups: ['staff'] }), folder);
        expect(before).toBe(expected);
      });

      test("counts with its own metadata in its user's policy", async () => {
        const tenant = await createTemplateTenant('userpass', `${folder}/{{identity.entity.metadata.team}}`);
        await tenant.write('auth/userpass/users/ann', { password, token_policies: 'own' });
        await tenant.write('identity/entity/name/early', { metadata: { team: 'other' } });
        await addAlias(tenant, 'userpass', 'ann');
        expect(await findAccess(tenant)).toBeUndefined();
        await tenant.write('identity/entity/name/early', { metadata: { team: 'secret' } });
        const before = await findAccess(tenant);
        await readSecret(
          tenant.as(await tenant.writeFor('auth.client_token', 'auth/userpass/login/ann', { password })),
          folder,
        );
        expect(before).toBe(folder === 'kv' ? 'login' : 'create a token with secret');
      });
    });

    test("lends its alias on another mount to a role's template", async () => {
      const tenant = await createTemplateTenant('userpass', 'auth/token/create/{{ALIAS.name}}');
      await tenant.write('sys/auth/jwt', { type: 'jwt' });
      await tenant.write('auth/jwt/config', jobIssuerConfig);
      await tenant.write('auth/jwt/role/app', { ...jwtRole, bound_audiences: 'lockstep', token_policies: 'own' });
      await tenant.write('identity/entity/name/early');
      await addAlias(tenant, 'userpass', 'secret');
      await addAlias(tenant, 'jwt', 'job');
      const report = await reportPath(tenant, 'kv/secret');
      await readSecret(await logInWithJwt(tenant, 'app', {}), 'auth/token/create');
      expect(findChain(report, 'app')).toBe('create a token with secret?');
    });

    test('is reached by creating the user of its alias', async () => {
      const tenant = await createTenant('userpass');
      await tenant.write('identity/entity/name/early', { policies: 'reader' });
      await addAlias(tenant, 'userpass', 'ann');
      const policy = rule('auth/userpass/users/*', 'create', 'allowed_parameters = { password = [], username = [] }');
      const name = await createGroup(tenant, policy);
      const report = await reportPath(tenant, 'kv/secret');
      await (await tenant.grant('creator', policy)).write('auth/userpass/users/ann', { password });
      await readAfterLogin(tenant, 'auth/userpass/login/ann', { password });
      expect(findChain(report, name)).toBe('create the user of early?');
    });

    test('is reached by giving an AppRole the role ID of its alias', async () => {
      const tenant = await createTenant('approle');
      await tenant.write('identity/entity/name/early', { policies: 'reader' });
      await addAlias(tenant, 'approle', 'chosen');
      await tenant.write('auth/approle/role/app');
      const chain = await follow(tenant, 'auth/approle/role/app/role-id');
      await tenant.write('auth/approle/role/app/role-id', { role_id: 'chosen' });
      const secret_id = await tenant.writeFor('data.secret_id', 'auth/approle/role/app/secret-id');
      await readAfterLogin(tenant, 'auth/approle/login', { role_id: 'chosen', secret_id });
      expect(chain).toBe('choose the alias of early?');
    });

    test("is reached by changing a JWT role's user claim", async () => {
      const tenant = await createTemplateTenant('jwt', 'kv/other');
      await tenant.write('identity/entity/name/early', { policies: 'reader' });
      await addAlias(tenant, 'jwt', 'chosen');
      const chain = await followFields(tenant, 'auth/jwt/role/app', 'user_claim');
      await tenant.write('auth/jwt/role/app', { role_type: 'jwt', user_claim: 'team' });
      await readSecret(await logInWithJwt(tenant, 'app', { team: 'chosen', groups: [] }), 'kv');
      expect(chain).toBe('choose the alias of early?');
    });

    test("lends its metadata to the policies of a token role's client", async () => {
      const tenant = await createTemplateTenant('userpass', 'kv/{{identity.entity.metadata.team}}');
      await tenant.write('identity/entity/name/early', { metadata: { team: 'secret' } });
      await addAlias(tenant, 'token', 'chosen');
      await tenant.write('auth/token/roles/alias', { allowed_entity_aliases: '*' });
      const name = await createGroup(tenant, rule('auth/token/create/alias', 'update'));
      const client = await tenant.createToken({ policies: [name, 'own'] });
      const report = await reportPath(tenant, 'kv/secret');
      await readSecret(
        tenant.as(await client.writeFor('auth.client_token', 'auth/token/create/alias', { entity_alias: 'chosen' })),
        'kv',
      );
      expect(findChain(report, name)).toBe('set a value of a policy template?');
    });

    test("gets a group's value from whoever adds members", async () => {
      const tenant = await createTemplateTenant('jwt', 'kv/{{identity.groups.names.staff.metadata.team}}');
      await tenant.write('identity/group/name/staff', { metadata: { team: 'secret' } });
      const id = await tenant.writeFor('data.id', 'identity/entity/name/early', { policies: 'own' });
      await addAlias(tenant, 'jwt', 'job');
      const chain = await followFields(tenant, 'identity/group/name/staff', 'member_entity_ids');
      await tenant.write('identity/group/name/staff', { member_entity_ids: id });
      await readSecret(await logInWithJwt(tenant, 'app', { team: 'a', groups: [] }), 'kv');
      expect(chain).toBe('set a value of a policy template?');
    });

    test('gets new metadata from whoever changes the claim mappings or the trusted keys', async () => {
      const tenant = await createTemplateTenant('jwt', 'kv/{{ALIAS.metadata.team}}');
      await tenant.write('identity/entity/name/early', { policies: 'own' });
      await addAlias(tenant, 'jwt', 'job');
      const claims = { team: 'other', chosen: 'secret', groups: [] };
      await logInWithJwt(tenant, 'app', claims);
      const chains = [
        await followFields(tenant, 'auth/jwt/role/app', 'claim_mappings'),
        await follow(tenant, 'auth/jwt/config'),
      ];
      await tenant.write('auth/jwt/role/app', { role_type: 'jwt', claim_mappings: { chosen: 'team' } });
      await readSecret(await logInWithJwt(tenant, 'app', claims), 'kv');
      expect(chains).toEqual(['set a value of a policy template?', 'set a value of a policy template?']);
    });
  });

  test('drops a denial through a token role without policy lists, in both reports', async () => {
    const tenant = await createTenant('jwt');
    await tenant.write('auth/token/roles/plain');
    const creator = await createGroup(tenant, rule('auth/token/create/plain', 'update') + rule('sys/tools/*', 'read'));
    const denied = await createGroup(tenant, rule('kv/secret', 'deny'));
    const listChains = async (...token_policies: readonly string[]) => {
      await tenant.write('auth/jwt/role/app', { ...jwtRole, token_policies });
      const { data } = await tenant.write('sys/access/principal', { name: 'auth/jwt/role/app', kind: 'role' });
      return (data as PrincipalReport).can_become.items.map(formatChain).filter((one) => one.includes('only'));
    };
    expect(await listChains('reader', creator)).toEqual([]);
    expect.soft(await listChains('reader', creator, denied)).toEqual(['create a token with only reader?']);
    expect(findChain(await reportPath(tenant, 'kv/secret'), 'app')).toBe('create a token with only reader?');
  });

  async function expectPublic(tenant: Session, path: string): Promise<void> {
    const { are_chains_complete: isComplete, notes } = await reportPath(tenant, 'kv/secret');
    expect([isComplete, notes.join()]).toEqual([false, expect.stringContaining(`${path} without a token`)]);
    expect(await reportPath(tenant, 'kv/other')).toMatchObject({ are_chains_complete: true });
  }

  async function createAcmeAccount(directory: string): Promise<void> {
    const { publicKey, privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const url = `${node.http}/v1/${directory}/new-account`;
    const client = new Client({ node, token: '', headers: { 'content-type': 'application/jose+json' } });
    const nonce = (await client.send(`${directory}/new-nonce`)).headers['replay-nonce'];
    const [header, payload] = [{ alg: 'ES256', jwk: publicKey.export({ format: 'jwk' }), nonce, url }, {}].map((part) =>
      Buffer.from(JSON.stringify(part)).toString('base64url'),
    );
    const signature = sign('sha256', Buffer.from(`${header}.${payload}`), { key, dsaEncoding: 'ieee-p1363' });
    const body = JSON.stringify({ protected: header, payload, signature: signature.toString('base64url') });
    expect(await client.ask(`${directory}/new-account`, Buffer.from(body), 'status')).toBe('valid');
  }

  test('does not know the clients of ACME without account binding', async () => {
    const tenant = await createTenant('cert', 'pki');
    const certificate = await tenant.writeFor('data.certificate', 'pki/root/generate/internal', ca);
    await tenant.write('auth/cert/certs/app', { ...reader, certificate });
    await tenant.write('pki/config/cluster', { path: `${node.http}/v1/${tenant.namespace}pki` });
    await tenant.write('pki/config/acme', { enabled: true, eab_policy: 'new-account-required' });
    expect(await follow(tenant, 'pki/acme/new-eab')).toBe('issue a certificate for app?');
    await tenant.write('pki/config/acme', { eab_policy: 'not-required' });
    await expectPublic(tenant, 'pki/acme/new-order');
    await createAcmeAccount(`${tenant.namespace}pki/acme`);
    await tenant.write('pki/config/acme', { eab_policy: 'new-account-required' });
    await expectPublic(tenant, 'pki/acme/new-order');
    await tenant.write('pki/config/acme', { eab_policy: 'always-required' });
    expect(await reportPath(tenant, 'kv/secret')).toMatchObject({ are_chains_complete: true });
  });

  test('does not know the clients of an AppRole without secret IDs', async () => {
    const tenant = await createTenant('approle');
    await tenant.write('auth/approle/role/app', { ...reader, bind_secret_id: false, token_bound_cidrs: '127.0.0.1' });
    await expectPublic(tenant, 'auth/approle/login');
  });

  test('leads from identity tokens to a login with the URL of their keys', async () => {
    await root.write('sys/auth/url', { type: 'jwt' });
    await root.write('auth/url/config', {
      jwks_url: `${node.http}/v1/shop/identity/oidc/.well-known/keys`,
      jwks_ca_pem: readFileSync(node.caFile, 'utf8'),
    });
    await root.write('sys/policies/acl/url', { policy: rule('shop/kv/url', 'read') });
    await root.write('auth/url/role/app', { ...jwtRole, token_policies: 'url' });
    const name = await createGroup(admin, rule('identity/oidc/token/own', 'read'));
    expect(findChain(await reportPath(root.in('shop'), 'kv/url'), name)).toBe('obtain an identity token for app?');
  });

  test("leads from SVIDs to a login that trusts the root above their parent, even after the parent's deletion", async () => {
    const tenant = await createTenant('cert', 'pki', 'spiffe');
    const certificate = await tenant.writeFor('data.certificate', 'pki/root/generate/internal', ca);
    await tenant.write('sys/mounts/sub', { type: 'pki' });
    const sub = { ...ca, common_name: 'Sub', ttl: '600h' };
    const csr = await tenant.writeFor('data.csr', 'sub/intermediate/generate/internal', sub);
    const signed = await tenant.writeFor('data.certificate', 'pki/root/sign-intermediate', { ...sub, csr });
    await tenant.write('sub/intermediate/set-signed', { certificate: `${signed}\n${certificate}` });
    await tenant.write('sub/delegations/spiffe', {
      mount: 'spiffe',
      common_name: 'SPIFFE',
      max_ttl: '200h',
      permitted_uri_domains: 'example.org',
    });
    await tenant.write('spiffe/config', { ...domain, parent: 'sub' });
    await tenant.write('spiffe/role/app', { template: '/app' });
    for (const trusted of [certificate, signed]) {
      await tenant.write('auth/cert/certs/app', { ...reader, certificate: trusted });
      expect.soft(await follow(tenant, 'spiffe/role/app/mintx509')).toBe('mint an SVID for app?');
    }
    await tenant.write('sys/mounts/unconfigured', { type: 'spiffe' });
    await root.write(`sys/namespaces/api-lock/lock/${tenant.namespace.slice(0, -1)}`);
    expect.soft(await reportPath(root.in('shop'))).toMatchObject({ are_chains_complete: true });
    await root.write(`sys/namespaces/api-lock/unlock/${tenant.namespace.slice(0, -1)}`);
    await tenant.send('DELETE', 'sys/mounts/sub');
    expect(await follow(tenant, 'spiffe/role/app/mintx509')).toBe('mint an SVID for app?');
  });

  test('accepts a public key that has no JWK form', async () => {
    const tenant = await createTenant('jwt');
    const { publicKey } = generateKeyPairSync('rsa-pss', { modulusLength: 2048 });
    await tenant.write('auth/jwt/config', {
      jwt_validation_pubkeys: [publicKey.export({ type: 'spki', format: 'pem' })],
    });
    await tenant.write('auth/jwt/role/app', { ...jwtRole, ...reader });
    expect(
      (
        await root.call('POST', 'sys/access/principal', {
          name: await createGroup(root, rule('a', 'read')),
          kind: 'group',
        })
      ).status,
    ).toBe(200);
    expect(await follow(tenant, 'auth/jwt/config')).toBe('configure the auth method of app?');
  });

  test.each([
    ['sys/remount', { from: 'auth/approle', to: 'auth/moved' }],
    ['auth/approle/role/hosts-web', { alias_from_metadata: 'other' }],
  ])("states that a write of %s blocks a group's invitations", async (changed, change) => {
    const [tenant, path] = [await root.createTenant(`hosts-${++groups}`), 'sys/hosts/groups/web/invite'];
    await prepareNamespace(tenant);
    const name = await createGroup(tenant, rule(path, 'update'));
    const inviter = await tenant.createToken({ policies: name });
    await inviter.write(path, { name: 'first' });
    await tenant.write(changed, change);
    expect((await inviter.call('POST', path, { name: 'second' })).status).toBe(400);
    expect(findChain(await reportPath(tenant, 'sys/hosts/self'), name)).toBe('invite a host to web?');
  });

  test('does not lead from a mount that has a CA without its key', async () => {
    const tenant = await createTenant('cert', 'pki');
    const certificate = await admin.read('data.certificate', 'pki/cert/ca');
    await tenant.write('pki/issuers/import/cert', { pem_bundle: certificate });
    await tenant.write('auth/cert/certs/app', { ...reader, certificate });
    expect(await follow(tenant, 'pki/issue/*')).toBeUndefined();
  });
});

test("a principal's report lists whom it can become", async () => {
  const name = await createGroup(admin, rule('sys/hosts/groups/web/invite', 'update'));
  const report = (await admin.write('sys/access/principal', { name, kind: 'group' }))['data'] as PrincipalReport;
  expect(report.can_become.items.map(formatChain).slice(0, 2)).toEqual([
    'invite a host to web',
    'invite a host to web > run shop-orders',
  ]);
});

test("an owner sees her service's reads and its host group, and no hidden principal", async () => {
  const { did, indirect, administrators } = await reportPath(owner);
  expect(new Set(did.items.map(({ caller }) => caller.role?.name))).toEqual(new Set(['service-shop-orders']));
  expect(did.items.flatMap(({ caller }) => caller.hosts)).toEqual([]);
  expect(indirect.items.map(({ principal }) => principal.login_name ?? principal.name)).toEqual([
    'hosts-web',
    'member-of-shop',
  ]);
  expect(administrators.total).toBe(0);
});

test('outdated omits a removed host', async () => {
  await (await logInOnHost(await enrollHost(admin, 'web-2', []), 'web', 'shop-orders')).send('GET', secret);
  await admin.write(secret, { data: { key: 'b' } });
  const listHosts = async () =>
    (await reportPath(admin)).current_version?.not_read_by.items
      .flatMap(({ caller }) => caller.hosts.map(({ name }) => name))
      .sort();
  expect(await listHosts()).toEqual(['host-web-1', 'host-web-2']);
  await admin.write('sys/hosts/groups/web/remove', { name: 'web-2' });
  expect(await listHosts()).toEqual(['host-web-1']);
});

test('unused omits what a service, its owner and its hosts depend on', async () => {
  const { unused } = (await admin.read('data', 'sys/access/unused')) as UnusedReport;
  const names = Object.values(unused).flatMap(({ items }) => items.map(({ name }) => name));
  expect(names).toContain('kv/secret');
  expect(names.filter((name) => /^(flat\/shop\/idle|web|shop|host-invited)$/.test(name))).toEqual([]);
  expect(unused['secret-id'].total).toBe(0);
});

test("tighten keeps a service's needs in its owner's policy, and refuses a derived policy", async () => {
  await reportPath(owner);
  const policy = await admin.read('data.policy', 'sys/access/tighten?policy=shop');
  expect(policy).not.toContain('flat/shop/*');
  await admin.write('sys/policies/acl/shop', { policy });
  await owner.write('sys/services/shop-orders', definition);
  await expect(admin.send('GET', 'sys/access/tighten?policy=hosts-web')).rejects.toThrow('derived from the host group');
});

describe('an impact report', () => {
  const listImpacted = async (path: string, fields: object) => {
    const { data } = await admin.write('sys/access/impact', { changes: [{ operation: 'write', path, fields }] });
    return (data as ImpactReport).impacted.items;
  };

  test('names each host, and omits a removed one', async () => {
    await logInOnHost(await enrollHost(admin, 'web-3', []), 'web', 'shop-orders');
    await admin.write('sys/hosts/groups/web/remove', { name: 'web-3' });
    const uses = await listImpacted('sys/remount', { from: 'spiffe', to: 'moved' });
    const mints = uses.filter(({ path }) => path === 'spiffe/role/hosts-web/mintjwt');
    expect(mints.map(({ caller }) => caller.name)).toEqual(['host-web-1']);
  });

  test('omits the requests that a lower max_lease_ttl cannot affect', async () => {
    await admin.send('GET', 'pki/roles/web');
    await admin.write('pki/issue/web', { common_name: 'orders.example.com' });
    const uses = await listImpacted('sys/mounts/pki/tune', { max_lease_ttl: '1m' });
    expect(uses.map(({ path }) => path)).toContain('pki/issue/web');
    expect(uses.filter(({ capability }) => capability === 'read')).toEqual([]);
  });
});

test('a check names a missing mount as the next step', async () => {
  await admin.write('sys/mounts/gone', { type: 'kv' });
  await createTeam(admin, 'gone', rule('gone/*', 'read'));
  await admin.write('sys/services/gone', { owner: 'gone', runs_on: { hosts: 'gone' }, env: { A: 'gone/a' } });
  await admin.send('DELETE', 'sys/mounts/gone');
  const { steps } = await readCheck(admin, 'gone');
  expect(steps.find(({ kind }) => kind === 'derived')?.next_step).toContain('enable the mount');
});
