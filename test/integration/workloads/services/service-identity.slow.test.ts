// A service's credentials reach no other entity or role.
import { createPublicKey } from 'node:crypto';
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createCsr, privateKeyPem } from '../../../support/fleet.fixture.ts';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import {
  createShopTenant,
  job,
  jobClaims,
  logInAsHost,
  logInAsJob,
  logInOnHost,
  logInWithJwt,
  rule,
} from './team.fixture.ts';

let node: TestNode;
let tenants = 0;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
});
afterAll(() => node.close());

const path = 'sys/services/shop-orders';
const inJob = { owner: 'shop', runs_on: job };
const onHosts = { owner: 'shop', runs_on: { hosts: 'web' } };
const createShop = () => createShopTenant(node.client, `tenant-${++tenants}`);
const readEntityId = (session: TestClient) => session.read('auth/token/lookup-self', 'data.entity_id').then(String);
const readAccessor = (admin: TestClient, mount: string) =>
  admin.read(`sys/auth/${mount}`, 'data.accessor').then(String);
const infraRole = { role_type: 'jwt', user_claim: 'sub', bound_audiences: ['lockstep'] };
const mint = { audience: 'lockstep', workload: { name: 'shop-orders' } };

async function joinBilling(admin: TestClient, entityId: string): Promise<void> {
  await admin.write('flat/billing', { key: 'secret' });
  await admin.write('sys/policies/acl/billing', { policy: rule('flat/billing', 'read') });
  await admin.write('identity/group/name/billing', { policies: ['billing'], member_entity_ids: [entityId] });
}

test.each([
  [job, jobClaims],
  [{ gitlab: job.github }, { project_path: 'acme/shop', ref: 'main', ref_type: 'branch' }],
])("a job in %j shares no entity with another role's job, in either order", async (place, claims) => {
  const { admin, team } = await createShop();
  await admin.write('auth/jwt/role/infra', infraRole);
  await team.write(path, { owner: 'shop', runs_on: place });
  const early = await logInAsJob(admin, 'shop-orders', claims);
  const infra = await logInWithJwt(admin, 'infra', {});
  await joinBilling(admin, await readEntityId(infra));
  const late = await logInWithJwt(admin, 'Service-Shop-Orders', claims);
  expect(await Promise.all([infra, early, late].map((one) => one.status('GET', 'flat/billing')))).toEqual([
    200, 403, 403,
  ]);
});

test('a pod does not get the entity of its service account', async () => {
  const cluster = await startApiServer(Date.now);
  onTestFinished(() => cluster.close());
  await node.client.write('sys/config/namespace-access', { allowed_addresses: '127.0.0.1' });
  const { admin, team } = await createShop();
  await admin.write('auth/kubernetes/config', {
    kubernetes_host: cluster.url,
    kubernetes_ca_cert: certificate,
    token_reviewer_jwt: await cluster.accounts.token('kube-system/reviewer'),
    disable_local_ca_jwt: true,
  });
  await admin.write('auth/kubernetes/role/infra', {
    bound_service_account_names: 'web',
    bound_service_account_namespaces: 'shop',
    audience: 'infra',
  });
  await team.write(path, { owner: 'shop', runs_on: { kubernetes: 'shop/web' } });
  const logIn = async (role: string, audience: string): Promise<TestClient> => {
    const jwt = await cluster.accounts.token('shop/web', { audience });
    return admin.with({
      token: await admin.with({ token: '' }).write('auth/kubernetes/login', { role, jwt }, 'auth.client_token'),
    });
  };
  await joinBilling(admin, await readEntityId(await logIn('infra', 'infra')));
  expect(await (await logIn('service-shop-orders', 'lockstep')).status('GET', 'flat/billing')).toBe(403);
});

test("a service's login and renewal change no other entity's metadata or external groups", async () => {
  const { admin, team } = await createShop();
  await admin.write('auth/jwt/role/infra', { ...infraRole, groups_claim: 'teams', claim_mappings: { tier: 'tier' } });
  const id = await admin.write('identity/group', { name: 'ops', type: 'external' }, 'data.id');
  await admin.write('identity/group-alias', {
    name: 'ops',
    canonical_id: id,
    mount_accessor: await readAccessor(admin, 'jwt'),
  });
  const entity = `identity/entity/id/${await readEntityId(await logInWithJwt(admin, 'infra', { teams: ['ops'], tier: 'a' }))}`;
  const before = await admin.read(entity);
  await team.write(path, inJob);
  await (await logInAsJob(admin, 'shop-orders')).write('auth/token/renew-self');
  expect(await admin.read(entity)).toEqual(before);
});

test("a template of the default policy does not expand to the job's subject", async () => {
  const { admin, team } = await createShop();
  const policy = rule(`flat/{{identity.entity.aliases.${await readAccessor(admin, 'jwt')}.name}}`, 'read');
  await admin.write('sys/policies/acl/default', { policy });
  await admin.write('flat/job', { key: 'secret' });
  await team.write(path, inJob);
  expect(await (await logInAsJob(admin, 'shop-orders')).status('GET', 'flat/job')).toBe(403);
});

test("another role cannot log in with a service's alias", async () => {
  const { admin } = await createShop();
  await admin.write('auth/jwt/role/infra', infraRole);
  await expect(logInWithJwt(admin, 'infra', { sub: 'Lockstep-Service:shop-orders' })).rejects.toThrow(': 403 ');
});

test("disabling or containing the subject's entity stops its logins to a service", async () => {
  const { admin, team } = await createShop();
  await admin.write('auth/jwt/role/infra', infraRole);
  await team.write(path, inJob);
  const service = await logInAsJob(admin, 'shop-orders');
  const principal = await readEntityId(await logInWithJwt(admin, 'infra', {}));
  await admin.write(`identity/entity/id/${principal}`, { disabled: true });
  await expect(logInAsJob(admin, 'shop-orders')).rejects.toThrow(': 403 ');
  await admin.write(`identity/entity/id/${principal}`, { disabled: false });
  await admin.write('sys/containment/contain', { principal });
  await expect(logInAsJob(admin, 'shop-orders')).rejects.toThrow(': 403 ');
  expect(await service.status('GET', path)).toBe(403);
});

test("containing a job's subject lists what it read as a service", async () => {
  const { admin, team } = await createShop();
  await admin.write('flat/shop/a', { key: 'secret' });
  await team.write(path, { ...inJob, env: { A: 'flat/shop/a' } });
  await (await logInAsJob(admin, 'shop-orders')).send('GET', 'flat/shop/a');
  const principal = 'login:jwt/job';
  await admin.write('sys/containment/contain', { principal });
  await expect
    .poll(async () => JSON.stringify(await admin.send('POST', 'sys/containment/status', { principal })))
    .toContain('flat/shop/a');
});

test.each([inJob, onHosts])(
  'a name that is used again does not inherit the grants of its entity: %j',
  async (first) => {
    const { admin, team } = await createShop();
    await team.write(path, first);
    const service = await (first === inJob
      ? logInAsJob(admin, 'shop-orders')
      : logInOnHost(await logInAsHost(admin, 'web'), 'web', 'shop-orders'));
    await joinBilling(admin, await readEntityId(service));
    await team.write(path, first);
    await team.send('DELETE', path);
    for (const next of [inJob, onHosts])
      expect((await team.call('POST', path, { body: next })).text).toContain('would log in as the entity');
    await admin.write(path, first);
  },
);

test("a service's SVID logs in to no other role, also after the service is deleted", async () => {
  const { admin, team } = await createShop();
  await team.write(path, inJob);
  const service = await logInAsJob(admin, 'shop-orders');
  const jwt = await service.write('spiffe/role/service-shop-orders/mintjwt', { audience: 'lockstep' }, 'data.token');
  await admin.write('spiffe/role/other', { template: '/service/undeclared' });
  const other = await admin.write('spiffe/role/other/mintjwt', { audience: 'lockstep' }, 'data.token');
  await admin.write('auth/spiffe/role/all', { workload_id_patterns: ['*'] });
  const child = await createKvTenant(admin, 'child');
  const [key] = JSON.parse((await admin.call('GET', 'spiffe/.well-known/keys')).text).keys;
  await child.write('sys/auth/jwt', { type: 'jwt' });
  await child.write('auth/jwt/config', {
    jwt_validation_pubkeys: [createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' })],
    jwt_supported_algs: ['ES256'],
  });
  await child.write('auth/jwt/role/all', infraRole);
  const logIn = async (svid: string): Promise<readonly number[]> => [
    await admin.with({ token: '' }).status('POST', 'auth/spiffe/login', { body: { role: 'all', jwt: svid } }),
    await child.with({ token: '' }).status('POST', 'auth/jwt/login', { body: { role: 'all', jwt: svid } }),
  ];
  expect(await logIn(other)).toEqual([200, 200]);
  expect(await logIn(jwt)).toEqual([403, 403]);
  await team.send('DELETE', path);
  expect(await logIn(jwt)).toEqual([403, 403]);
});

test("a service's X.509-SVID logs in only to its own role", async () => {
  const { admin, team } = await createShop();
  await team.write(path, onHosts);
  await admin.write('auth/spiffe/role/all', { workload_id_patterns: ['*'] });
  const host = await logInAsHost(admin, 'web');
  const cert = await host.write(
    'spiffe/role/hosts-web/mintx509',
    {
      csr: createCsr('a'),
      workload: mint.workload,
    },
    'data.certificate',
  );
  const client = node.client.with({ token: '', pathPrefix: admin.namespace, cert, key: privateKeyPem });
  const logIn = async (role: string) => await client.status('POST', 'auth/spiffe/login', { body: { role } });
  expect([await logIn('service-shop-orders'), await logIn('all')]).toEqual([200, 403]);
});

test('a host of the former group cannot log in with an SVID that is newer than the move', async () => {
  const { admin, team } = await createShop();
  for (const one of [path, 'sys/services/shop-cart']) await team.write(one, onHosts);
  const host = await logInAsHost(admin, 'web');
  await team.write(path, { owner: 'shop', runs_on: { hosts: 'other' } });
  // A request sees such a role until the move has committed.
  await admin.write('spiffe/role/hosts-stale', {
    template: '/service/{{workload.name}}',
    allowed_workloads: ['shop-orders'],
  });
  await admin.write('sys/policies/acl/default', { policy: rule('spiffe/role/hosts-stale/mintjwt', 'update') });
  const jwt = await host.write('spiffe/role/hosts-stale/mintjwt', mint, 'data.token');
  expect(
    await admin.with({ token: '' }).status('POST', 'auth/spiffe/login', { body: { role: 'service-shop-orders', jwt } }),
  ).toBe(403);
});

test('a wildcard rule does not reach a derived PKI or SPIFFE role', async () => {
  const { admin, team } = await createShop();
  const names = { common_name: 'a.example.com' };
  await team.write(path, { ...onHosts, files: { tls: { from: 'pki/issue/web', ...names, format: 'pem' } } });
  await team.write('sys/services/shop-job', inJob);
  const other = await grantPolicy(
    admin,
    'other',
    rule('pki/*', 'update') + rule('pki/issue/web', 'deny') + rule('spiffe/role/+/mintjwt', 'update'),
  );
  expect([
    await other.status('POST', 'pki/issue/service-shop-orders', { body: names }),
    await other.status('POST', 'pki/issuer/default/issue/service-shop-orders', { body: names }),
    await other.status('POST', 'spiffe/role/Hosts-Web/mintjwt', { body: mint }),
    await other.status('POST', 'spiffe/role/service-shop-job/mintjwt', { body: { audience: 'lockstep' } }),
  ]).toEqual([403, 403, 403, 403]);
});

async function enforceMfa(admin: TestClient, entityId: string): Promise<void> {
  const method = await admin.write('identity/mfa/method/totp', { issuer: 'shop' }, 'data.method_id');
  await admin.write('identity/mfa/login-enforcement/one', {
    mfa_method_ids: [method],
    identity_entity_ids: [entityId],
  });
}

test.each<[string, (admin: TestClient, id: string) => Promise<unknown>]>([
  [
    "a child namespace's group",
    async (admin, id) =>
      (await createKvTenant(admin, 'child')).send('POST', 'identity/group/name/billing', { member_entity_ids: [id] }),
  ],
  ['an OIDC assignment', (admin, id) => admin.send('POST', 'identity/oidc/assignment/billing', { entity_ids: [id] })],
  ['an MFA enforcement', enforceMfa],
])('a team cannot move a service whose entity is listed by %s', async (_, list) => {
  const { admin, team } = await createShop();
  await team.write(path, inJob);
  await list(admin, await readEntityId(await logInAsJob(admin, 'shop-orders')));
  const moved = { ...inJob, runs_on: { github: { repository: 'thief/own', branch: 'main' } } };
  expect((await team.call('POST', path, { body: moved })).text).toContain('would log in as the entity');
  await team.write(path, inJob);
});

test("a service's role does not evade an MFA enforcement on the subject's entity", async () => {
  const { admin, team } = await createShop();
  await admin.write('auth/jwt/role/infra', infraRole);
  await enforceMfa(admin, await readEntityId(await logInWithJwt(admin, 'infra', {})));
  await team.write(path, inJob);
  await expect(logInAsJob(admin, 'shop-orders')).rejects.toThrow(': 403 ');
  await logInAsJob(admin, 'shop-orders', { ...jobClaims, sub: 'other' });
});

test.each([inJob, onHosts])("a service's token is refused while its subject or host is disabled: %j", async (one) => {
  const { admin, team } = await createShop();
  await admin.write('auth/jwt/role/infra', infraRole);
  await team.write(path, one);
  const origin = await (one === inJob ? logInWithJwt(admin, 'infra', {}) : logInAsHost(admin, 'web'));
  const service = await (one === inJob ? logInAsJob(admin, 'SHOP-orders') : logInOnHost(origin, 'web', 'shop-orders'));
  const entity = `identity/entity/id/${await readEntityId(origin)}`;
  await admin.write(`identity/entity/id/${await readEntityId(team)}`, { disabled: true });
  for (const disabled of [true, false]) {
    await admin.write(entity, { disabled });
    expect(await service.status('GET', path)).toBe(disabled ? 403 : 200);
  }
});

test("a service's token is refused after its subject is merged into a disabled entity", async () => {
  const { admin, team } = await createShop();
  await admin.write('auth/jwt/role/infra', infraRole);
  await team.write(path, inJob);
  const service = await logInAsJob(admin, 'shop-orders');
  const subject = await readEntityId(await logInWithJwt(admin, 'infra', {}));
  const target = await admin.write('identity/entity', { disabled: true }, 'data.id');
  await admin.write('identity/entity/merge', { from_entity_ids: [subject], to_entity_id: target });
  expect(await service.status('GET', path)).toBe(403);
});

test('the SVID of a service that a restore has lost logs in to no other role', async () => {
  const { admin, team } = await createShop();
  await team.write('sys/services/shop-cart', onHosts);
  await admin.write('auth/spiffe/role/all', { workload_id_patterns: ['*'] });
  const host = await logInAsHost(admin, 'web');
  const operator = node.client;
  const { bytes } = await operator.call('GET', 'sys/storage/raft/snapshot');
  await team.write(path, onHosts);
  const jwt = await host.write('spiffe/role/hosts-web/mintjwt', mint, 'data.token');
  await operator.write('sys/storage/raft/snapshot', bytes);
  expect(await admin.with({ token: '' }).status('POST', 'auth/spiffe/login', { body: { role: 'all', jwt } })).toBe(403);
});
