import type {
  AccessStep,
  ImpactReport,
  PathReport,
  PrincipalReport,
  UnusedReport,
} from '@lockstep/reports/access-reports';
import { mountableEngines } from '@lockstep/server/apply/mount-engines';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { recordOlderTokenRole } from '../../../support/older-roles.fixture.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { enrollHost, readCheck, report as sendReport } from '../../workloads/services/diagnosis.fixture.ts';
import {
  createTeam,
  jobIssuerConfig,
  logInOnHost,
  logInWithJwt,
  manageServices,
  prepareNamespace,
  rule,
} from '../../workloads/services/team.fixture.ts';

const secret = 'secret/data/shop/orders';
const definition = {
  owner: 'shop',
  runs_on: { hosts: 'web' },
  env: { API: 'secret/shop/orders', IDLE: 'flat/shop/idle' },
  files: { tls: { from: 'pki/issue/web', format: 'pem', common_name: 'orders.example.com' } },
};
let node: TestNode;
let root: TestClient;
let admin: TestClient;
let owner: TestClient;
let groups = 0;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  root = node.client;
  admin = await createKvTenant(root, 'shop');
  await prepareNamespace(admin);
  for (const path of [secret, 'flat/shop/idle']) await admin.write(path, { data: { key: 'a' } });
  const needs = rule('secret/data/shop/*', 'read') + rule('flat/shop/*', 'read') + rule('pki/issue/web', 'update');
  owner = await createTeam(admin, 'shop', manageServices + needs + rule('sys/access/path', 'read'));
  await admin.write('sys/service-owners/shop', { runs_on: [definition.runs_on] });
  await admin.write('sys/services/shop-orders', definition);
  await (await logInOnHost(await enrollHost(admin, 'web-1', []), 'web', 'shop-orders')).send('GET', secret);
  await admin.write('sys/hosts/groups/web/invite', { name: 'invited' });
  await admin.write('sys/policies/acl/reader', { policy: rule(secret, 'read') });
  const reader = { token_policies: 'reader' };
  await admin.write('auth/approle/role/app', reader);
  await admin.write('auth/token/roles/app', { allowed_policies: 'reader' });
  await recordOlderTokenRole(node, 'open', String(await root.read('sys/namespaces/shop', 'data.id')));
  await admin.write('sys/auth/cert', { type: 'cert' });
  await admin.write('auth/cert/certs/app', {
    ...reader,
    certificate: await admin.read('pki/cert/ca', 'data.certificate'),
  });
});
afterAll(() => node.close());

const reportPath = async (session: TestClient, path = secret): Promise<PathReport> =>
  (await session.read(`sys/access/path?path=${path}&limit=1000`)) as PathReport;

/** A question mark follows a step with a condition. */
function formatStep({ action, to, conditions }: AccessStep): string {
  const name = to?.derived_from?.name ?? to?.name;
  return `${action}${name === undefined ? '' : ` ${name}`}${conditions.length > 0 ? '?' : ''}`;
}

function findStep({ indirect, administrators }: PathReport, name: string): string | undefined {
  const grant = [...administrators.items, ...indirect.items].find(
    ({ principal, capabilities }) =>
      principal.name === name && capabilities.some((one) => ['read', 'any'].includes(one)),
  );
  return grant && formatStep(grant.step);
}

async function listObtainable(name: string, kind = 'group'): Promise<readonly string[]> {
  const { data } = await admin.send('POST', 'sys/access/principal', { name, kind });
  return (data as PrincipalReport).can_become.items.map(formatStep);
}

async function createGroup(session: TestClient, policy: string): Promise<string> {
  const name = `group-${++groups}`;
  await session.write(`sys/policies/acl/${name}`, { policy });
  await session.write(`identity/group/name/${name}`, { policies: name });
  return name;
}

describe('who can', () => {
  test.each(['host-web-1', 'host-invited'])('includes %s, through the service that it runs', async (name) => {
    const report = await reportPath(admin);
    expect(findStep(report, name)).toBe('run shop-orders');
  });

  // biome-ignore format: a table, one row for each request
  test.each<[string, string, string | undefined, string?]>([
    ['sys/hosts/groups/web/invite', 'update', 'add a host that runs shop-orders'],
    ['auth/approle/role/hosts-web/secret-id', 'update', 'add a host that runs shop-orders?'],
    ['sys/hosts/groups/other/invite', 'update', undefined],
    ['sys/services/*', 'update sudo', 'redefine shop-orders?'],
    ['sys/services/*', 'update', undefined],
    ['sys/service-owners/shop', 'create update sudo', 'assign policies'],
    ['auth/approle/role/app/secret-id', 'update', 'create a secret ID for app?'],
    ['auth/approle/role/App/secret-id', 'update', 'create a secret ID for app?'],
    ['auth/+/role/AP*', 'update', 'create a secret ID for app?', 'allowed_parameters = { metadata = [] }'],
    ['auth/token/create/app', 'update', 'create a token with app'],
    ['auth/token/create/open', 'update', 'create a token with any policy?'],
    ['auth/token/create', 'update sudo', 'create a token with any policy'],
    ['auth/token/create', 'update', undefined],
    ['auth/userpass/users/+/password', 'update', 'reset the password of member-of-shop'],
    ['auth/jwt/config', 'update', 'configure an auth method'],
    ['sys/auth/*', 'update sudo', 'enable an auth method'],
    ['sys/auth/*', 'update', undefined],
    ['sys/access-rules/shop', 'create update sudo', 'write the access rule of shop'],
    ['sys/policies/acl/team-*', 'update', 'write a policy'],
    ['auth/kubernetes/role/new', 'create', 'assign policies'],
    ['identity/entity-alias', 'update', 'assign policies'],
    ['identity/entity/name/*', 'update', 'assign policies'],
    ['identity/group/name/shop', 'update', 'add members to shop?', 'allowed_parameters = { member_entity_ids = [] }'],
  ])('follows %s with %s', async (path, capabilities, expected, constraints) => {
    const name = await createGroup(admin, rule(path, capabilities, constraints));
    expect(findStep(await reportPath(admin), name)).toBe(expected);
    if (expected !== undefined) expect(await listObtainable(name)).toContain(expected);
  });

  test('omits a token role that allows only the root policy', async () => {
    await root.write('auth/token/roles/root', { allowed_policies: 'root' });
    const name = await createGroup(root, rule('auth/token/create/root', 'update'));
    await expect((await root.createToken({ policies: name })).write('auth/token/create/root')).rejects.toThrow(
      'root tokens',
    );
    expect(JSON.stringify(await reportPath(root.with({ namespace: 'shop' })))).not.toContain(`"${name}"`);
  });

  test.each([
    ['sys/cluster/invite', 'invite a node'],
    ['sys/storage/raft/snapshot', 'restore a snapshot'],
    ['sys/storage/raft/snapshot-force', 'restore a snapshot'],
    ['sys/plugins/catalog/auth/new', 'register a plugin'],
    ['sys/forwarding/mounts/*', 'configure a migration'],
  ])('counts %s as administration', async (path, expected) => {
    const name = await createGroup(root, rule(path, 'update sudo'));
    expect(findStep(await reportPath(root.with({ namespace: 'shop' })), name)).toBe(expected);
  });

  test('follows a templated rule for the entity that it fits', async () => {
    await admin.write('sys/policies/acl/own', { policy: rule('auth/token/create/{{identity.entity.name}}', 'update') });
    for (const name of ['app', 'unrelated']) await admin.write(`identity/entity/name/${name}`, { policies: 'own' });
    const report = await reportPath(admin);
    expect([findStep(report, 'app'), findStep(report, 'unrelated')]).toEqual(['create a token with app', undefined]);
  });

  test('omits a rule for a derived role that the pipeline overrides', async () => {
    const name = await createGroup(admin, rule('pki/issue/*', 'update'));
    const { can } = await reportPath(admin, 'pki/issue/service-shop-orders');
    const names = can.items.map(({ principal }) => principal.name);
    expect(names).toContain('service-shop-orders');
    expect(names).not.toContain(name);
  });

  test('stops after one step, and shows the next one in the report of that request', async () => {
    const path = 'auth/token/create/app';
    await admin.write('auth/token/roles/broker', { allowed_policies: await createGroup(admin, rule(path, 'update')) });
    const name = await createGroup(admin, rule('auth/token/create/broker', 'update'));
    const report = await reportPath(admin);
    expect([findStep(report, 'broker'), findStep(report, name)]).toEqual(['create a token with app', undefined]);
    expect(await listObtainable(name)).toEqual(['create a token with broker']);
    expect((await reportPath(admin, path)).indirect.items.map(({ principal }) => principal.name)).toContain(name);
  });

  test('omits the issuer of a certificate that a role accepts, and says so', async () => {
    const name = await createGroup(admin, rule('pki/sign/web', 'update'));
    const report = await reportPath(admin);
    expect(findStep(report, name)).toBeUndefined();
    expect(report.indirect_notes).toEqual([expect.stringContaining('Whoever can issue a certificate or JWT')]);
  });

  test('lists an inviter once, although both the host group and its service have access', async () => {
    const name = await createGroup(admin, rule('sys/hosts/groups/web/invite', 'update'));
    expect((await reportPath(admin)).indirect.items.filter(({ principal }) => principal.name === name)).toHaveLength(1);
  });

  test('omits a request that another rule denies', async () => {
    const name = await createGroup(
      admin,
      rule('auth/token/create/a*', 'update') + rule('auth/token/create/app', 'deny'),
    );
    expect(findStep(await reportPath(admin), name)).toBeUndefined();
  });

  test('includes the reader of a role ID that needs no secret ID', async () => {
    const path = 'auth/approle/role/unbound';
    await admin.write(path, { token_policies: 'reader', bind_secret_id: false, token_bound_cidrs: '127.0.0.1' });
    const name = await createGroup(admin, rule(`${path}/role-id`, 'read'));
    expect(findStep(await reportPath(admin), name)).toBe('read the role ID of unbound');
  });

  test("shows an ancestor's group only to that ancestor", async () => {
    const name = await createGroup(root, rule('shop/sys/hosts/*', 'update'));
    const all = await reportPath(root.with({ namespace: 'shop' }));
    const own = await reportPath(admin);
    expect(findStep(all, name)).toBe('add a host that runs shop-orders');
    expect(JSON.stringify(own)).not.toMatch(/"namespace":"(other\/)?"/);
  });

  test('has a step for each route of an auth method that issues credentials', async () => {
    const paths = mountableEngines.flatMap(({ class: type, kind, routes }) =>
      routes
        .filter(({ issues }) => type === 'auth' && issues !== undefined)
        .map(({ path }) => `auth/${kind}/${path.replaceAll(/:\w+/g, 'app')}`),
    );
    const names = await Promise.all(paths.map((path) => createGroup(admin, rule(path, 'read update sudo'))));
    const report = await reportPath(admin);
    expect(paths).toContain('auth/approle/role/app/secret-id');
    expect(paths.filter((_, at) => findStep(report, names[at] ?? '') === undefined)).toEqual([]);
  });
});

describe('an entity that has not logged in', () => {
  const jwtRole = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' };

  async function createTenant(method: string): Promise<TestClient> {
    const tenant = await createKvTenant(root, `tenant-${++groups}`);
    await tenant.write('sys/policies/acl/reader', { policy: rule('kv/secret', 'read') });
    await tenant.write(`sys/auth/${method}`, { type: method });
    return tenant;
  }

  const password = 'long-password';
  const readAccessor = async (tenant: TestClient, method: string): Promise<string> =>
    String(await tenant.read(`sys/auth/${method}`, 'data.accessor'));

  async function addAlias(tenant: TestClient, method: string, name: string): Promise<void> {
    const canonical_id = await tenant.read('identity/entity/name/early', 'data.id');
    const mount_accessor = await readAccessor(tenant, method);
    await tenant.write('identity/entity-alias', { name, canonical_id, mount_accessor });
  }

  /** The policy `own` has the rule. The token role `secret` allows reading the secret. */
  async function createTemplateTenant(method: string, path: string): Promise<TestClient> {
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

  async function readSecret(session: TestClient, folder: string): Promise<void> {
    await (folder === 'kv'
      ? session
      : session.with({ token: await session.write(`${folder}/secret`, {}, 'auth.client_token') })
    ).send('GET', 'kv/secret');
  }

  /** Returns the conditions of the entity's own access, or else its step. */
  async function findAccess(tenant: TestClient): Promise<string | undefined> {
    const report = await reportPath(tenant, 'kv/secret');
    const own = report.can.items.find(({ principal }) => principal.name === 'early');
    return own?.conditions.join() ?? findStep(report, 'early');
  }

  test('counts with the metadata of its first login, and then with the actual value', async () => {
    const tenant = await createTemplateTenant('jwt', 'kv/{{ALIAS.metadata.team}}');
    await tenant.write('identity/entity/name/early', { policies: 'own' });
    const withoutAlias = await findAccess(tenant);
    await addAlias(tenant, 'jwt', 'job');
    const withAlias = await findAccess(tenant);
    await readSecret(await logInWithJwt(tenant, 'app', { team: 'secret', groups: [] }), 'kv');
    expect([withoutAlias, withAlias]).toEqual(['template', 'template']);
    await logInWithJwt(tenant, 'app', { team: 'other', groups: [] });
    expect(await findAccess(tenant)).toBeUndefined();
  });

  test('counts with an external group that its login may add', async () => {
    const tenant = await createTemplateTenant('jwt', 'kv/{{identity.groups.names.staff.metadata.team}}');
    const group = { name: 'staff', type: 'external', metadata: { team: 'secret' } };
    await tenant.write('identity/group-alias', {
      name: 'staff',
      mount_accessor: await readAccessor(tenant, 'jwt'),
      canonical_id: await tenant.write('identity/group', group, 'data.id'),
    });
    await tenant.write('identity/entity/name/early', { policies: 'own' });
    await addAlias(tenant, 'jwt', 'job');
    const before = await findAccess(tenant);
    await readSecret(await logInWithJwt(tenant, 'app', { team: 'a', groups: ['staff'] }), 'kv');
    expect(before).toBe('template');
  });

  test.each(['kv', 'auth/token/create'])("counts with its own metadata in its user's rule below %s", async (folder) => {
    const tenant = await createTemplateTenant('userpass', `${folder}/{{identity.entity.metadata.team}}`);
    await tenant.write('auth/userpass/users/ann', { password, token_policies: 'own' });
    await tenant.write('identity/entity/name/early', { metadata: { team: 'other' } });
    await addAlias(tenant, 'userpass', 'ann');
    expect(await findAccess(tenant)).toBeUndefined();
    await tenant.write('identity/entity/name/early', { metadata: { team: 'secret' } });
    const before = await findAccess(tenant);
    await readSecret(
      tenant.with({ token: await tenant.write('auth/userpass/login/ann', { password }, 'auth.client_token') }),
      folder,
    );
    expect(before).toBe(folder === 'kv' ? 'login' : 'create a token with secret');
  });
});

test("a principal's report lists whom it can become", async () => {
  const name = await createGroup(admin, rule('sys/hosts/groups/web/invite', 'update'));
  expect(await listObtainable(name)).toEqual(['invite a host to web', 'add a host that runs shop-orders']);
  expect(await listObtainable('host-web-1', 'entity')).toEqual(['run shop-orders']);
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

test('outdated lists a host that has read the current version, while it reports an earlier one', async () => {
  const host = await enrollHost(admin, 'web-4', []);
  const writeVersion = async (): Promise<string> => {
    const { version, created_time } = Object((await admin.send('POST', secret, { data: { key: 'c' } }))['data']);
    return `${version}:${Date.parse(created_time)}:secret/shop/orders`;
  };
  const earlier = await writeVersion();
  const current = await writeVersion();
  await (await logInOnHost(host, 'web', 'shop-orders')).send('GET', secret);
  const isListed = async (retained: readonly string[], name = 'shop-orders') => {
    await sendReport(host, [{ name, retained }]);
    return JSON.stringify((await reportPath(admin)).current_version).includes('host-web-4');
  };
  expect(await isListed([earlier])).toBe(true);
  expect(await isListed([current, '1:1:secret/shop/other'])).toBe(false);
  expect(await isListed([earlier], 'other')).toBe(false);
  await admin.write('sys/hosts/groups/web/remove', { name: 'web-4' });
});

test('unused omits what a service, its owner and its hosts depend on', async () => {
  const { unused } = (await admin.read('sys/access/unused')) as UnusedReport;
  const names = Object.values(unused).flatMap(({ items }) => items.map(({ name }) => name));
  expect(names).toContain('kv/secret');
  expect(names.filter((name) => /^(flat\/shop\/idle|web|shop|host-invited)$/.test(name))).toEqual([]);
  expect(unused['secret-id'].total).toBe(0);
});

test("tighten keeps a service's needs in its owner's policy, and refuses a derived policy", async () => {
  await reportPath(owner);
  const policy = await admin.read('sys/access/tighten?policy=shop', 'data.policy');
  expect(policy).not.toContain('flat/shop/*');
  await admin.write('sys/policies/acl/shop', { policy });
  await owner.write('sys/services/shop-orders', definition);
  await expect(admin.send('GET', 'sys/access/tighten?policy=hosts-web')).rejects.toThrow('derived from the host group');
});

describe('an impact report', () => {
  const listImpacted = async (path: string, fields: object) => {
    const { data } = await admin.send('POST', 'sys/access/impact', { changes: [{ operation: 'write', path, fields }] });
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
  await admin.write('sys/service-owners/gone', { runs_on: [{ hosts: 'gone' }] });
  await admin.write('sys/services/gone', { owner: 'gone', runs_on: { hosts: 'gone' }, env: { A: 'gone/a' } });
  await admin.send('DELETE', 'sys/mounts/gone');
  const { steps } = await readCheck(admin, 'gone');
  expect(steps.find(({ kind }) => kind === 'derived')?.next_step).toContain('enable the mount');
});
