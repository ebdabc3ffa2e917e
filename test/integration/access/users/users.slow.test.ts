import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import {
  createCsr,
  enrollAppRole,
  enrollUser,
  hasValidToken,
  issueSecretId,
  lookUpSelf,
  mintX509,
  privateKeyPem,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import { computePasscode, createMfaUser } from '../../../support/login-mfa.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { allow, createTeam } from '../access-grants/team.fixture.ts';
import { containPrincipal, startContainment } from '../containment/containment.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
const root = node.client;
const anonymous = root.with({ token: '' });
await setUpFleet(root);
const accessor = await root.read<string>('sys/auth/userpass', 'data.accessor');
for (const name of ['shop', 'admins']) await root.write(`identity/group/name/${name}`, { policies: [name] });
const password = 'chosen-by-the-user';

const invite = (name: string, fields: JsonFields = {}, author = root) =>
  author.write(`sys/users/${name}/invite`, fields, 'data.secret');
const tryInvite = async (name: string, fields: JsonFields = {}, author = root) =>
  (await author.call('POST', `sys/users/${name}/invite`, { body: fields })).text;
const accept = async (name: string, secret: string, fields: JsonFields = {}) =>
  await anonymous.status('POST', `sys/users/${name}/accept`, { body: { secret, password, ...fields } });
const logIn = (name: string) => root.obtainToken(`auth/userpass/login/${name}`, { password });
const tryLogIn = async (name: string, given: string) =>
  await anonymous.status('POST', `auth/userpass/login/${name}`, { body: { password: given } });
const change = (name: string, current: string) =>
  anonymous.call('POST', `auth/userpass/login/${name}/password`, {
    body: { password: current, new_password: password },
  });

async function prepareEntity(name: string, group: string): Promise<string> {
  const id = await root.write(`identity/entity/name/${name}`, {}, 'data.id');
  await root.write('identity/entity-alias', { name, canonical_id: id, mount_accessor: accessor });
  await root.write(`identity/group/name/${group}`, { member_entity_ids: [id] });
  return id;
}

async function createLead(name: string): Promise<TestClient> {
  await root.write(`sys/policy/${name}`, {
    policy: `path "sys/users/*" { capabilities = ["update"] }
      path "auth/userpass/users/*" { capabilities = ["create"] allowed_parameters = { password = [], token_ttl = [] } }
      path "identity/entity/name/*" { capabilities = ["update"] }
      path "identity/group/name/shop" { capabilities = ["update"] }`,
  });
  return await enrollAppRole(root, name, name);
}

test('one of several concurrent acceptances sets the password, and the audit log has no secret', async () => {
  const replaced = await invite('mia');
  const secret = await invite('MIA', { groups: ['Shop'], policies: ['all'] });
  expect([await accept('mia', replaced), await accept('other', secret)]).toEqual([400, 400]);
  for (const fields of [{ password: 'short' }, { password: 'é'.repeat(40) }, { policies: ['admins'] }])
    expect(await accept('mia', secret, fields)).toBe(400);
  const statuses = await Promise.all([0, 1, 2].map((at) => accept('Mia', secret, { password: password + at })));
  expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 400, 400]);
  const login = await anonymous.write(
    'auth/userpass/login/mia',
    { password: password + statuses.indexOf(200) },
    'auth',
  );
  expect(login).toMatchObject({ policies: ['all', 'default', 'shop'] });
  for (const text of [secret, password]) expect(node.audited).not.toContain(text);
});

test('an invitation expires, at the latest with the token of its author', async () => {
  const author = await root.createToken({ policies: ['all'], ttl: '1h' });
  const end = await author.write('sys/users/capped/invite', {}, 'data.expire_time');
  expect(Date.parse(end)).toBe(Date.parse(await lookUpSelf(author, 'expire_time')));
  const secret = await invite('late', { ttl: 1 });
  await waitUntil(
    async () => !(await root.call('GET', 'sys/users/invitations')).text.includes('"late"'),
    'the deletion',
  );
  expect(await accept('late', secret)).toBe(400);
});

test('an invitation takes over no user, used entity or entity of another login', async () => {
  const secret = await invite('taken');
  await root.write('auth/userpass/users/Taken', { password: 'pw' });
  expect([await accept('taken', secret), await tryLogIn('taken', 'pw')]).toEqual([400, 200]);
  expect(await tryInvite('TAKEN')).toContain('is in use');
  await root.send('DELETE', 'auth/userpass/users/taken');
  expect(await tryInvite('taken')).toContain('is in use');
  const other = await enrollAppRole(root, 'Robot');
  expect(await tryInvite('robot')).toContain('exists without this login');
  const canonical_id = await lookUpSelf(other, 'entity_id');
  await root.write('identity/entity-alias', { name: 'ROBOT', canonical_id, mount_accessor: accessor });
  expect(await tryInvite('robot')).toContain('is in use');
  expect((await root.call('POST', 'sys/users/robot/remove', { body: {} })).text).toContain('another method');
  expect(await hasValidToken(other)).toBe(true);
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
  expect(await lookUpSelf(await logIn('ann'), 'entity_id')).toBe(id);
  expect(await lead.status('POST', 'sys/users/ann/remove', { body: {} })).toBe(403);
});

test.each([
  ['revoked', (lead: TestClient) => lead.write('auth/token/revoke-self')],
  ['contained', () => startContainment(root, 'contained')],
  ['disabled', () => root.write('identity/entity/name/disabled', { disabled: true })],
  ['restricted', () => root.write('sys/policy/restricted', allow('sys/users/*'))],
])('an invitation ends when its author is %s', async (name, end) => {
  const lead = await createLead(name);
  const secret = await invite(`by-${name}`, {}, lead);
  await end(lead);
  expect(await accept(`by-${name}`, secret)).toBe(400);
});

test('temporary access to a group cannot invite into it', async () => {
  const { name, mia, grant } = await createTeam(root, '*');
  await root.write('sys/policy/inviter', allow('sys/users/*', 'auth/userpass/*', 'identity/entity/*'));
  await root.write(`identity/group/name/${name}-mia`, { policies: ['inviter'] });
  await grant();
  expect(await tryInvite('lasting', { groups: [name] }, mia)).toContain('permission denied');
});

test('an invitation works only in its namespace', async () => {
  await root.write('sys/namespaces/tenant');
  const tenant = root.with({ pathPrefix: 'tenant/' });
  expect(await tryInvite('guest', {}, tenant)).toContain('auth enable userpass');
  await tenant.write('sys/auth/userpass', { type: 'userpass' });
  const secret = await invite('guest', {}, tenant);
  expect(await accept('guest', secret)).toBe(400);
  await anonymous.write('tenant/sys/users/guest/accept', { secret, password });
  await tenant.obtainToken('auth/userpass/login/guest', { password });
});

test('a removal ends tokens and invitations, and a new user of that name inherits nothing', async () => {
  await accept('lee', await invite('lee', { policies: ['all'], groups: ['admins'] }));
  const lee = await logIn('lee');
  const tokens = [lee, await lee.createToken(), await lee.createToken({ type: 'batch' })];
  const sent = await invite('friend', {}, lee);
  const withdrawn = await invite('withdrawn');
  expect((await lee.call('POST', 'sys/users/lee/remove', { body: {} })).text).toContain('another administrator');
  for (const name of ['LEE', 'withdrawn']) await root.write(`sys/users/${name}/remove`);
  expect(await tryLogIn('lee', password)).toBe(400);
  await accept('lee', await invite('lee'));
  expect(await anonymous.write('auth/userpass/login/lee', { password }, 'auth.policies')).toEqual(['default']);
  for (const token of tokens) expect(await hasValidToken(token)).toBe(false);
  expect([await accept('friend', sent), await accept('withdrawn', withdrawn)]).toEqual([400, 400]);
});

test('a password change needs the current password, and counts toward the lockout', async () => {
  await enrollUser(root, 'kim');
  expect((await change('kim', 'pw')).status).toBe(200);
  expect([await tryLogIn('kim', 'pw'), await tryLogIn('kim', password)]).toEqual([400, 200]);
  for (let count = 0; count < 5; count++) await change('kim', 'wrong');
  expect((await change('kim', password)).text).toBe((await change('nobody', password)).text);
  expect(await tryLogIn('kim', password)).toBe(400);
});

test('a password change waits for MFA, and fails only if an administrator has reset the password meanwhile', async () => {
  const methodId = await root.write('identity/mfa/method/totp', { issuer: 'test' }, 'data.method_id');
  const write = async (path: string, body: JsonFields) =>
    JSON.parse((await root.call('POST', path, { body })).text || '{}');
  const { entityId, url } = await createMfaUser(write, { name: 'joe', accessor, methodId });
  await root.write('identity/mfa/login-enforcement/joe', {
    mfa_method_ids: [methodId],
    identity_entity_ids: [entityId],
  });
  const validate = ({ text }: { readonly text: string }) =>
    anonymous.call('POST', 'sys/mfa/validate', {
      body: {
        mfa_request_id: JSON.parse(text).auth.mfa_requirement.mfa_request_id,
        mfa_payload: { [methodId]: [computePasscode(url)] },
      },
    });
  const outdated = await change('joe', 'pw');
  expect(await tryLogIn('joe', password)).toBe(400);
  await root.write('auth/userpass/users/joe/password', { password: 'reset' });
  expect((await validate(outdated)).text).toContain('had no effect');
  const pending = await change('joe', 'reset');
  expect(await tryLogIn('joe', 'wrong-password')).toBe(400);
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
  expect(await root.call('POST', path, { body: { ...body, tll: '1m' } })).toMatchObject({
    status: 400,
    text: expect.stringMatching(/tll.* is unknown/),
  });
});

test.each([false, true])('a login that awaits MFA does not outlast a removal (shared entity: %s)', async (isShared) => {
  const name = `pending-${isShared}`;
  const methodId = await root.write('identity/mfa/method/totp', { issuer: name }, 'data.method_id');
  const write = async (path: string, body: JsonFields) =>
    JSON.parse((await root.call('POST', path, { body })).text || '{}');
  const { entityId, url } = await createMfaUser(write, { name, accessor, methodId });
  const enforcement = { mfa_method_ids: [methodId], identity_entity_ids: [entityId] };
  await root.write(`identity/mfa/login-enforcement/${name}`, enforcement);
  const mount_accessor = await root.read<string>('sys/auth/approle', 'data.accessor');
  if (isShared) await root.write('identity/entity-alias', { name, canonical_id: entityId, mount_accessor });
  const member = 'auth.mfa_requirement.mfa_request_id';
  const mfa_request_id = await anonymous.write(`auth/userpass/login/${name}`, { password: 'pw' }, member);
  await root.write(`sys/users/${name}/remove`);
  const mfa_payload = { [methodId]: [computePasscode(url)] };
  expect(
    (await anonymous.call('POST', 'sys/mfa/validate', { body: { mfa_request_id, mfa_payload } })).text,
  ).not.toContain('client_token');
});

test('a removal ends the orphan tokens of the user, and their invitations', async () => {
  const user = await enrollUser(root, 'leaver');
  const orphan = await user.obtainToken('auth/token/create-orphan');
  const secret = await invite('return', { policies: ['all'] }, orphan);
  await root.write('sys/users/leaver/remove');
  expect([await hasValidToken(orphan), await accept('return', secret)]).toEqual([false, 400]);
});

test('a removal revokes the tokens that an orphan token has created, but spares its secret IDs', async () => {
  const orphan = await (await enrollUser(root, 'builder')).obtainToken('auth/token/create-orphan');
  const second = await orphan.obtainToken('auth/token/create-orphan');
  const batch = await second.obtainToken('auth/token/create-orphan', { type: 'batch' });
  const job = await enrollAppRole(orphan, 'built');
  const stored = await lookUpSelf(second, 'accessor');
  const login = await issueSecretId(orphan, 'built');
  const isStored = async () => (await root.call('GET', 'auth/token/accessors?list=true')).text.includes(stored);
  expect(await isStored()).toBe(true);
  await root.write('sys/users/builder/remove');
  expect([await hasValidToken(second), await hasValidToken(batch)]).toEqual([false, false]);
  await waitUntil(async () => !(await isStored()), 'the revocation');
  expect([await hasValidToken(job), await anonymous.status('POST', 'auth/approle/login', { body: login })]).toEqual([
    true,
    200,
  ]);
});

test('a removal ends the wrapped tokens, role tokens and SVIDs of an orphan token, but spares its users', async () => {
  await root.write('auth/token/roles/detached', { orphan: true, allowed_entity_aliases: '*' });
  const orphan = await (await enrollUser(root, 'creator')).obtainToken('auth/token/create-orphan');
  const wrapping = orphan.with({ headers: { 'X-Vault-Wrap-TTL': '1h' } });
  const token = await wrapping.write('auth/token/create-orphan', {}, 'wrap_info.token');
  const logInWith = (cert: string, name: string) =>
    root.with({ cert, key: privateKeyPem }).obtainToken('auth/cert/login', { name });
  const ended = [
    await root.obtainToken('sys/wrapping/unwrap', { token }),
    await orphan.obtainToken('auth/token/create/detached', { entity_alias: 'disguise' }),
    await logInWith(await mintX509(orphan, 'own'), 'svids'),
  ];
  await accept('heir', await invite('heir', {}, orphan));
  const spared = [
    await logIn('heir'),
    await logInWith(await mintX509(await enrollAppRole(orphan, 'machine'), 'web'), 'svids'),
    await logInWith(await orphan.write('pki/sign/web', { csr: createCsr('web') }, 'data.certificate'), 'pki'),
  ];
  await root.write('sys/users/creator/remove');
  for (const client of [...ended, ...spared]) expect(await hasValidToken(client)).toBe(spared.includes(client));
});

test.each(['service', 'batch'])('a removal ends the orphan %s tokens that are created during it', async (type) => {
  for (const name of ['a', 'b', 'c'].map((round) => `${type}-${round}`)) {
    const user = await enrollUser(root, name);
    const tokens: string[] = [];
    const loops = Array.from({ length: 8 }, async () => {
      for (;;) {
        const { status, text } = await user.call('POST', 'auth/token/create-orphan', { body: { type } });
        if (status !== 200) return;
        tokens.push(JSON.parse(text).auth.client_token);
      }
    });
    await waitUntil(() => tokens.length > 8, 'the first tokens');
    await root.write(`sys/users/${name}/remove`);
    await Promise.all(loops);
    for (const token of tokens) expect(await hasValidToken(root.with({ token }))).toBe(false);
  }
});

test('an orphan token can replace itself repeatedly until the removal of its user', async () => {
  let client = await enrollUser(root, 'chain');
  for (let count = 0; count < 60; count++) {
    const { status, text } = await client.call('POST', 'auth/token/create-orphan', { body: {} });
    expect(status, text).toBe(200);
    client = root.with({ token: JSON.parse(text).auth.client_token });
  }
  expect(await hasValidToken(client)).toBe(true);
  await root.write('sys/users/chain/remove');
  expect(await hasValidToken(client)).toBe(false);
});

test('a contained, disabled or distant user cannot change her password', async () => {
  for (const name of ['off', 'far', 'thief']) await enrollUser(root, name);
  await root.write('identity/entity/name/off', { disabled: true });
  await root.write('auth/userpass/users/far', { token_bound_cidrs: '127.9.9.9/32' });
  await startContainment(root, 'thief');
  for (const name of ['off', 'far', 'thief']) {
    expect((await change(name, 'pw')).status).toBe(403);
    expect([await tryLogIn(name, 'pw'), await tryLogIn(name, password)]).toEqual([403, 400]);
  }
});

test('a concurrent password change does not undo a removal', async () => {
  for (const name of ['race-a', 'race-b', 'race-c']) {
    await enrollUser(root, name);
    const changes = [0, 1, 2].map(() => change(name, 'pw'));
    await tryLogIn('nobody', 'pw');
    await root.write(`sys/users/${name}/remove`);
    await Promise.all(changes);
    expect(await root.status('GET', `auth/userpass/users/${name}`)).toBe(404);
  }
});

test('a containment lists the user that the thief has invited', async () => {
  await accept('backdoor', await invite('backdoor', { policies: ['all'] }, await enrollUser(root, 'robbed')));
  expect(JSON.stringify(await containPrincipal(root, 'robbed'))).toContain('backdoor');
});

test('a removed user can still be contained', async () => {
  const login = await issueSecretId(await enrollUser(root, 'gone'), 'jobs');
  await root.write('sys/users/gone/remove');
  await containPrincipal(root, 'gone');
  expect(await anonymous.status('POST', 'auth/approle/login', { body: login })).not.toBe(200);
});

test('an invitation creates no alias if its author is denied that', async () => {
  await root.write('sys/policy/no-alias', { policy: 'path "identity/entity-alias*" { capabilities = ["deny"] }' });
  const author = await root.createToken({ policies: ['all', 'no-alias'] });
  expect(await tryInvite('aliased', {}, author)).toContain('permission denied');
});

test('a restore does not bring back a used invitation', async () => {
  const secret = await invite('replayed');
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  expect(await accept('replayed', secret)).toBe(200);
  await root.write('sys/storage/raft/snapshot-force', bytes);
  await waitUntil(async () => (await root.status('GET', 'auth/userpass/users/replayed')) === 404, 'the restore');
  expect(await accept('replayed', secret)).toBe(400);
});
