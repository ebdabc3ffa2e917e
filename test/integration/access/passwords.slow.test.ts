import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { computePasscode, createMfaUser } from '../../support/login-mfa.fixture.ts';
import { waitUntil } from '../../support/wait.ts';
import { allow, createTeam } from '../access-grants/team.fixture.ts';
import { Client, setUpFleet } from '../containment/fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
const root = new Client({ node });
const anonymous = root.with({ token: '' });
await setUpFleet(root);
const accessor = await root.ask('sys/auth/userpass', undefined, 'data.accessor');
const password = 'chosen-by-the-user';

const logIn = (name: string, given: string) => anonymous.send(`auth/userpass/login/${name}`, { password: given });
const change = (name: string) =>
  root.obtain(`auth/userpass/login/${name}/password`, { password: 'pw', new_password: password });
const inviteReset = (name: string, author = root) => author.ask(`sys/users/${name}/reset`, {}, 'data.secret');
const accept = async (name: string, secret: string) =>
  (await anonymous.send(`sys/users/${name}/accept`, { secret, password })).status;
const reset = async (name: string) => expect(await accept(name, await inviteReset(name))).toBe(200);
const toClient = ({ text }: { readonly text: string }) => root.with({ token: JSON.parse(text).auth.client_token });

/** Logs in a user who may reset the passwords of the users whose names start with hers. */
async function createHelper(name: string, rule = ''): Promise<Client> {
  await root.ask(`sys/policy/${name}`, {
    policy: `path "sys/users/*" { capabilities = ["update"] }
      path "auth/userpass/users/${name}-*" { capabilities = ["update"] ${rule} }`,
  });
  await root.ask(`auth/userpass/users/${name}`, { password: 'pw', token_policies: name });
  await root.ask(`auth/userpass/users/${name}-user`, { password: 'pw' });
  return toClient(await logIn(name, 'pw'));
}

/** Creates a user whose logins need a passcode. Returns the function that validates a login's first response. */
async function createUserWithMfa(name: string) {
  const methodId = await root.ask('identity/mfa/method/totp', { issuer: name }, 'data.method_id');
  const write = async (path: string, body: JsonFields) => JSON.parse((await root.send(path, body)).text || '{}');
  const { entityId, url } = await createMfaUser(write, { name, accessor, methodId });
  const enforcement = { mfa_method_ids: [methodId], identity_entity_ids: [entityId] };
  await root.ask(`identity/mfa/login-enforcement/${name}`, enforcement);
  return ({ text }: { readonly text: string }) =>
    anonymous.send('sys/mfa/validate', {
      mfa_request_id: JSON.parse(text).auth.mfa_requirement.mfa_request_id,
      mfa_payload: { [methodId]: [computePasscode(url)] },
    });
}

const ways = [
  ['change', change],
  ['reset', reset],
] as const;

test.each(ways)('a %s ends earlier logins with their tokens, and spares secret IDs', async (way, replace) => {
  const thief = await root.hire(way);
  const ended = [
    thief,
    await thief.obtain('auth/token/create'),
    await thief.obtain('auth/token/create-orphan'),
    await thief.obtain('auth/token/create-orphan', { type: 'batch' }),
  ];
  const job = await thief.enroll(`${way}-job`);
  const bystander = await root.hire(`${way}-bystander`);
  await replace(way.toUpperCase());
  for (const client of ended) expect(await client.works()).toBe(false);
  const later = toClient(await logIn(way, password));
  for (const client of [job, bystander, later]) expect(await client.works()).toBe(true);
});

test.each(ways)('a %s ends the logins that race with it', async (way, replace) => {
  const name = `raced-${way}`;
  await root.ask(`auth/userpass/users/${name}`, { password: 'pw' });
  const stolen: Client[] = [];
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
  for (const client of stolen) expect(await client.works()).toBe(false);
});

test('the token of a change lasts until the next change, also after the scan', async () => {
  const earlier = await (await root.hire('twice')).lookUp('accessor');
  const own = await change('twice');
  const isStored = async () => (await root.send('auth/token/accessors?list=true')).text.includes(earlier);
  await waitUntil(async () => !(await isStored()), 'the revocation');
  expect(await own.works()).toBe(true);
  const next = await root.obtain('auth/userpass/login/twice/password', { password, new_password: 'the-third-one' });
  expect([await own.works(), await next.works()]).toEqual([false, true]);
});

test("a refused change and Vault's routes end no login", async () => {
  const user = await root.hire('kept');
  await anonymous.send('auth/userpass/login/kept/password', { password: 'wrong', new_password: password });
  await root.ask('auth/userpass/users/kept/password', { password: 'other' });
  await root.ask('auth/userpass/users/kept', { password: 'another' });
  expect(await user.works()).toBe(true);
});

test('a change with MFA ends logins only when it completes, including those that began meanwhile', async () => {
  const validate = await createUserWithMfa('coded');
  const body = { password: 'pw', new_password: password };
  const pending = await anonymous.send('auth/userpass/login/coded/password', body);
  const incomplete = await logIn('coded', 'pw');
  const own = toClient(await validate(pending));
  expect(await own.works()).toBe(true);
  expect(await validate(incomplete)).toMatchObject({ status: 403, text: expect.not.stringContaining('passcode') });
  await anonymous.ask('auth/userpass/login/coded/password', { password, new_password: 'without-a-code' });
  expect(await own.works()).toBe(true);
});

test('a reset works once, lifts the lockout, and keeps the entity, groups and policies', async () => {
  const entityId = await (await root.hire('mia')).lookUp('entity_id');
  await root.ask('identity/group/name/shop', { policies: ['shop'], member_entity_ids: [entityId] });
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
  expect(await toClient(await validate(await logIn('joe', password))).works()).toBe(true);
});

test('a reset keeps a containment', async () => {
  await root.hire('suspect');
  const { containment } = await root.contain('suspect');
  await reset('suspect');
  expect((await logIn('suspect', password)).status).toBe(403);
  await root.ask('sys/containment/release', { principal: containment.id });
  expect(await toClient(await logIn('suspect', password)).works()).toBe(true);
});

test("a reset needs permission to set this user's password", async () => {
  const helper = await createHelper('helper', 'denied_parameters = { password = ["chosen-*"] }');
  await root.ask('auth/userpass/users/boss', { password: 'pw' });
  for (const name of ['boss', 'BOSS', 'unknown'])
    expect((await helper.send(`sys/users/${name}/reset`, {})).status).toBe(403);
  expect((await helper.send('sys/users/helper-unknown/reset', {})).status).toBe(404);
  const secret = await inviteReset('helper-user', helper);
  expect([await accept('boss', secret), await accept('helper-user', secret)]).toEqual([400, 400]);
  await anonymous.ask('sys/users/helper-user/accept', { secret, password: 'an-allowed-one' });
});

test('a rule that denies the user also denies the reset', async () => {
  await root.ask('auth/userpass/users/chief', { password: 'pw' });
  await root.ask('sys/policy/not-chief', { policy: 'path "auth/userpass/users/chief" { capabilities = ["deny"] }' });
  const author = await root.obtain('auth/token/create', { policies: ['all', 'not-chief'] });
  expect((await author.send('sys/users/chief/reset', {})).status).toBe(403);
});

test('temporary access cannot reset a password', async () => {
  const { name, mia, grant } = await createTeam(root, '*');
  await root.ask(`auth/userpass/users/${name}`, { password: 'pw' });
  await root.ask('sys/policy/resetter', allow('sys/users/*'));
  await root.ask(`identity/group/name/${name}-mia`, { policies: ['resetter'] });
  await grant();
  await mia.ask(`auth/userpass/users/${name}`);
  for (const author of [mia, await mia.obtain('auth/token/create')])
    expect((await author.send(`sys/users/${name}/reset`, {})).status).toBe(403);
});

test.each<[string, (name: string) => Promise<unknown>]>([
  ['author-removed', (name) => root.ask(`sys/users/${name}/remove`, {})],
  ['author-contained', (name) => root.block(name)],
  ['author-restricted', (name) => root.ask(`sys/policy/${name}`, allow('sys/users/*'))],
  ['route-withdrawn', (name) => root.ask(`sys/policy/${name}`, allow('auth/*', 'sys/users/+/invite'))],
  ['author-reset', reset],
  ['password-changed', (name) => change(`${name}-user`)],
  ['user-promoted', (name) => root.ask(`auth/userpass/users/${name}-user`, { token_policies: 'all' })],
  ['user-deleted', (name) => root.ask(`auth/userpass/users/${name}-user`, 'DELETE')],
])('a reset ends before its acceptance: %s', async (name, end) => {
  const secret = await inviteReset(`${name}-user`, await createHelper(name));
  await end(name);
  expect(await accept(`${name}-user`, secret)).toBe(400);
  const { invitations } = await root.ask<{ invitations: readonly JsonFields[] }>('sys/users/invitations');
  expect(invitations).toContainEqual(expect.objectContaining({ name: `${name}-user`, reset: true, ended: true }));
});

test("an invited user's token cannot be renewed beyond eight hours", async () => {
  await accept('new', await root.ask('sys/users/new/invite', {}, 'data.secret'));
  const user = toClient(await logIn('new', password));
  const seconds = await user.ask<number>('auth/token/renew-self', { increment: '700h' }, 'auth.lease_duration');
  expect(seconds).toBeLessThanOrEqual(8 * 3_600);
});
