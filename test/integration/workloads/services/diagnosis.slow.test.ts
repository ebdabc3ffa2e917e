import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { HostMachine, prepareForServices } from '../hosts/enrolled-host.fixture.ts';
import { enrollHost, listDenials, readCheck, readStatus, report } from './diagnosis.fixture.ts';
import {
  anyPlace,
  createTeam,
  job,
  jobClaims,
  jobIssuerConfig,
  logInAsJob,
  logInOnHost,
  manageServices,
  prepareNamespace,
  rule,
} from './team.fixture.ts';

let node: TestNode;
let root: TestClient;
let database: PostgresqlTestServer;
let tenants = 0;

beforeAll(async () => {
  [node, database] = await Promise.all([startTestNode(), startPostgresql()]);
  root = node.client;
});
afterAll(async () => {
  await node?.close();
  await database?.stop();
});

const path = 'sys/services/shop-orders';
const orders = {
  owner: 'shop',
  runs_on: { hosts: 'web' },
  env: { KEY: 'secret/shop/orders#key', OLD: 'flat/shop/old', DB: 'database/creds/orders' },
  files: { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' } },
  peers: ['shop-web'],
};
const secretRules = manageServices + rule('secret/data/shop/*', 'read') + rule('flat/shop/*', 'read');
const shopPolicy = secretRules + rule('database/creds/orders', 'read') + rule('pki/issue/web', 'update');

interface Shop {
  readonly admin: TestClient;
  readonly team: TestClient;
  readonly host: TestClient;
}

/** Creates a namespace in which `shop-orders` works on the host `web-1`, and `shop-web` in a CI job. */
async function createShop(): Promise<Shop> {
  const name = `tenant-${++tenants}`;
  const admin = await createKvTenant(root, name);
  await root.write(`sys/config/namespace-access/${name}`, { allowed_addresses: '127.0.0.1' });
  await prepareNamespace(admin);
  await admin.write('secret/data/shop/orders', { data: { key: 'hunter2', other: 'hunter2' } });
  await admin.write('flat/shop/old', { key: 'hunter2' });
  await admin.write('sys/mounts/database', { type: 'database' });
  await configureDatabase(admin, {
    plugin_name: 'postgresql-database-plugin',
    connection_url: database.connectionUrl,
    allowed_roles: '*',
    ...database.admin,
  });
  await admin.write('database/roles/orders', {
    db_name: 'main',
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
  });
  const team = await createTeam(admin, 'shop', shopPolicy);
  await team.write(path, orders);
  await team.write('sys/services/shop-web', { owner: 'shop', runs_on: job, env: { API: 'secret/shop/orders' } });
  return { admin, team, host: await enrollHost(admin, 'web-1', [{}]) };
}

const configureDatabase = (admin: TestClient, fields: object) =>
  admin.send('POST', 'database/config/main', { ...fields, verify_connection: false });
const contain = (admin: TestClient, principal: string) => admin.send('POST', 'sys/containment/contain', { principal });

const readEntityId = (session: TestClient) => session.read('auth/token/lookup-self', 'data.entity_id').then(String);

async function listProblems(session: TestClient, name?: string): Promise<readonly string[]> {
  const { ok, steps } = await readCheck(session, name);
  const problems = steps.filter(({ result }) => result !== 'ok');
  expect(ok).toBe(problems.every(({ result }) => result === 'warning'));
  expect(problems.filter(({ next_step: next }) => next === '')).toEqual([]);
  return problems.map(({ result, kind, subject, message }) => `${result} ${kind} ${subject}: ${message}`);
}

describe('check', () => {
  test('passes each step in order for a developer, and neither creates a credential nor records a use', async () => {
    const { admin, team } = await createShop();
    const listCredentials = () =>
      Promise.all([
        database.query('SELECT rolname FROM pg_roles ORDER BY 1'),
        ...['auth/token/accessors', 'pki/certs'].map((list) => admin.read(`${list}?list=true`, 'data.keys')),
      ]);
    const before = await listCredentials();
    const check = await readCheck(team);
    expect(check.steps.map(({ result, kind, subject }) => `${result} ${kind} ${subject}`)).toEqual([
      'ok owner shop',
      'ok derived shop-orders',
      'ok place web',
      'ok login auth/spiffe/role/service-shop-orders',
      'ok identity spiffe://example.org/service/shop-orders',
      'ok secret secret/shop/orders',
      'ok secret flat/shop/old',
      'ok database database/creds/orders',
      'ok certificate pki/issue/web',
      'ok peer shop-web',
    ]);
    expect(JSON.stringify(check)).not.toContain('hunter2');
    expect(await listProblems(team, 'shop-web')).toEqual([]);
    expect(await listCredentials()).toEqual(before);
    expect(await admin.read('sys/access/path?path=secret/shop/orders', 'data.did.items')).toMatchObject([
      { capability: 'create' },
    ]);
  });

  test.each<[string, (shop: Shop) => Promise<unknown>, ...string[]]>([
    [
      'the owner group is deleted',
      ({ admin }) => admin.send('DELETE', 'identity/group/name/shop'),
      'failed owner shop: .*does not exist',
      'failed login .*the owner no longer grants',
      'failed secret secret/shop/orders: the owner no longer grants',
      'failed secret flat/shop/old: the owner no longer grants',
      'failed database .*the owner no longer grants',
      'failed certificate .*the owner no longer grants',
    ],
    [
      'the owner lost a need',
      ({ admin }) => admin.write('sys/policies/acl/shop', { policy: secretRules + rule('pki/issue/web', 'update') }),
      'failed owner shop: .*database/creds/orders',
      'failed database database/creds/orders: the owner no longer grants',
    ],
    [
      'the login mount is replaced',
      ({ admin }) =>
        admin
          .send('DELETE', 'sys/auth/spiffe')
          .then(() => admin.write('sys/auth/spiffe', { type: 'spiffe' }))
          .then(() =>
            admin.write('auth/spiffe/config', {
              trust_domain: 'example.org',
              profile: 'local',
              mount: 'spiffe',
              audience: 'lockstep',
            }),
          ),
      'failed derived auth/spiffe/role/service-shop-orders: it is missing',
      'failed login .*does not exist',
    ],
    [
      'no host is enrolled',
      ({ admin }) => admin.write('sys/hosts/groups/web/remove', { name: 'web-1' }),
      'failed place web: no host is enrolled',
    ],
    ['no agent names the service', ({ host }) => report(host, []), 'failed place web: no agent in the group names'],
    ['the only host is contained', ({ admin }) => contain(admin, 'host:web-1'), 'failed place web: contained: web-1$'],
    [
      'one of two hosts is contained',
      ({ admin }) => enrollHost(admin, 'web-2', [{}]).then(() => contain(admin, 'host:web-2')),
      'warning place web: contained: web-2$',
    ],
    [
      'an agent fails',
      ({ host }) => report(host, [{ ready: false, error: 'no space left' }]),
      'failed place web-1: .*no space left',
    ],
    [
      'an agent has an old definition',
      ({ team }) => team.write(path, { ...orders, peers: [] }),
      'warning place web-1: as of .*s ago, .*not yet reported version 2',
    ],
    [
      'an error is older than the definition',
      ({ host, team }) =>
        report(host, [{ ready: false, error: 'old' }]).then(() => team.write(path, { ...orders, peers: [] })),
      'warning place web-1: .*not yet reported version 2[^:]*$',
    ],
    [
      'an agent cannot read the new definition',
      ({ host, team }) =>
        team
          .write(path, { ...orders, peers: [] })
          .then(() => report(host, [{ version: 0, ready: false, error: 'new' }])),
      'failed place web-1: .*new$',
    ],
    [
      'the service was denied',
      ({ host }) => logInOnHost(host, 'web', 'shop-orders').then((service) => service.call('GET', 'flat/a')),
      'warning denial flat/a: read was refused .*s ago: .*no access',
    ],
    [
      'the login mount has no audience',
      ({ admin }) => admin.write('auth/spiffe/config', { audience: [] }),
      'failed login .*no audience',
    ],
    [
      'the login mount has another source',
      ({ admin }) => admin.write('auth/spiffe/config', { mount: 'absent' }),
      'failed login .*no trust bundle',
    ],
    [
      'the service is contained',
      ({ admin }) => contain(admin, 'spiffe-id:spiffe://example.org/service/shop-orders'),
      'failed login .*contained',
      'failed identity .*contained',
    ],
    ['its entity is disabled', (shop) => editEntity(shop, { disabled: true }), 'failed login .*entity is disabled'],
    [
      'a policy of its entity denies a secret',
      (shop) =>
        shop.admin
          .write('sys/policies/acl/no', { policy: rule('flat/shop/old', 'deny') })
          .then(() => editEntity(shop, { policies: ['no'] })),
      'failed secret flat/shop/old: .*may not read flat/shop/old',
    ],
    [
      'a secret is missing',
      ({ admin }) => admin.send('DELETE', 'secret/metadata/shop/orders'),
      'failed secret secret/shop/orders: the secret does not exist',
    ],
    [
      'a secret is deleted',
      ({ admin }) => admin.send('DELETE', 'secret/data/shop/orders'),
      'failed secret secret/shop/orders: the latest version is deleted',
    ],
    [
      'a field is null',
      ({ admin }) => admin.write('secret/data/shop/orders', { data: { key: null, a: 1 } }),
      'failed secret secret/shop/orders: .*no field "key"',
    ],
    [
      'an unversioned secret is missing',
      ({ admin }) => admin.send('DELETE', 'flat/shop/old'),
      'failed secret flat/shop/old: the secret does not exist',
    ],
    [
      'a mount is disabled',
      ({ admin }) => admin.send('DELETE', 'sys/mounts/flat'),
      'failed derived .*no secrets engine',
      'failed secret flat/shop/old: .*no secrets engine',
    ],
    [
      'the database role is deleted',
      ({ admin }) => admin.send('DELETE', 'database/roles/orders'),
      'failed database database/creds/orders: the role does not exist',
    ],
    [
      'the connection does not allow the role',
      ({ admin }) => configureDatabase(admin, { allowed_roles: 'other' }),
      'failed database .*not an allowed role',
    ],
    [
      'the database refuses the administrator',
      ({ admin }) => configureDatabase(admin, { password: 'wrong' }),
      'failed database database/creds/orders: .*(password|login)',
    ],
    [
      'the database is down',
      ({ admin }) =>
        configureDatabase(admin, {
          connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/postgres',
          ...database.admin,
        }),
      'failed database database/creds/orders',
    ],
    [
      'the issuer may not issue',
      ({ admin }) => admin.send('PATCH', 'pki/issuer/default', { usage: 'read-only' }),
      'failed certificate pki/issue/web: .*may not issue',
    ],
    [
      'the PKI role is narrowed',
      ({ admin }) => admin.send('PATCH', 'pki/roles/web', { allowed_domains: ['example.net'] }),
      'failed certificate pki/issue/web: .*refuses',
    ],
    [
      'a peer is deleted',
      ({ team }) => team.send('DELETE', 'sys/services/shop-web'),
      'warning peer shop-web: there is no such service',
    ],
  ])('names exactly what is wrong if %s', async (_case, damage, ...expected) => {
    const shop = await createShop();
    await damage(shop);
    expect(await listProblems(shop.admin)).toEqual(expected.map((text) => expect.stringMatching(`^${text}`)));
  });

  async function editEntity({ admin, host }: Shop, fields: { readonly [name: string]: unknown }): Promise<void> {
    const service = await logInOnHost(host, 'web', 'shop-orders');
    await admin.write(`identity/entity/id/${await readEntityId(service)}`, fields);
  }

  test('reports an auth method without a configuration, and the containment of a job', async () => {
    const { admin, team } = await createShop();
    await admin.write('sys/auth/gitlab', { type: 'jwt' });
    const onGitlab = { gitlab: job.github, mount: 'gitlab' };
    await admin.write('sys/service-owners/shop', { runs_on: [...anyPlace.runs_on, onGitlab] });
    await team.write('sys/services/shop-ci', { owner: 'shop', runs_on: onGitlab });
    await team.write('sys/services/shop-pod', { owner: 'shop', runs_on: { kubernetes: 'shop/web' } });
    expect(await listProblems(team, 'shop-ci')).toEqual([
      'failed place auth/gitlab: the auth method is not configured',
    ]);
    expect(await listProblems(team, 'shop-pod')).toEqual([
      expect.stringMatching(/^failed place auth.kubernetes: .*kubernetes_host/),
    ]);
    const service = await logInAsJob(admin, 'shop-web');
    await service.send('GET', 'sys/services/shop-web');
    await contain(admin, `entity:${await readEntityId(service)}`);
    await readStatus(team, 'shop-web');
    expect(await listProblems(team, 'shop-web')).toEqual([
      'failed login auth/jwt/role/service-shop-web: the service is contained',
    ]);
  });

  test('says where to add a secret, and shows field names only to a client that may see them', async () => {
    const { admin, team } = await createShop();
    const findStep = async (session: TestClient) =>
      (await readCheck(session)).steps.find(({ kind }) => kind === 'secret');
    const observer = await grantPolicy(admin, 'observer', rule('sys/services/*', 'read'));
    const pipeline = await grantPolicy(
      admin,
      'pipeline',
      rule('sys/services/*', 'read') + rule('secret/subkeys/*', 'read'),
    );
    expect((await findStep(pipeline))?.field_names).toEqual(['key', 'other']);
    expect((await findStep(pipeline))?.message).toBe('the secret exists, and has "key", "other"');
    expect((await findStep(observer))?.message).toBe('the secret exists, and has "key"');
    await admin.write('secret/data/shop/orders', { data: { other: 'a' } });
    const missing = { mount: 'secret', path: 'shop/orders', fields: ['key'] };
    expect(await findStep(team)).toMatchObject({
      missing_secret: missing,
      field_names: ['other'],
      message: 'the secret has no field "key"; it has "other"',
      next_step: 'lockstep kv patch secret/shop/orders key=VALUE',
    });
    expect(JSON.stringify(await readCheck(observer))).not.toContain('other');
  });

  test("quotes a field's name in the command that it suggests", async () => {
    const { admin } = await createShop();
    const env = { KEY: 'secret/shop/orders#key$(touch${IFS}ran)' };
    await admin.write(path, { ...orders, env });
    expect((await readCheck(admin)).steps.find(({ kind }) => kind === 'secret')?.next_step).toContain(
      "lockstep kv patch secret/shop/orders 'key$(touch${IFS}ran)=VALUE'",
    );
  });

  test('checks a static role and the fields of a credential, and does not read a path of another engine', async () => {
    const { admin } = await createShop();
    await admin.write('sys/mounts/totp', { type: 'totp' });
    await admin.write('sys/policies/acl/shop', { policy: rule('*', 'read') });
    const env = {
      A: 'totp/code/a',
      B: 'totp/absent/b',
      C: 'database/creds/orders#user',
      D: 'database/static-creds/app',
    };
    await admin.write(path, { ...orders, runs_on: job, env, files: {} });
    const lasting = [
      /^warning secret totp.code.a: .*not read/,
      /^failed secret totp.absent.b/,
      /^failed database .*no field "user"/,
    ];
    const toMatchers = (...patterns: readonly RegExp[]) =>
      expect.arrayContaining(patterns.map((one) => expect.stringMatching(one)));
    expect(await listProblems(admin)).toEqual(toMatchers(...lasting, /^failed database database.static-creds.app/));
    await database.query(`CREATE ROLE app LOGIN ADMIN "${database.admin.username}"`);
    await admin.write('database/static-roles/app', { db_name: 'main', username: 'app', rotation_period: '2000h' });
    expect(await listProblems(admin)).toHaveLength(lasting.length);
  });

  test.each([
    [{ ref: 'refs/heads/dev' }, 'claim "ref" is "refs/heads/dev", and the role allows "refs/heads/main"'],
    [{ aud: 'vault' }, 'claim "aud" is "vault", and the role allows ["lockstep"]'],
    [{ iss: 'other' }, 'claim "iss" is "other", and the auth method allows "ci"'],
  ])('warns of a login with %o until the definition changes, and tells the job no value', async (claims, reason) => {
    const { admin, team } = await createShop();
    await admin.write('auth/jwt/config', { ...jobIssuerConfig, bound_issuer: 'ci' });
    const login = logInAsJob(admin, 'shop-web', { ...jobClaims, iss: 'ci', ...claims });
    await expect(login).rejects.toThrow(/^(?!.*allows).*error validating/s);
    expect(await listProblems(team, 'shop-web')).toEqual([expect.stringContaining(`s ago: ${reason}`)]);
    await team.write('sys/services/shop-web', { owner: 'shop', runs_on: job });
    expect(await listProblems(team, 'shop-web')).toEqual([]);
  });

  test('runs only the given kinds of steps', async () => {
    const { team } = await createShop();
    expect(await team.read(`${path}/check?kinds=peer,owner`, 'data.steps')).toMatchObject([
      { kind: 'owner' },
      { kind: 'peer' },
    ]);
    expect(await team.status('GET', `${path}/check?kinds=secrets`)).toBe(400);
    expect(await team.status('GET', 'sys/services/shop-absent/check')).toBe(404);
  });
});

describe('status', () => {
  const undeclared = 'the service has no access to this path';

  test('lists what each host received and was denied, and counts the live credentials', async () => {
    const { admin, team, host } = await createShop();
    const other = await enrollHost(admin, 'web-2', [{ ready: false, error: 'no secret' }]);
    const first = await logInOnHost(host, 'web', 'shop-orders');
    const second = await logInOnHost(other, 'web', 'shop-orders');
    for (const read of ['secret/data/shop/orders', 'database/creds/orders']) await first.send('GET', read);
    await first.write('pki/issue/service-shop-orders', { common_name: 'orders.example.com' });
    await admin.send('DELETE', 'flat/shop/old');
    for (const read of ['flat/shop/old', 'flat/shop/old', 'secret/data/shop/new', `secret/data/${first.token}`])
      await second.call('GET', read);
    await (await logInOnHost(host, 'web', 'shop-orders')).write('auth/token/revoke-self');
    const received = ['database/creds/orders', 'pki/issue/web', 'secret/shop/orders'].map((one) => ({ path: one }));
    expect(await readStatus(team)).toMatchObject({
      instances: [
        { kind: 'host', name: 'web-2', received: [], report: { ready: false, error: 'no secret' } },
        { kind: 'host', name: 'web-1', received, report: { ready: true } },
      ],
      credentials: { tokens: 2, leases: 1 },
      notes: [],
    });
    expect(await listDenials(team)).toEqual([
      'web-2: read flat/shop/old: the secret does not exist or is deleted',
      `web-2: read secret/*: ${undeclared}`,
      `web-2: read secret/shop/new: ${undeclared}`,
    ]);
  });

  test('lists a job, and the login from another branch', async () => {
    const { admin, team } = await createShop();
    await (await logInAsJob(admin, 'shop-web')).send('GET', 'secret/data/shop/orders');
    await expect(logInAsJob(admin, 'shop-web', { ...jobClaims, ref: 'refs/heads/fix' })).rejects.toThrow();
    expect((await readStatus(team, 'shop-web')).instances).toMatchObject([
      { kind: 'job', name: 'acme/shop@main', received: [{ path: 'secret/shop/orders' }] },
    ]);
    expect(await listDenials(team, 'shop-web')).toEqual([expect.stringMatching(/^job: login auth.jwt.login: .*"ref"/)]);
  });

  test('lists each pod that holds a token', async () => {
    const { admin, team } = await createShop();
    const kubernetes = await startApiServer(Date.now);
    onTestFinished(() => kubernetes.close());
    const config = { kubernetes_host: kubernetes.url, kubernetes_ca_cert: certificate, disable_local_ca_jwt: true };
    await admin.write('auth/kubernetes/config', {
      ...config,
      token_reviewer_jwt: await kubernetes.accounts.token('kube-system/reviewer'),
    });
    await team.write('sys/services/shop-pod', {
      owner: 'shop',
      runs_on: { kubernetes: 'shop/web' },
      env: { API: 'secret/shop/orders' },
    });
    const jwt = await kubernetes.accounts.token('shop/web', {
      audience: 'lockstep',
      pod: { name: 'web-abc', uid: '1' },
    });
    const pod = admin.with({
      token: await admin
        .with({ token: '' })
        .write('auth/kubernetes/login', { role: 'service-shop-pod', jwt }, 'auth.client_token'),
    });
    for (const read of ['orders', 'new']) await pod.call('GET', `secret/data/shop/${read}`);
    expect((await readStatus(team, 'shop-pod')).instances).toMatchObject([
      { name: 'shop/web', received: [{ path: 'secret/shop/orders' }] },
      { kind: 'pod', name: 'web-abc' },
    ]);
    expect(await listDenials(team, 'shop-pod')).toEqual([`web-abc: read secret/shop/new: ${undeclared}`]);
    expect(await listProblems(team, 'shop-pod')).toEqual([expect.stringMatching(/^warning denial secret.shop.new/)]);
  });

  test("keeps a token's denial through a flood of failed logins, and says that some are missing", async () => {
    const { admin, team } = await createShop();
    await (await logInAsJob(admin, 'shop-web')).call('GET', 'secret/data/shop/new');
    for (let count = 0; count < 40; count++)
      await logInAsJob(admin, 'shop-web', { sub: `job-${count}` }).catch(() => undefined);
    const { denials, notes } = await readStatus(team, 'shop-web');
    expect([denials.length, denials.at(-1)?.path]).toEqual([16, 'secret/shop/new']);
    expect(notes).toEqual([expect.stringMatching(/^Denials before .* may be missing/)]);
  });
});

test('a developer learns nothing about the services, hosts and denials of others', async () => {
  const { admin, team, host } = await createShop();
  await createTeam(admin, 'bank', rule('a', 'read'));
  await admin.write('sys/services/bank-ledger', { owner: 'bank', runs_on: { hosts: 'web' } });
  const ledger = { name: 'bank-ledger', ready: false, error: 'bank error' };
  await report(host, [{}, ledger]);
  await contain(admin, await enrollHost(admin, 'bank-1', [ledger]).then(() => 'host:bank-1'));
  await (await logInOnHost(host, 'web', 'bank-ledger')).call('GET', 'secret/data/bank/a');
  await admin.write('sys/services/shop-reused', { owner: 'bank', runs_on: job });
  await (await logInAsJob(admin, 'shop-reused')).call('GET', 'secret/data/bank/b');
  expect(await listDenials(admin, 'shop-reused')).toHaveLength(1);
  await admin.send('DELETE', 'sys/services/shop-reused');
  await expect
    .poll(() => team.status('POST', 'sys/services/shop-reused', { body: { owner: 'shop', runs_on: job } }))
    .toBe(200);
  const reports = [await readCheck(team), await readStatus(team), await readStatus(team, 'shop-reused')];
  expect(JSON.stringify(reports)).not.toContain('bank');
  for (const route of ['check', 'status'])
    expect(await team.status('GET', `sys/services/bank-ledger/${route}`)).toBe(403);
  const sibling = await createShop();
  expect(await listDenials(sibling.admin, 'shop-web')).toEqual([]);
});

test("follows a real agent from a missing secret to its delivery, and shows no denial of the agent's own", async () => {
  await prepareForServices(node);
  await root.write(path, { owner: 'shop', runs_on: { hosts: 'web' }, env: { API: 'secret/shop/orders' } });
  await using machine = await HostMachine.enroll(node, 'web-1', ['shop-orders']);
  await machine.startAgent();
  await expect
    .poll(() => listProblems(root))
    .toEqual([
      'failed secret secret/shop/orders: the secret does not exist',
      expect.stringMatching(/^failed place web-1: .*secret.shop.orders/),
    ]);
  await root.write('secret/data/shop/orders', { data: { key: 'value' } });
  await expect.poll(() => listProblems(root)).toEqual([]);
  expect((await readStatus(root)).instances).toMatchObject([
    { name: 'web-1', received: [{ path: 'secret/shop/orders' }] },
  ]);
  expect(await listDenials(root)).toEqual(['web-1: read secret/shop/orders: the secret does not exist or is deleted']);
});

// This test moves the clock, so it comes last.
test('a check reports a host that has stopped reporting, and then an expired CA', async () => {
  const shop = await createShop();
  const admin = root.with({ namespace: shop.admin.namespace });
  node.advance(5 * 60_000);
  await report(shop.host, [{}]);
  node.advance(2 * 60_000);
  expect((await readCheck(admin)).steps).toContainEqual(
    expect.objectContaining({
      result: 'ok',
      message: 'named by the agent on web-1, as of 2m ago; delivered without a health check on web-1',
    }),
  );
  node.advance(60_000);
  expect(await listProblems(admin)).toEqual(['failed place web: no report for 3m: web-1']);
  expect((await readStatus(admin)).instances).toMatchObject([{ state: 'silent', report: { ready: false } }]);
  node.advance(721 * 3_600_000);
  expect(await listProblems(admin)).toContainEqual(expect.stringMatching(/^failed certificate .*expired/));
});
