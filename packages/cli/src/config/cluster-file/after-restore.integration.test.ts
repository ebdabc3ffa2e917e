import type { JsonObject } from '@lockstep/contract/json';
import { afterAll, expect, test } from 'vitest';
import { openClusterFileHarness } from './cluster-file.fixture.ts';

const cluster = await openClusterFileHarness();
afterAll(() => cluster.close());
const root = cluster.node.client;
for (const type of ['userpass', 'approle', 'ldap']) await cluster.write(`sys/auth/${type}`, { type });

const unchanged = { code: 0, out: 'Nothing differs.\n', err: '' };
const declareUser = (name: string, password: string) => ({
  objects: { [`auth/userpass/users/${name}`]: { password } },
});
const logsIn = async (path: string, body: JsonObject): Promise<boolean> =>
  (await root.status('POST', path, { token: '', body })) === 200;

async function restoreAfter(change: () => Promise<unknown>): Promise<void> {
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  await change();
  expect(await root.status('POST', 'sys/storage/raft/snapshot', { body: bytes })).toBe(200);
}

test('reports a suspended role, omits it from an export, and lifts the suspension', async () => {
  const path = 'auth/approle/role/web';
  const declared = { objects: { [path]: { bind_secret_id: false, secret_id_bound_cidrs: ['127.0.0.1/32'] } } };
  await cluster.lockstep('apply', declared);
  const login = { role_id: String(await root.read(`${path}/role-id`, 'data.role_id')) };
  await restoreAfter(() => root.send('DELETE', path));

  expect(await cluster.lockstep('drift', declared)).toMatchObject({
    code: 2,
    out: expect.stringContaining('suspended'),
  });
  expect((await cluster.lockstep('export')).out).not.toContain(path);
  expect(await logsIn('auth/approle/login', login)).toBe(false);
  expect((await cluster.lockstep('apply', declared)).code).toBe(0);
  expect(await logsIn('auth/approle/login', login)).toBe(true);
  expect(await cluster.lockstep('drift', declared)).toEqual(unchanged);
});

test('lifts the suspension of a configuration', async () => {
  const declared = { objects: { 'auth/ldap/config': { url: 'ldaps://127.0.0.1:1', binddn: 'cn=a', bindpass: 'one' } } };
  await cluster.lockstep('apply', declared);
  await restoreAfter(() => root.send('DELETE', 'sys/auth/ldap'));
  expect((await cluster.lockstep('drift', declared)).code).toBe(2);
  expect((await cluster.lockstep('apply', declared)).code).toBe(0);
  expect(await cluster.lockstep('drift', declared)).toEqual(unchanged);
});

test('writes the password of a user who has returned without one', async () => {
  const declared = declareUser('back', 'first-password');
  await cluster.lockstep('apply', declared);
  await restoreAfter(() => root.send('DELETE', 'auth/userpass/users/back'));
  expect((await cluster.lockstep('drift', declared)).code).toBe(2);
  expect((await cluster.lockstep('apply --yes', declared)).code).toBe(0);
  expect(await logsIn('auth/userpass/login/back', { password: 'first-password' })).toBe(true);
});

test("compares a file with the password that a restore has kept, and not with the snapshot's", async () => {
  await cluster.lockstep('apply', declareUser('kept', 'first-password'));
  await restoreAfter(() => cluster.lockstep('apply --yes', declareUser('kept', 'second-password')));
  expect(await cluster.lockstep('drift', declareUser('kept', 'second-password'))).toEqual(unchanged);
  expect((await cluster.lockstep('apply --yes', declareUser('kept', 'first-password'))).code).toBe(0);
  expect(await logsIn('auth/userpass/login/kept', { password: 'first-password' })).toBe(true);
});

test('undoes no rotation, and asks nothing, if the declaration has not changed since the snapshot', async () => {
  const declared = declareUser('rotated', 'first-password');
  await cluster.lockstep('apply', declared);
  await restoreAfter(() => cluster.write('auth/userpass/users/rotated/password', { password: 'rotated-password' }));
  expect(await cluster.lockstep('apply', declared)).toEqual(unchanged);
});

test('writes a generated or ignored password of a user who has returned without one', async () => {
  const users = 'auth/userpass/users';
  const declared = {
    objects: {
      [`${users}/generated`]: { password: { generate: 20 } },
      [`${users}/ignored`]: { password: 'first-password', ignore_changes: ['password'] },
    },
  };
  await cluster.lockstep('apply', declared);
  await restoreAfter(() => Promise.all(Object.keys(declared.objects).map((path) => root.send('DELETE', path))));
  const applied = await cluster.lockstep('apply --yes', declared);
  expect(applied).toMatchObject({ code: 0, err: expect.stringContaining('2 changed') });
  expect(await logsIn('auth/userpass/login/ignored', { password: 'first-password' })).toBe(true);
  expect(await cluster.lockstep('drift', declared)).toEqual(unchanged);
});

test('does not trust a hash after it has undone a rewrite of the same declaration', async () => {
  const path = 'sys/events/webhooks/chat';
  const build = (key: string) => ({
    url: 'http://127.0.0.1:1/',
    event_types: 'none',
    secret: `whsec_${key.repeat(8)}`,
  });
  const declared = { objects: { [path]: build('b25l') } };
  await cluster.lockstep('apply', declared);
  await cluster.write(path, build('dHdv'));
  await restoreAfter(() => cluster.lockstep(`apply --rewrite ${path}`, declared));
  expect((await cluster.lockstep('drift', declared)).code).toBe(2);
});
