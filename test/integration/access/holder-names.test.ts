// Tests how histories and containments name a token's holder, and the jobs that start from a user's name.
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { setUpFleet } from '../../support/fleet.fixture.ts';
import { getAt } from '../../support/get-at.ts';
import { logInNewUser } from '../../support/tenants.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';
import { createShopTenant, job, logInAsHost, logInAsJob, logInOnHost } from '../workloads/services/team.fixture.ts';
import { invite, password } from './team-people/people.fixture.ts';

let node: TestNode;
let root: TestClient;
let mia: TestClient;

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await setUpFleet(root);
  mia = (await logInNewUser(root, 'mia', ['all'])).session;
});
afterAll(() => node.close());

/** Writes a secret, and returns the version's `created_by`. */
async function writeAs(client: TestClient): Promise<unknown> {
  const version = await client.write('secret/data/a', { data: { b: 'c' } }, 'data.version');
  return await root.read('secret/metadata/a', `data.versions.${String(version)}.created_by`);
}

test("a token's creator cannot pose as a person", async () => {
  const named = { display_name: 'mia', policies: ['all'], meta: { username: 'mia' } };
  expect(await writeAs(await root.createToken(named))).toMatchObject({ name: 'token-mia (from root)' });
  const orphan = await writeAs(await root.obtainToken('auth/token/create-orphan', named));
  expect([getAt(orphan, 'actor'), getAt(orphan, 'name')]).toEqual(['token-mia', undefined]);
  await root.write('auth/token/roles/any', { allowed_entity_aliases: '*' });
  const aliased = await root.obtainToken('auth/token/create/any', { ...named, entity_alias: 'mia' });
  expect(await writeAs(aliased)).toMatchObject({ name: 'token-mia (from root)' });
});

test("a token's creator cannot pose as a service", async () => {
  await root.write('auth/token/roles/aliases', { allowed_entity_aliases: '*' });
  const body = { policies: ['all'], entity_alias: 'lockstep-service:deploy' };
  expect(await writeAs(await root.obtainToken('auth/token/create/aliases', body))).toMatchObject({
    name: 'token (from root)',
  });
});

test("a team's lead cannot invite a name that poses as another holder", async () => {
  await root.write('sys/auth/staff', { type: 'userpass' });
  await root.write('auth/staff/users/ada', { password: 'pw' });
  await root.write('sys/teams/names', { join: false });
  const names = [];
  for (const name of ['root', 'token-ci', 'ada', 'bea']) {
    const secret = await invite(root, name, {}, 'names');
    await root.with({ token: '' }).write(`sys/users/${name}/accept`, { secret, password });
    await root.write(`auth/userpass/users/${name}`, { token_policies: 'all' });
    if (name === 'ada') await root.obtainToken('auth/staff/login/ada', { password: 'pw' });
    names.push(getAt(await writeAs(await root.obtainToken(`auth/userpass/login/${name}`, { password })), 'name'));
  }
  expect(names).toEqual(['userpass/root', 'userpass/token-ci', 'userpass/ada', 'bea']);
});

/** Returns the name of a holder whose entity has a generated name, and one alias at a new mount. */
async function nameAlias(type: string, alias: object): Promise<unknown> {
  await root.call('POST', `sys/auth/named-${type}`, { body: { type } });
  const accessor = await root.read(`sys/auth/named-${type}`, 'data.accessor');
  const id = await root.write('identity/entity-alias', { ...alias, mount_accessor: accessor }, 'data.canonical_id');
  return getAt(await root.write('sys/containment/contain', { principal: id }), 'containment.holder_name');
}

test.each(['mia ', 'mia\u200b', 'm\u0456a', 'TOKEN', '(ancestor namespace)'])(
  'adds the mount to the login name %j, which looks like another',
  async (name) => {
    expect(await nameAlias('oidc', { name })).toBe(`named-oidc/${name}`);
  },
);

test("names the person behind a console's token, and keeps Vault's fields", async () => {
  const session = await mia.createToken({ display_name: 'console' });
  const author = { actor: 'token-console', name: 'mia', entity_id: expect.any(String) };
  expect(await writeAs(session)).toMatchObject(author);
  await session.write('sys/policies/acl/new', { policy: '# empty' });
  expect(await root.read('sys/history?path=sys/policies/acl/new')).toMatchObject({ versions: [{ author }] });
});

test('adds the mount to a login name that two people have', async () => {
  const { session, entityId } = await logInNewUser(root, 'sam', ['all']);
  await root.write('sys/auth/guests', { type: 'userpass' });
  await root.write('auth/guests/users/sam', { password: 'pw', token_policies: 'all' });
  const guest = await root.obtainToken('auth/guests/login/sam', { password: 'pw' });
  expect([await writeAs(session), await writeAs(guest)]).toMatchObject([
    { name: 'userpass/sam' },
    { name: 'guests/sam' },
  ]);
  await root.write(`identity/entity/id/${entityId}`, { name: 'samuel' });
  expect(await writeAs(session)).toMatchObject({ name: 'samuel' });
});

test("names an AppRole and a host, and never by the role's ID", async () => {
  const logIn = async (role: string, metadata: object): Promise<TestClient> => {
    const body = { metadata: JSON.stringify(metadata) };
    const secretId = await root.write(`auth/approle/role/${role}/secret-id`, body, 'data.secret_id');
    return await root.obtainToken('auth/approle/login', { role_id: `${role}-id`, secret_id: secretId });
  };
  expect(await writeAs(await logIn('jobs', { role_name: 'mia' }))).toMatchObject({ name: 'approle/jobs' });
  const role = { role_id: 'hosts-web-id', token_policies: 'all', alias_from_metadata: 'host' };
  await root.write('auth/approle/role/hosts-web', role);
  expect(await writeAs(await logIn('hosts-web', { host: 'web-1' }))).toMatchObject({ name: 'host:web-1' });
});

test('names a Kubernetes service account with its namespace', async () => {
  const api = await startApiServer(Date.now);
  onTestFinished(api.close);
  await root.write('sys/auth/pods', { type: 'kubernetes' });
  await root.write('auth/pods/config', {
    kubernetes_host: api.url,
    kubernetes_ca_cert: certificate,
    token_reviewer_jwt: await api.accounts.token('kube-system/reviewer'),
  });
  const role = { bound_service_account_names: '*', bound_service_account_namespaces: '*', token_policies: 'all' };
  await root.write('auth/pods/role/any', role);
  const pod = await root.obtainToken('auth/pods/login', { role: 'any', jwt: await api.accounts.token('shop/web') });
  expect(await writeAs(pod)).toMatchObject({ name: 'pods/shop/web' });
});

test('names a service in a job or on a host, and an invited host', async () => {
  const { admin, team } = await createShopTenant(root, 'acme');
  const definition = { owner: 'shop', env: { KEY: 'flat/shop/key#key' } };
  await team.write('sys/services/shop-deploy', { ...definition, runs_on: job });
  await team.write('sys/services/shop-orders', { ...definition, runs_on: { hosts: 'web' } });
  await logInAsJob(admin, 'shop-deploy');
  await logInOnHost(await logInAsHost(admin, 'web'), 'web', 'shop-orders');
  const search = (prefix: string) => admin.read(`sys/leases/search?prefix=${prefix}`, 'data.leases');
  expect(await search('auth/jwt/')).toMatchObject([{ holder: { name: 'service:shop-deploy' } }]);
  expect(await search('auth/spiffe/')).toMatchObject([
    { holder: { name: 'service:shop-orders', host_name: 'host:one' } },
  ]);
  await admin.write('sys/hosts/groups/web/invite', { name: 'web-2' });
  const preview = await admin.write('sys/containment/contain', { principal: 'host:web-2' });
  expect(preview).toMatchObject({ containment: { holder_name: 'host:web-2' } });
});

test('a containment names its operator and the holder', async () => {
  const { session, entityId } = await logInNewUser(root, 'kim');
  const operator = await mia.createToken({ display_name: 'console' });
  const accessor = await session.read('auth/token/lookup-self', 'data.accessor');
  for (const principal of [accessor, entityId])
    expect(await operator.write('sys/containment/contain', { principal })).toMatchObject({
      containment: { holder_name: 'kim', contained_by: 'mia' },
    });
});

test('offboards a user who has never logged in, and no mistyped name', async () => {
  await root.write('auth/userpass/users/lee', { password: 'pw' });
  expect(await root.status('POST', 'sys/containment/contain', { body: { principal: 'lea', since: '0s' } })).toBe(404);
  const started = await root.write('sys/containment/contain', { principal: 'Lee', since: '0s' });
  expect(started).toMatchObject({ containment: { kind: 'login' } });
  const logIn = () => root.status('POST', 'auth/userpass/login/lee', { token: '', body: { password: 'pw' } });
  expect(await logIn()).toBe(403);
  await expect
    .poll(() => root.status('POST', 'sys/containment/release', { body: { principal: 'lee' } }))
    .toBeLessThan(300);
  node.advance(1_000);
  expect(await logIn()).toBe(200);
});

test('names a locked user with her mount, and unlocks her', async () => {
  await root.write('auth/userpass/users/eve', { password: 'pw' });
  const logIn = (password: string) => root.status('POST', 'auth/userpass/login/eve', { token: '', body: { password } });
  for (let attempt = 0; attempt < 5; attempt++) await logIn('wrong');
  const locked = await root.read('sys/locked-users', 'data.by_namespace.0.mount_accessors.0');
  expect(locked).toMatchObject({ mount_path: 'auth/userpass/', alias_identifiers: ['eve'] });
  await root.write(`sys/locked-users/${String(getAt(locked, 'mount_accessor'))}/unlock/eve`, {});
  expect(await logIn('pw')).toBe(200);
});
