import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { countPoints, PluginDirectory } from './scripted-mounts.fixture.ts';
import type { ScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';

const directory = new PluginDirectory();
let node: TestNode;
let plugin: ScriptedPlugin;
let accessor: string;

beforeAll(async () => {
  node = await startTestNode({ settings: directory.settings });
  plugin = await directory.mount(node, 'corp', { type: 'auth' });
  accessor = String((await node.data('GET', 'sys/auth/corp'))['accessor']);
});

afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

const tryLogin = (name: string, body: JsonFields = {}): ReturnType<TestNode['call']> =>
  node.call('POST', `auth/corp/login/${name}`, { token: '', body: { password: 'correct', ...body } });

async function logIn(
  name: string,
  body: JsonFields = {},
): Promise<{ readonly client_token: string; readonly entity_id: string }> {
  const response = await tryLogin(name, body);
  expect(response.status, JSON.stringify(response.body)).toBe(200);
  return Object(response.body['auth']);
}

it('issues a token with an entity, the groups that the plugin reports, and its TTL', async () => {
  const group = await node.data('POST', 'identity/group', { name: 'ops', type: 'external', policies: ['oncall'] });
  await node.data('POST', 'identity/group-alias', { name: 'ops', mount_accessor: accessor, canonical_id: group['id'] });
  const auth = await logIn('ann', { policies: ['Web'], groups: ['ops'], ttl: 120 });
  expect(auth).toMatchObject({
    token_policies: ['default', 'web'],
    identity_policies: ['oncall'],
    lease_duration: 120,
    metadata: { username: 'ann' },
  });
  expect(await node.data('GET', `identity/entity/id/${auth.entity_id}`)).toMatchObject({
    aliases: [{ name: 'ann', mount_type: 'corp', mount_accessor: accessor }],
  });
});

it('reports that its logins are unknown, and counts its writers as administrators', async () => {
  const policy = 'path "auth/corp/users/*" { capabilities = ["update"] }';
  await node.call('POST', 'sys/policies/acl/helpdesk', { body: { policy } });
  await node.data('POST', 'identity/group', { name: 'helpdesk', policies: ['helpdesk'] });
  expect(await node.data('GET', 'sys/access/path?path=sys/mounts')).toMatchObject({
    administrators: { items: [{ principal: { name: 'helpdesk' } }] },
    indirect_notes: expect.arrayContaining([
      expect.stringContaining('unknown who can obtain access through auth/corp/'),
    ]),
  });
});

it.each(['root', 'ROOT', ' root ', 'response-wrapping', 'a,root'])('refuses the policy "%s"', async (policy) => {
  const { status, body } = await tryLogin('mallory', { policies: [policy] });
  expect([status, body['auth']]).toEqual([400, undefined]);
});

it('gives no token or lease on a path that is not a login', async () => {
  const login = await node.call('POST', 'auth/corp/script', { body: { reply: { policies: ['web'] } } });
  expect([login.status, login.body['auth']]).toEqual([500, undefined]);
  const leased = await node.call('POST', 'auth/corp/creds/web', { body: {} });
  expect([leased.status, plugin.listUsers()]).toEqual([400, []]);
});

it('renews a token only while the plugin agrees', async () => {
  const { client_token: token } = await logIn('bob', { ttl: 60 });
  const renewed = await node.call('POST', 'auth/token/renew-self', { token, body: { increment: 300 } });
  expect([Object(renewed.body['auth']).lease_duration, countPoints(plugin, 'renew')]).toEqual([300, 1]);
  const repair = plugin.failAt('renew');
  expect((await node.call('POST', 'auth/token/renew-self', { token, body: {} })).status).toBeGreaterThanOrEqual(400);
  repair();
});

it.each([true, false])('reports renewable=%s in the login and in a lookup', async (renewable) => {
  const auth = await logIn('ivy', { renewable });
  const token = auth.client_token;
  expect([auth, await node.data('POST', 'auth/token/lookup', { token })]).toMatchObject([{ renewable }, { renewable }]);
  expect((await node.call('POST', 'auth/token/renew-self', { token, body: {} })).status).toBe(renewable ? 200 : 400);
});

it('locks a user out after concurrent wrong passwords, until an operator unlocks them', async () => {
  await node.data('POST', 'sys/auth/corp/tune', { user_lockout_config: { lockout_threshold: '3' } });
  await Promise.all([1, 2, 3].map(() => tryLogin('cat', { password: 'wrong' })));
  expect([(await tryLogin('cat')).status, (await tryLogin('CAT', { password: 'wrong' })).status]).toEqual([403, 403]);
  await logIn('dan');
  expect(JSON.stringify(await node.data('GET', 'sys/locked-users'))).toContain('"cat"');
  await node.data('POST', `sys/locked-users/${accessor}/unlock/cat`, {});
  await logIn('cat');
});

it('gives concurrent first logins one entity', async () => {
  const logins = await Promise.all([1, 2, 3, 4].map(() => logIn('eve')));
  expect(new Set(logins.map((auth) => auth.entity_id)).size).toBe(1);
});

it('counts logins against the quota of their role', async () => {
  await node.data('POST', 'sys/quotas/rate-limit/hal', { path: 'auth/corp/', role: 'hal', rate: 1, interval: '1h' });
  await logIn('hal');
  expect([(await tryLogin('hal')).status, (await tryLogin('ida')).status]).toEqual([429, 200]);
});

it('refuses a contained entity, and revokes its token', async () => {
  const { client_token: token, entity_id: id } = await logIn('fay');
  await node.data('POST', 'sys/containment/contain', { principal: id });
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
  expect((await tryLogin('fay')).status).toBe(403);
});

it("enforces MFA by the plugin's type, and revokes its tokens with the mount", async () => {
  const { client_token: token } = await logIn('gus');
  const method = await node.data('POST', 'identity/mfa/method/totp', { issuer: 'test' });
  await node.data('POST', 'identity/mfa/login-enforcement/all', {
    mfa_method_ids: [method['method_id']],
    auth_method_types: ['corp'],
  });
  expect(await logIn('gus')).toMatchObject({ client_token: '', mfa_requirement: { mfa_constraints: { all: {} } } });
  await node.data('DELETE', 'sys/auth/corp');
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
});
