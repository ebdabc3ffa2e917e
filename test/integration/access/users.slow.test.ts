import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { computePasscode, createMfaUser } from '../../support/login-mfa.fixture.ts';
import { waitUntil } from '../../support/wait.ts';
import { allow, createTeam } from '../access-grants/team.fixture.ts';
import { Client, createCsr, setUpFleet } from '../containment/fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
const root = new Client({ node });
const anonymous = root.with({ token: '' });
await setUpFleet(root);
const accessor = await root.ask('sys/auth/userpass', undefined, 'data.accessor');
for (const name of ['shop', 'admins']) await root.ask(`identity/group/name/${name}`, { policies: [name] });
const password = 'chosen-by-the-user';

const invite = (name: string, fields: JsonFields = {}, author = root) =>
  author.ask(`sys/users/${name}/invite`, fields, 'data.secret');
const tryInvite = async (name: string, fields: JsonFields = {}, author = root) =>
  (await author.send(`sys/users/${name}/invite`, fields)).text;
const accept = async (name: string, secret: string, fields: JsonFields = {}) =>
  (await anonymous.send(`sys/users/${name}/accept`, { secret, password, ...fields })).status;
const logIn = (name: string) => root.obtain(`auth/userpass/login/${name}`, { password });
const tryLogIn = async (name: string, given: string) =>
  (await anonymous.send(`auth/userpass/login/${name}`, { password: given })).status;
const change = (name: string, current: string) =>
  anonymous.send(`auth/userpass/login/${name}/password`, { password: current, new_password: password });

async function prepareEntity(name: string, group: string): Promise<string> {
  const id = await root.ask(`identity/entity/name/${name}`, {}, 'data.id');
  await root.ask('identity/entity-alias', { name, canonical_id: id, mount_accessor: accessor });
  await root.ask(`identity/group/name/${group}`, { member_entity_ids: [id] });
  return id;
}

async function createLead(name: string): Promise<Client> {
  await root.ask(`sys/policy/${name}`, {
    policy: `path "sys/users/*" { capabilities = ["update"] }
      path "auth/userpass/users/*" { capabilities = ["create"] allowed_parameters = { password = [], token_ttl = [] } }
      path "identity/entity/name/*" { capabilities = ["update"] }
      path "identity/group/name/shop" { capabilities = ["update"] }`,
  });
  return await root.enroll(name, name);
}

test('one of several concurrent acceptances sets the password, and the audit log has no secret', async () => {
  const replaced = await invite('mia');
  const secret = await invite('MIA', { groups: ['Shop'], policies: ['all'] });
  expect([await accept('mia', replaced), await accept('other', secret)]).toEqual([400, 400]);
  for (const fields of [{ password: 'short' }, { password: 'é'.repeat(40) }, { policies: ['admins'] }])
    expect(await accept('mia', secret, fields)).toBe(400);
  const statuses = await Promise.all([0, 1, 2].map((at) => accept('Mia', secret, { password: password + at })));
  expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 400, 400]);
  const login = await anonymous.ask('auth/userpass/login/mia', { password: password + statuses.indexOf(200) }, 'auth');
  expect(login).toMatchObject({ policies: ['all', 'default', 'shop'] });
  for (const text of [secret, password]) expect(node.audited).not.toContain(text);
});

test('an invitation expires, at the latest with the token of its author', async () => {
  const author = await root.obtain('auth/token/create', { policies: ['all'], ttl: '1h' });
  const end = await author.ask('sys/users/capped/invite', {}, 'data.expire_time');
  expect(Date.parse(end)).toBe(Date.parse(await author.lookUp('expire_time')));
  const secret = await invite('late', { ttl: 1 });
  await waitUntil(async () => !(await root.send('sys/users/invitations')).text.includes('"late"'), 'the deletion');
  expect(await accept('late', secret)).toBe(400);
});

test('an invitation takes over no user, used entity or entity of another login', async () => {
  const secret = await invite('taken');
  await root.ask('auth/userpass/users/Taken', { password: 'pw' });
  expect([await accept('taken', secret), await tryLogIn('taken', 'pw')]).toEqual([400, 200]);
  expect(await tryInvite('TAKEN')).toContain('is in use');
  await root.ask('auth/userpass/users/taken', 'DELETE');
  expect(await tryInvite('taken')).toContain('is in use');
  const other = await root.enroll('Robot');
  expect(await tryInvite('robot')).toContain('exists without this login');
  const canonical_id = await other.lookUp('entity_id');
  await root.ask('identity/entity-alias', { name: 'ROBOT', canonical_id, mount_accessor: accessor });
  expect(await tryInvite('robot')).toContain('is in use');
  expect((await root.send('sys/users/robot/remove', {})).text).toContain('another method');
  expect(await other.works()).toBe(true);
});

test('an invitation grants only what its author may, also through a prepared entity', async () => {
  const lead = await createLead('lead');
  for (const fields of [{ groups: ['ADMINS'] }, { policies: ['all'] }])
    expect(await tryInvite('eve', fields, lead)).toContain('permission denied');
  expect(await tryInvite('eve', { policies: ['Root'] })).toContain('root token');
  const secret = await invite('eve', { groups: ['shop'] }, lead);
  await prepareEntity('Eve', 'admins');
  expect(await accept('eve', secret)).toBe(400);
  expect(await tryInvite('eve', {}, lead)).toContain('identity/group/name/admins');
  const id = await prepareEntity('ann', 'shop');
  expect(await accept('ann', await invite('ann', {}, lead))).toBe(200);
  expect(await (await logIn('ann')).lookUp('entity_id')).toBe(id);
  expect((await lead.send('sys/users/ann/remove', {})).status).toBe(403);
});

test.each([
  ['revoked', (lead: Client) => lead.ask('auth/token/revoke-self', {})],
  ['contained', () => root.block('contained')],
  ['disabled', () => root.ask('identity/entity/name/disabled', { disabled: true })],
  ['restricted', () => root.ask('sys/policy/restricted', allow('sys/users/*'))],
])('an invitation ends when its author is %s', async (name, end) => {
  const lead = await createLead(name);
  const secret = await invite(`by-${name}`, {}, lead);
  await end(lead);
  expect(await accept(`by-${name}`, secret)).toBe(400);
});

test('temporary access to a group cannot invite into it', async () => {
  const { name, mia, grant } = await createTeam(root, '*');
  await root.ask('sys/policy/inviter', allow('sys/users/*', 'auth/userpass/*', 'identity/entity/*'));
  await root.ask(`identity/group/name/${name}-mia`, { policies: ['inviter'] });
  await grant();
  expect(await tryInvite('lasting', { groups: [name] }, mia)).toContain('permission denied');
});

test('an invitation works only in its namespace', async () => {
  await root.ask('sys/namespaces/tenant', {});
  const tenant = root.with({ namespace: 'tenant/' });
  expect(await tryInvite('guest', {}, tenant)).toContain('auth enable userpass');
  await tenant.ask('sys/auth/userpass', { type: 'userpass' });
  const secret = await invite('guest', {}, tenant);
  expect(await accept('guest', secret)).toBe(400);
  await anonymous.ask('tenant/sys/users/guest/accept', { secret, password });
  await tenant.obtain('auth/userpass/login/guest', { password });
});

test('a removal ends tokens and invitations, and a new user of that name inherits nothing', async () => {
  await accept('lee', await invite('lee', { policies: ['all'], groups: ['admins'] }));
  const lee = await logIn('lee');
  const tokens = [lee, await lee.obtain('auth/token/create'), await lee.obtain('auth/token/create', { type: 'batch' })];
  const sent = await invite('friend', {}, lee);
  const withdrawn = await invite('withdrawn');
  expect((await lee.send('sys/users/lee/remove', {})).text).toContain('another administrator');
  for (const name of ['LEE', 'withdrawn']) await root.ask(`sys/users/${name}/remove`, {});
  expect(await tryLogIn('lee', password)).toBe(400);
  await accept('lee', await invite('lee'));
  expect(await anonymous.ask('auth/userpass/login/lee', { password }, 'auth.policies')).toEqual(['default']);
  for (const token of tokens) expect(await token.works()).toBe(false);
  expect([await accept('friend', sent), await accept('withdrawn', withdrawn)]).toEqual([400, 400]);
});

test('a password change needs the current password, and counts toward the lockout', async () => {
  await root.hire('kim');
  expect((await change('kim', 'pw')).status).toBe(200);
  expect([await tryLogIn('kim', 'pw'), await tryLogIn('kim', password)]).toEqual([400, 200]);
  for (let count = 0; count < 5; count++) await change('kim', 'wrong');
  expect((await change('kim', password)).text).toBe((await change('nobody', password)).text);
  expect(await tryLogIn('kim', password)).toBe(400);
});

test('a password change waits for MFA, and fails only if an administrator has reset the password meanwhile', async () => {
  const methodId = await root.ask('identity/mfa/method/totp', { issuer: 'test' }, 'data.method_id');
  const write = async (path: string, body: JsonFields) => JSON.parse((await root.send(path, body)).text || '{}');
  const { entityId, url } = await createMfaUser(write, { name: 'joe', accessor, methodId });
  await root.ask('identity/mfa/login-enforcement/joe', { mfa_method_ids: [methodId], identity_entity_ids: [entityId] });
  const validate = ({ text }: { readonly text: string }) =>
    anonymous.send('sys/mfa/validate', {
      mfa_request_id: JSON.parse(text).auth.mfa_requirement.mfa_request_id,
      mfa_payload: { [methodId]: [computePasscode(url)] },
    });
  const outdated = await change('joe', 'pw');
  expect(await tryLogIn('joe', password)).toBe(400);
  await root.ask('auth/userpass/users/joe/password', { password: 'reset' });
  expect((await validate(outdated)).text).toContain('had no effect');
  const pending = await change('joe', 'reset');
  expect(await tryLogIn('joe', 'guess-of-a-stranger')).toBe(400);
  expect((await validate(pending)).status).toBe(200);
  expect([await tryLogIn('joe', 'reset'), await tryLogIn('joe', password)]).toEqual([400, 200]);
});

test.each([
  ['sys/users/a/invite', {}],
  ['sys/hosts/groups/a/invite', { name: 'a' }],
  ['sys/cluster/invite', {}],
  ['sys/access-requests', { group: 'a', reason: 'a' }],
  ['sys/access-requests/a/approve', {}],
  ['sys/access-rules/shop', { auth_mount: 'userpass' }],
])('%s rejects an unknown field', async (path, body) => {
  expect(await root.send(path, { ...body, tll: '1m' })).toMatchObject({
    status: 400,
    text: expect.stringMatching(/tll.* is unknown/),
  });
});

test.each([false, true])('a login that awaits MFA does not outlast a removal (shared entity: %s)', async (isShared) => {
  const name = `pending-${isShared}`;
  const methodId = await root.ask('identity/mfa/method/totp', { issuer: name }, 'data.method_id');
  const write = async (path: string, body: JsonFields) => JSON.parse((await root.send(path, body)).text || '{}');
  const { entityId, url } = await createMfaUser(write, { name, accessor, methodId });
  const enforcement = { mfa_method_ids: [methodId], identity_entity_ids: [entityId] };
  await root.ask(`identity/mfa/login-enforcement/${name}`, enforcement);
  const mount_accessor = await root.ask('sys/auth/approle', undefined, 'data.accessor');
  if (isShared) await root.ask('identity/entity-alias', { name, canonical_id: entityId, mount_accessor });
  const member = 'auth.mfa_requirement.mfa_request_id';
  const mfa_request_id = await anonymous.ask(`auth/userpass/login/${name}`, { password: 'pw' }, member);
  await root.ask(`sys/users/${name}/remove`, {});
  const mfa_payload = { [methodId]: [computePasscode(url)] };
  expect((await anonymous.send('sys/mfa/validate', { mfa_request_id, mfa_payload })).text).not.toContain(
    'client_token',
  );
});

test('a removal ends the orphan tokens of the user, and their invitations', async () => {
  const user = await root.hire('leaver');
  const orphan = await user.obtain('auth/token/create-orphan');
  const secret = await invite('return', { policies: ['all'] }, orphan);
  await root.ask('sys/users/leaver/remove', {});
  expect([await orphan.works(), await accept('return', secret)]).toEqual([false, 400]);
});

test('a removal revokes the tokens that an orphan token has created, but spares its secret IDs', async () => {
  const orphan = await (await root.hire('builder')).obtain('auth/token/create-orphan');
  const second = await orphan.obtain('auth/token/create-orphan');
  const batch = await second.obtain('auth/token/create-orphan', { type: 'batch' });
  const job = await orphan.enroll('built');
  const stored = await second.lookUp('accessor');
  const login = await orphan.issueSecretId('built');
  const isStored = async () => (await root.send('auth/token/accessors?list=true')).text.includes(stored);
  expect(await isStored()).toBe(true);
  await root.ask('sys/users/builder/remove', {});
  expect([await second.works(), await batch.works()]).toEqual([false, false]);
  await waitUntil(async () => !(await isStored()), 'the revocation');
  expect([await job.works(), (await anonymous.send('auth/approle/login', login)).status]).toEqual([true, 200]);
});

test('a removal ends the wrapped tokens, role tokens and SVIDs of an orphan token, but spares its users', async () => {
  await root.ask('auth/token/roles/detached', { orphan: true, allowed_entity_aliases: '*' });
  const orphan = await (await root.hire('founder')).obtain('auth/token/create-orphan');
  const wrapping = orphan.with({ headers: { 'X-Vault-Wrap-TTL': '1h' } });
  const token = await wrapping.ask('auth/token/create-orphan', {}, 'wrap_info.token');
  const logInWith = (cert: string, name: string) => root.with({ cert }).obtain('auth/cert/login', { name });
  const ended = [
    await root.obtain('sys/wrapping/unwrap', { token }),
    await orphan.obtain('auth/token/create/detached', { entity_alias: 'disguise' }),
    await logInWith(await orphan.mintX509('own'), 'svids'),
  ];
  await accept('heir', await invite('heir', {}, orphan));
  const spared = [
    await logIn('heir'),
    await logInWith(await (await orphan.enroll('machine')).mintX509('web'), 'svids'),
    await logInWith(await orphan.ask('pki/sign/web', { csr: createCsr('web') }, 'data.certificate'), 'pki'),
  ];
  await root.ask('sys/users/founder/remove', {});
  for (const client of [...ended, ...spared]) expect(await client.works()).toBe(spared.includes(client));
});

test.each(['service', 'batch'])('a removal ends the orphan %s tokens that are created during it', async (type) => {
  for (const name of ['a', 'b', 'c'].map((round) => `${type}-${round}`)) {
    const user = await root.hire(name);
    const tokens: string[] = [];
    const loops = Array.from({ length: 8 }, async () => {
      for (;;) {
        const { status, text } = await user.send('auth/token/create-orphan', { type });
        if (status !== 200) return;
        tokens.push(JSON.parse(text).auth.client_token);
      }
    });
    await waitUntil(() => tokens.length > 8, 'the first tokens');
    await root.ask(`sys/users/${name}/remove`, {});
    await Promise.all(loops);
    for (const token of tokens) expect(await root.with({ token }).works()).toBe(false);
  }
});

test('an orphan token can replace itself repeatedly until the removal of its user', async () => {
  let client = await root.hire('chain');
  for (let count = 0; count < 60; count++) {
    const { status, text } = await client.send('auth/token/create-orphan', {});
    expect(status, text).toBe(200);
    client = root.with({ token: JSON.parse(text).auth.client_token });
  }
  expect(await client.works()).toBe(true);
  await root.ask('sys/users/chain/remove', {});
  expect(await client.works()).toBe(false);
});

test('a contained, disabled or distant user cannot change her password', async () => {
  for (const name of ['off', 'far', 'thief']) await root.hire(name);
  await root.ask('identity/entity/name/off', { disabled: true });
  await root.ask('auth/userpass/users/far', { token_bound_cidrs: '127.9.9.9/32' });
  await root.block('thief');
  for (const name of ['off', 'far', 'thief']) {
    expect((await change(name, 'pw')).status).toBe(403);
    expect([await tryLogIn(name, 'pw'), await tryLogIn(name, password)]).toEqual([403, 400]);
  }
});

test('a concurrent password change does not undo a removal', async () => {
  for (const name of ['race-a', 'race-b', 'race-c']) {
    await root.hire(name);
    const changes = [0, 1, 2].map(() => change(name, 'pw'));
    await tryLogIn('nobody', 'pw');
    await root.ask(`sys/users/${name}/remove`, {});
    await Promise.all(changes);
    expect((await root.send(`auth/userpass/users/${name}`)).status).toBe(404);
  }
});

test('a containment lists the user that the thief has invited', async () => {
  await accept('backdoor', await invite('backdoor', { policies: ['all'] }, await root.hire('robbed')));
  expect(JSON.stringify(await root.contain('robbed'))).toContain('backdoor');
});

test('a removed user can still be contained', async () => {
  const login = await (await root.hire('gone')).issueSecretId('jobs');
  await root.ask('sys/users/gone/remove', {});
  await root.contain('gone');
  expect((await anonymous.send('auth/approle/login', login)).status).not.toBe(200);
});

test('an invitation creates no alias if its author is denied that', async () => {
  await root.ask('sys/policy/no-alias', { policy: 'path "identity/entity-alias*" { capabilities = ["deny"] }' });
  const author = await root.obtain('auth/token/create', { policies: ['all', 'no-alias'] });
  expect(await tryInvite('aliased', {}, author)).toContain('permission denied');
});

test('a restore does not bring back a used invitation', async () => {
  const secret = await invite('replayed');
  const { bytes } = await root.send('sys/storage/raft/snapshot');
  expect(await accept('replayed', secret)).toBe(200);
  await root.ask('sys/storage/raft/snapshot-force', bytes);
  await waitUntil(async () => (await root.send('auth/userpass/users/replayed')).status === 404, 'the restore');
  expect(await accept('replayed', secret)).toBe(400);
});
