import { createStuckAccount } from '@lockstep/test/integration/access/containment/stuck-account.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ClusterFileHarness, openClusterFileHarness } from '../../config/cluster-file/cluster-file.fixture.ts';

let cluster: ClusterFileHarness;

async function succeed(line: string, content?: object, token?: string): Promise<string> {
  const { code, out, err } = await cluster.lockstep(line, content, token);
  expect(code, out + err).toBe(0);
  return out;
}

const isValid = async (token: string) =>
  (await cluster.node.call('GET', 'auth/token/lookup-self', { token })).status === 200;

/** Creates an administrator who has read a secret and created an orphan token. */
async function createPerson(name: string) {
  await succeed('apply', {
    objects: { [`auth/userpass/users/${name}`]: { password: 'password', token_policies: ['admin'] } },
    identity: { [`entities/${name}`]: { aliases: { userpass: name } } },
    secrets: { [`secret/${name}`]: { key: 'old' } },
  });
  const token = await succeed(`write -field=token auth/userpass/login/${name} password=password`);
  await succeed(`kv get secret/${name}`, undefined, token);
  return { token, orphan: await succeed('token create -orphan -field=token', undefined, token) };
}

beforeAll(async () => {
  cluster = await openClusterFileHarness();
  await succeed('apply', {
    mounts: { secret: { type: 'kv-v2' } },
    auth: { userpass: { type: 'userpass' } },
    policies: {
      admin: 'path "*" { capabilities = ["create", "read", "update", "sudo"] }',
      planner: 'path "*" { capabilities = ["read"] }',
    },
  });
});
afterAll(() => cluster?.close());

test('changes nothing in a dry run, without confirmation, or for a wrong name', async () => {
  const { token, orphan } = await createPerson('ann');
  expect(await succeed('contain -dry-run ann')).toMatch(/^This would block entity:ann, and revoke 2 tokens/);
  expect(await succeed('contain offboard -dry-run ann')).toContain('It would spare 1 token.');
  for (const [line, code, message] of [
    ['contain ann', 1, 'revoke 1 credential that others may be using'],
    ['contain -yes anne', 2, 'has that name'],
    ['contain -yes -since=soon ann', 2, 'since'],
    ['contain -yes -rotate -no-wait ann', 1, 'cannot be used with'],
    [`contain offboard ${token}`, 1, 'not a person'],
    ['contain status ann', 1, 'no containment'],
    ['contain release ann', 2, 'To list the containments'],
    ['access anne', 2, 'a credential that has ended'],
  ] as const)
    expect(await cluster.lockstep(line)).toEqual({ code, out: '', err: expect.stringContaining(message) });
  expect((await cluster.lockstep('contain ann', undefined, token)).err).toContain('own token');
  expect([await isValid(token), await isValid(orphan)]).toEqual([true, true]);
  expect(await succeed('contain status')).toBe('0 containments in the root namespace, 0 still revoking credentials.\n');
});

test('exits with 0 once all is revoked, and keeps listing a secret after its replacement', async () => {
  const { token, orphan } = await createPerson('bob');
  const output = await succeed('contain -yes -rotate -reason=stolen bob');
  expect(output).toMatch(/^entity:bob is blocked. Revoked: 2 tokens.$/m);
  expect(output).toMatch(/^Replace +secret\/bob +NOT written since the block$/m);
  expect(output.match(/The block does not stop/g)).toHaveLength(1);
  expect([await isValid(token), await isValid(orphan)]).toEqual([false, false]);
  expect(await succeed('__complete contain status entity:')).toBe('entity:bob\n');
  await succeed('kv put secret/bob key=new');
  expect(await succeed('contain status bob')).toMatch(/^Replace +secret\/bob +written after the block$/m);
  expect(await succeed('contain status')).toMatch(/entity:bob +contained .* stolen/);
  expect((await cluster.lockstep('doctor')).out).not.toContain('containment');
  expect(JSON.parse(await succeed('contain export bob'))).toMatchObject({
    containment: { reason: 'stolen', state: 'contained' },
    replace: { items: [{ path: 'secret/data/bob', is_written_after_block: true }] },
  });
});

test('tells the operator to replace a secret that the person only wrote', async () => {
  const { token } = await createPerson('eve');
  await succeed('kv put secret/typed key=known', undefined, token);
  expect(await succeed('contain offboard -dry-run eve')).toMatch(/^Review .*secret\/typed.*Replace any secret/ms);
});

test('names the logins that a release allows again, and needs a confirmation', async () => {
  const { token } = await createPerson('kim');
  const login = 'write auth/userpass/login/kim password=password';
  await succeed('contain -yes kim');
  expect(await cluster.lockstep('contain release kim')).toMatchObject({
    code: 1,
    err: expect.stringContaining('  auth/userpass/users/kim\n'),
  });
  expect((await cluster.lockstep(login)).code).toBe(2);
  const [, suggested = ''] = (await succeed('contain release -yes kim')).trim().split('run: lockstep ');
  expect(suggested).toMatch(/^contain status \w{10}$/);
  expect(await succeed(suggested)).toMatch(/^entity:kim is released.*secret\/kim/s);
  await succeed(login);
  expect(await isValid(token)).toBe(false);
});

test('status and doctor report a containment while a revocation is outstanding', async () => {
  await cluster.write('sys/mounts/pki', { type: 'pki' });
  const token = await succeed('token create -policy=default -field=token');
  const repair = await createStuckAccount(cluster.node.server.context.runtime, 'pki/', token);
  await succeed(`contain -yes -no-wait ${token}`);
  await expect
    .poll(() => cluster.lockstep(`contain status ${token}`))
    .toMatchObject({ code: 2, out: expect.stringMatching(/Still revoking: .*1 ACME account/) });
  expect((await cluster.lockstep('contain status')).code).toBe(2);
  expect((await cluster.lockstep('doctor')).out).toContain('is still revoking credentials');
  await repair();
  await expect.poll(() => cluster.lockstep('contain status')).toMatchObject({ code: 0 });
});

test('status names a gap in the record of uses, and exits with 0', async () => {
  // The uses of a deleted mount cannot be listed.
  await cluster.write('sys/mounts/gone', { type: 'kv' });
  await cluster.write('sys/policies/acl/gone', { policy: 'path "gone/key" { capabilities = ["create"] }' });
  const token = await succeed('token create -policy=gone -field=token');
  await succeed('write gone/key value=a', undefined, token);
  await cluster.node.data('DELETE', 'sys/mounts/gone');
  expect(await succeed(`contain ${token}`)).not.toContain(token);
  expect(await succeed(`contain status ${token}`)).toMatch(/deleted.*lockstep access/s);
});

test('a plan marks an offboarded person, and apply does not let them log in', async () => {
  const { orphan } = await createPerson('eve');
  await succeed('contain offboard eve');
  expect(await isValid(orphan)).toBe(true);
  await succeed('delete auth/userpass/users/eve');
  const file = { objects: { 'auth/userpass/users/Eve': { password: 'password' } } };
  const planner = await succeed('token create -policy=planner -field=token');
  expect(await succeed('plan', file, planner)).toMatch(/^Impact: not checked.*\nContainments: not checked/m);
  expect(JSON.parse(await succeed('plan -format=json', file))).toMatchObject([{ containment: { name: 'entity:eve' } }]);
  expect(await succeed('apply', file)).toMatch(/^\+ auth\/userpass\/users\/Eve\n +CONTAINED/);
  expect((await cluster.lockstep('write auth/userpass/login/eve password=password')).code).toBe(2);
  await cluster.node.call('DELETE', 'sys/auth/userpass');
  expect(await succeed('apply', { ...file, auth: { userpass: { type: 'userpass' } } })).toMatch(
    /^\+ .*userpass.*CONTAINED/ms,
  );
  expect((await cluster.lockstep('write auth/userpass/login/eve password=password')).err).toContain(
    'permission denied',
  );
});

test('says that the block is in place when it has ended its own token', async () => {
  const { token } = await createPerson('joe');
  const result = await cluster.lockstep('contain -yes -force joe', undefined, token);
  expect(result).toMatchObject({ code: 2, err: expect.stringContaining('entity:joe is blocked, but') });
});
