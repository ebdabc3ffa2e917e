import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { enrollAppRole, enrollUser, hasValidToken, lookUpSelf, setUpFleet } from '../../../support/fleet.fixture.ts';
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
const password = 'chosen-by-the-user';

const logIn = (name: string, given: string) =>
  anonymous.call('POST', `auth/userpass/login/${name}`, { body: { password: given } });
const change = (name: string) =>
  root.obtainToken(`auth/userpass/login/${name}/password`, { password: 'pw', new_password: password });
const inviteReset = (name: string, author = root) => author.write(`sys/users/${name}/reset`, {}, 'data.secret');
const accept = async (name: string, secret: string) =>
  await anonymous.status('POST', `sys/users/${name}/accept`, { body: { secret, password } });
const reset = async (name: string) => expect(await accept(name, await inviteReset(name))).toBe(200);
const toClient = ({ text }: { readonly text: string }) => root.with({ token: JSON.parse(text).auth.client_token });

/** Logs in a user who may reset the passwords of the users whose names start with hers. */
async function createHelper(name: string, rule = ''): Promise<TestClient> {
  await root.write(`sys/policy/${name}`, {
    policy: `path "sys/users/*" { capabilities = ["update"] }
      path "auth/userpass/users/${name}-*" { capabilities = ["update"] ${rule} }`,
  });
  await root.write(`auth/userpass/users/${name}`, { password: 'pw', token_policies: name });
  await root.write(`auth/userpass/users/${name}-user`, { password: 'pw' });
  return toClient(await logIn(name, 'pw'));
}

/** Creates a user whose logins need a passcode. Returns the function that validates a login's first response. */
async function createUserWithMfa(name: string) {
  const methodId = await root.write('identity/mfa/method/totp', { issuer: name }, 'data.method_id');
  const write = async (path: string, body: JsonFields) =>
    JSON.parse((await root.call('POST', path, { body })).text || '{}');
  const { entityId, url } = await createMfaUser(write, { name, accessor, methodId });
  const enforcement = { mfa_method_ids: [methodId], identity_entity_ids: [entityId] };
  await root.write(`identity/mfa/login-enforcement/${name}`, enforcement);
  return ({ text }: { readonly text: string }) =>
    anonymous.call('POST', 'sys/mfa/validate', {
      body: {
        mfa_request_id: JSON.parse(text).auth.mfa_requirement.mfa_request_id,
        mfa_payload: { [methodId]: [computePasscode(url)] },
      },
    });
}

const ways = [
  ['change', change],
  ['reset', reset],
] as const;

test.each(ways)('a %s ends earlier logins with their tokens, and spares secret IDs', async (way, replace) => {
  const thief = await enrollUser(root, way);
  const ended = [
    thief,
    await thief.createToken(),
    await thief.obtainToken('auth/token/create-orphan'),
    await thief.obtainToken('auth/token/create-orphan', { type: 'batch' }),
  ];
  const job = await enrollAppRole(thief, `${way}-job`);
  const bystander = await enrollUser(root, `${way}-bystander`);
  await replace(way.toUpperCase());
  for (const client of ended) expect(await hasValidToken(client)).toBe(false);
  const later = toClient(await logIn(way, password));
  for (const client of [job, bystander, later]) expect(await hasValidToken(client)).toBe(true);
});

test.each(ways)('a %s ends the logins that race with it', async (way, replace) => {
  const name = `raced-${way}`;
  await root.write(`auth/userpass/users/${name}`, { password: 'pw' });
  const stolen: TestClient[] = [];
  const race = new AbortController();
  const loops = Array.from({ length: 3 }, async () => {
    while (!race.signal.aborted) {
      const login = await logIn(name, 'pw');
      if (login.status === 200) stolen.push(toClient(login));
    }
  });
  await waitUntil(() => stolen.length > 0, 'the first login');
  await replace(name).finally(() => race.abort());
  await Promise.all(loops);
  for (const client of stolen) expect(await hasValidToken(client)).toBe(false);
});

test('the token of a change lasts until the next change, also after the scan', async () => {
  const earlier = await lookUpSelf(await enrollUser(root, 'twice'), 'accessor');
  const own = await change('twice');
  const isStored = async () => (await root.call('GET', 'auth/token/accessors?list=true')).text.includes(earlier);
  await waitUntil(async () => !(await isStored()), 'the revocation');
  expect(await hasValidToken(own)).toBe(true);
  const next = await root.obtainToken('auth/userpass/login/twice/password', {
    password,
    new_password: 'the-third-one',
  });
  expect([await hasValidToken(own), await hasValidToken(next)]).toEqual([false, true]);
});

test("a refused change and a repeated password end no login, and Vault's routes end it with another password", async () => {
  const user = await enrollUser(root, 'kept');
  await anonymous.call('POST', 'auth/userpass/login/kept/password', {
    body: { password: 'wrong', new_password: password },
  });
  await root.write('auth/userpass/users/kept/password', { password: 'pw' });
  await root.write('auth/userpass/users/kept', { password: 'pw' });
  expect(await hasValidToken(user)).toBe(true);
  await root.write('auth/userpass/users/kept/password', { password: 'other' });
  expect(await hasValidToken(user)).toBe(false);
});

test('a change with MFA ends logins only when it completes, including those that began meanwhile', async () => {
  const validate = await createUserWithMfa('coded');
  const body = { password: 'pw', new_password: password };
  const pending = await anonymous.call('POST', 'auth/userpass/login/coded/password', { body });
  const incomplete = await logIn('coded', 'pw');
  const own = toClient(await validate(pending));
  expect(await hasValidToken(own)).toBe(true);
  expect(await validate(incomplete)).toMatchObject({ status: 403, text: expect.not.stringContaining('passcode') });
  await anonymous.write('auth/userpass/login/coded/password', { password, new_password: 'without-a-code' });
  expect(await hasValidToken(own)).toBe(true);
});

test('a reset works once, lifts the lockout, and keeps the entity, groups and policies', async () => {
  const entityId = await lookUpSelf(await enrollUser(root, 'mia'), 'entity_id');
  await root.write('identity/group/name/shop', { policies: ['shop'], member_entity_ids: [entityId] });
  const secret = await inviteReset('mia');
  for (let count = 0; count < 5; count++) await logIn('mia', 'forgotten');
  expect([await accept('mia', secret), await accept('mia', secret)]).toEqual([200, 400]);
  const { auth } = JSON.parse((await logIn('mia', password)).text);
  expect(auth).toMatchObject({ entity_id: entityId, policies: ['all', 'default', 'shop'] });
  for (const text of [secret, password]) expect(node.audited).not.toContain(text);
});

test('a reset keeps MFA, and ends a login that awaits it', async () => {
  const validate = await createUserWithMfa('joe');
  const incomplete = await logIn('joe', 'pw');
  await reset('joe');
  expect((await validate(incomplete)).status).toBe(403);
  expect(await hasValidToken(toClient(await validate(await logIn('joe', password))))).toBe(true);
});

test('a reset keeps a containment', async () => {
  await enrollUser(root, 'suspect');
  const { containment } = await containPrincipal(root, 'suspect');
  await reset('suspect');
  expect((await logIn('suspect', password)).status).toBe(403);
  await root.write('sys/containment/release', { principal: containment.id });
  expect(await hasValidToken(toClient(await logIn('suspect', password)))).toBe(true);
});

test("a reset needs permission to set this user's password", async () => {
  const helper = await createHelper('helper', 'denied_parameters = { password = ["chosen-*"] }');
  await root.write('auth/userpass/users/boss', { password: 'pw' });
  for (const name of ['boss', 'BOSS', 'unknown'])
    expect(await helper.status('POST', `sys/users/${name}/reset`, { body: {} })).toBe(403);
  expect(await helper.status('POST', 'sys/users/helper-unknown/reset', { body: {} })).toBe(404);
  const secret = await inviteReset('helper-user', helper);
  expect([await accept('boss', secret), await accept('helper-user', secret)]).toEqual([400, 400]);
  await anonymous.write('sys/users/helper-user/accept', { secret, password: 'an-allowed-one' });
});

test('a rule that denies the user also denies the reset', async () => {
  await root.write('auth/userpass/users/chief', { password: 'pw' });
  await root.write('sys/policy/not-chief', { policy: 'path "auth/userpass/users/chief" { capabilities = ["deny"] }' });
  const author = await root.createToken({ policies: ['all', 'not-chief'] });
  expect(await author.status('POST', 'sys/users/chief/reset', { body: {} })).toBe(403);
});

test('temporary access cannot reset a password', async () => {
  const { name, mia, grant } = await createTeam(root, '*');
  await root.write(`auth/userpass/users/${name}`, { password: 'pw' });
  await root.write('sys/policy/resetter', allow('sys/users/*'));
  await root.write(`identity/group/name/${name}-mia`, { policies: ['resetter'] });
  await grant();
  await mia.read(`auth/userpass/users/${name}`);
  for (const author of [mia, await mia.createToken()])
    expect(await author.status('POST', `sys/users/${name}/reset`, { body: {} })).toBe(403);
});

test.each<[string, (name: string) => Promise<unknown>]>([
  ['author-removed', (name) => root.write(`sys/users/${name}/remove`)],
  ['author-contained', (name) => startContainment(root, name)],
  ['author-restricted', (name) => root.write(`sys/policy/${name}`, allow('sys/users/*'))],
  ['route-withdrawn', (name) => root.write(`sys/policy/${name}`, allow('auth/*', 'sys/users/+/invite'))],
  ['author-reset', reset],
  ['password-changed', (name) => change(`${name}-user`)],
  ['user-promoted', (name) => root.write(`auth/userpass/users/${name}-user`, { token_policies: 'all' })],
  ['user-deleted', (name) => root.send('DELETE', `auth/userpass/users/${name}-user`)],
])('a reset ends before its acceptance: %s', async (name, end) => {
  const secret = await inviteReset(`${name}-user`, await createHelper(name));
  await end(name);
  expect(await accept(`${name}-user`, secret)).toBe(400);
  const { invitations } = await root.read<{ invitations: readonly JsonFields[] }>('sys/users/invitations');
  expect(invitations).toContainEqual(expect.objectContaining({ name: `${name}-user`, reset: true, ended: true }));
});

test("an invited user's token cannot be renewed beyond eight hours", async () => {
  await accept('new', await root.write('sys/users/new/invite', {}, 'data.secret'));
  const user = toClient(await logIn('new', password));
  const seconds = await user.write<number>('auth/token/renew-self', { increment: '700h' }, 'auth.lease_duration');
  expect(seconds).toBeLessThanOrEqual(8 * 3_600);
});
