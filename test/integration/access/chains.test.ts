import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import type {
  AccessChain,
  ImpactReport,
  PathReport,
  PrincipalReport,
  UnusedReport,
} from '@lockstep/contract/access-reports';
import { mountableEngines } from '@lockstep/server/apply/mount-engines';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { enrollHost, readCheck } from '../services/diagnosis.fixture.ts';
import { createTeam, logInOnHost, manageServices, prepareNamespace, rule } from '../services/team.fixture.ts';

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
  node = await startTestNode();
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
    ['sys/service-owners/shop', 'create update sudo', 'approve a place for shop-orders?'],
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

  test('includes whoever can add a node', async () => {
    const name = await createGroup(root, rule('sys/cluster/invite', 'update sudo'));
    expect(findChain(await reportPath(root.in('shop')), name)).toBe('invite a node?');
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
    expect(await follow(tenant, 'transit/sign/jwt')).toBe('sign a JWT for app?');
    expect(await follow(tenant, 'transit/sign/other')).toBeUndefined();
  });

  test('leads from identity tokens to a login with the URL of their keys', async () => {
    await root.write('sys/auth/url', { type: 'jwt' });
    await root.write('auth/url/config', { jwks_url: `${node.http}/v1/shop/identity/oidc/.well-known/keys` });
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
