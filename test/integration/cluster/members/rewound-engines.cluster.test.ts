// Each test starts under a clock that is ahead by `errorMs`, and then sets the time back.
import { randomBytes } from 'node:crypto';
import { identity } from '@lockstep/auth/identity/engine';
import type { Engine } from '@lockstep/contract/engine';
import { tryEngine } from '@lockstep/contract/try-engine';
import { approle, database, kv, totp, transit, userpass } from '@lockstep/server/engines';
import { describe, expect, onTestFinished, test } from 'vitest';

const hourMs = 3_600_000;
const startMs = Date.UTC(2026, 0, 1);
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/postgres',
  username: 'admin',
  password: 'secret',
  verify_connection: false,
  allowed_roles: '*',
};
const staticRole = { db_name: 'db', username: 'app', password: 'old', skip_import_rotation: true };

function open(engine: Engine, errorMs: number) {
  const mount = tryEngine(engine, { random: randomBytes, startMs });
  onTestFinished(mount.close);
  mount.jump(errorMs);
  return {
    ...mount,
    read: async (path: string, fields = {}) => (await mount.request('read', path, fields)).data ?? {},
    write: async (path: string, fields = {}) => (await mount.request('write', path, fields)).data ?? {},
  };
}

describe.each([60_000, 9 * hourMs, 4 * 8_760 * hourMs])('after a rewind by %i ms', (errorMs) => {
  test('a deleted KV version stays deleted, and delete_version_after keeps its duration', async () => {
    const { read, write, rewind, advance } = open(kv, errorMs);
    const put = () => write('data/a', { data: { a: 1 } });
    await write('config', { delete_version_after: '1h' });
    await put();
    await put();
    await write('delete/a', { versions: [1] });
    rewind(errorMs);
    await expect(read('data/a', { version: 1 })).rejects.toMatchObject({ code: 'not-found' });
    await put();
    await expect(read('data/a', { version: 1 })).rejects.toMatchObject({ code: 'not-found' });
    advance(hourMs - 1);
    await read('data/a', { version: 2 });
    advance(1);
    await expect(read('data/a', { version: 2 })).rejects.toMatchObject({ code: 'not-found' });
  });

  test('a secret ID expires and is purged, and one that a restore spent stays spent', async () => {
    const { read, write, rewind, advance, markRollback, logIn, runDue, state } = open(approle, errorMs);
    await write('role/a', { secret_id_ttl: '1h' });
    const { size } = state;
    const issue = async (fields = {}) => ({
      ...(await read('role/a/role-id')),
      ...(await write('role/a/secret-id', fields)),
    });
    const spent = await issue({ num_uses: 1 });
    const live = await issue();
    markRollback();
    rewind(errorMs);
    await expect(logIn('login', spent)).rejects.toThrow('invalid role or secret ID');
    await logIn('login', live);
    advance(hourMs);
    await expect(logIn('login', live)).rejects.toThrow('invalid role or secret ID');
    await runDue();
    expect(state.size).toBe(size);
  });

  test("a user's lockout keeps its duration, and its count then restarts", async () => {
    const { write, rewind, advance, logIn } = open(userpass, errorMs);
    const accepts = (password: string) => logIn('login/a', { password }).then(Boolean, () => false);
    await write('users/a', { password: 'right' });
    for (let count = 0; count < 5; count++) await accepts('wrong');
    rewind(errorMs);
    expect(await accepts('right')).toBe(false);
    advance(hourMs / 4);
    expect([await accepts('wrong'), await accepts('right')]).toEqual([false, true]);
  });

  test('a used TOTP code stays used, and a lockout keeps its duration', async () => {
    const { read, write, rewind, advance, jump } = open(totp, 0);
    await write('keys/a', { key: 'JBSWY3DPEHPK3PXP', period: 20 });
    const used = await read('code/a');
    await write('code/a', used);
    jump(errorMs);
    await write('code/a', await read('code/a'));
    rewind(errorMs);
    await expect(write('code/a', used)).rejects.toThrow('already used');
    jump(errorMs);
    const guess = () => write('code/a', { code: 'abcdef' }).then(() => '', String);
    while ((await guess()) === '');
    const refusal = await guess();
    rewind(errorMs);
    expect(await guess()).toBe(refusal);
    advance(hourMs);
    expect(await write('code/a', await read('code/a'))).toEqual({ valid: true });
  });

  test('an OIDC signing key rotates, and its retired version is withdrawn', async () => {
    const { request, write, rewind, advance, runDue } = open(identity, errorMs);
    const countKeys = async () => {
      const { raw } = await request('read', 'oidc/.well-known/keys');
      return JSON.parse(Buffer.from(raw?.body ?? '').toString()).keys.length;
    };
    await write('oidc/key/a', { algorithm: 'ES256', rotation_period: '1h', verification_ttl: '1h' });
    await write('oidc/key/a/rotate');
    rewind(errorMs);
    expect(await countKeys()).toBe(3);
    advance(hourMs);
    expect(await countKeys()).toBe(2);
    await runDue();
    expect(await countKeys()).toBe(3);
  });

  test('a transit key rotates, also if it is configured again', async () => {
    const { read, write, rewind, advance, runDue } = open(transit, errorMs);
    await write('keys/a', { auto_rotate_period: '1h' });
    rewind(errorMs);
    await write('keys/a/config', { deletion_allowed: true });
    expect(await runDue()).toEqual([]);
    advance(hourMs);
    await runDue();
    expect(await read('keys/a')).toMatchObject({ latest_version: 2 });
  });

  test.each([{ rotation_period: '2h' }, { rotation_schedule: '0 2 * * *' }])(
    'database passwords follow %j',
    async (plan) => {
      const { read, write, rewind, runDue, state } = open(database, errorMs);
      await write('config/db', { ...connection, ...plan });
      await write('static-roles/a', { ...staticRole, ...plan });
      rewind(errorMs);
      await runDue();
      expect(await read('static-creds/a')).toMatchObject({ ttl: 7_200 });
      await write('reset/db');
      await write('static-roles/a', { db_name: 'db', username: 'app', ...plan });
      for (const key of ['connection/db', 'static-role/a']) expect(state.wakesAt(key)).toBe(startMs + 2 * hourMs);
    },
  );
});

test('a deleted connection with leases is retained until the time is stable', async () => {
  const { write, request, decide, record, jump, stabilize, advance, runDue, state } = open(database, 0);
  await write('config/db', connection);
  await write('roles/a', { db_name: 'db', creation_statements: `CREATE ROLE "{{name}}" PASSWORD '{{password}}'` });
  record(await decide('read', 'creds/a'));
  await request('delete', 'config/db');
  jump(8_760 * hourMs);
  await runDue();
  expect(state.readable.get('deleted-connection/db')).toBeDefined();
  stabilize();
  advance(168 * hourMs);
  await runDue();
  expect(state.readable.get('deleted-connection/db')).toBeUndefined();
});
