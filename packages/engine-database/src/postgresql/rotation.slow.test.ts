import type { Caller } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { rotationRetryDelayMs } from '../apply.ts';
import { type AccountHarness, createAccountHarness, type Login } from '../test-servers/account-harness.fixture.ts';
import { FaultInjectingProxy } from '../test-servers/fault-proxy.fixture.ts';
import { type PostgresqlTestServer, startPostgresql } from '../test-servers/postgresql.fixture.ts';

let server: PostgresqlTestServer;
beforeAll(async () => {
  server = await startPostgresql();
});
afterAll(() => server.stop());

const alter = `ALTER ROLE "{{name}}" PASSWORD '{{password}}'`;
const plugin = { plugin_name: 'postgresql-database-plugin' };
const reader: Partial<Caller> = { listCapabilities: () => ['read'] };

/** Creates an engine and an account with the password `old`. */
async function setUp(user: string, fields = {}): Promise<AccountHarness> {
  await server.query(`CREATE ROLE ${user} LOGIN PASSWORD 'old' ADMIN lockstep`);
  return await createAccountHarness(
    { ...plugin, connection_url: server.connectionUrl, ...server.admin, ...fields },
    { caller: reader as Caller },
  );
}

async function expectWorkingPassword(engine: AccountHarness): Promise<Login> {
  const login = await engine.readStaticLogin();
  await server.logIn(login.user, login.password);
  return login;
}

async function loseResponse(_: Buffer, disconnect: () => void): Promise<undefined> {
  disconnect();
}

async function openProxy(): Promise<{ readonly proxy: FaultInjectingProxy; readonly url: string }> {
  const proxy = await FaultInjectingProxy.open(server.port);
  onTestFinished(() => proxy.close());
  return { proxy, url: server.connectionUrl.replace(String(server.port), String(proxy.port)) };
}

test.for([
  ['limited', 'CONNECTION LIMIT 1', ''],
  ['limited_custom', 'CONNECTION LIMIT 1', alter],
  ['locked', 'NOLOGIN', alter],
  ['expired', `VALID UNTIL '2000-01-01'`, ''],
] as const)('rotates the account %s, which has %s', async ([user, restriction, statements]) => {
  const engine = await setUp(user);
  await engine.writeStaticRole(user, { rotation_statements: statements });
  const before = await engine.readStaticLogin();
  const client = new pg.Client({ host: '127.0.0.1', port: server.port, database: 'postgres', ...before });
  client.on('error', () => undefined);
  await client.connect();
  onTestFinished(() => client.end());
  await server.query(`ALTER ROLE ${user} ${restriction}`);
  const { warnings = [] } = await engine.request('write', 'rotate-role/fixed');
  expect(warnings).toHaveLength(user.startsWith('limited') ? 0 : 1);
  await server.query(`ALTER ROLE ${user} LOGIN CONNECTION LIMIT -1 VALID UNTIL 'infinity'`);
  expect(await expectWorkingPassword(engine)).not.toEqual(before);
});

test.for([
  ['failing', 'NONSENSE'],
  ['ineffective', 'SELECT 1'],
] as const)('keeps the password after %s statements', async ([user, statements]) => {
  const engine = await setUp(user);
  await engine.writeStaticRole(user);
  await engine.writeStaticRole(user, { rotation_statements: statements });
  await expect(engine.request('write', 'rotate-role/fixed')).rejects.toThrow('unable to finish');
  await expectWorkingPassword(engine);
});

test('does not switch to a second account that is locked', async () => {
  const engine = await setUp('blue');
  await server.query('CREATE ROLE green NOLOGIN ADMIN lockstep');
  await engine.writeStaticRole('blue', { second_username: 'green' });
  await expect(engine.request('write', 'rotate-role/fixed')).rejects.toThrow('not locked or expired');
  await expectWorkingPassword(engine);
});

test('serves the new password if the response to a rotation is lost', async () => {
  const { proxy, url } = await openProxy();
  const engine = await setUp('lost', { connection_url: url });
  const first = await engine.decide('write', 'static-roles/fixed', {
    db_name: 'db',
    username: 'lost',
    rotation_period: '1h',
  });
  engine.record(first);
  proxy.arm({ at: 1, containing: 'ALTER ROLE', when: 'response', run: loseResponse });
  await expect(first.effect?.(engine.call())).rejects.toThrow('first rotation is incomplete');
  const before = await expectWorkingPassword(engine);
  await engine.request('write', 'rotate-role/fixed');
  proxy.arm({ at: 1, containing: 'ALTER ROLE', when: 'response', run: loseResponse });
  await expect(engine.request('write', 'rotate-role/fixed')).rejects.toMatchObject({ code: 'unavailable' });
  expect(await expectWorkingPassword(engine)).not.toEqual(before);
  await proxy.close();
  expect((await engine.request('read', 'static-creds/fixed')).warnings).toEqual([
    expect.stringContaining('unfinished'),
  ]);
});

test.for([
  ['slow_role', 'rotate-role/fixed'],
  ['slow_root', 'rotate-root/db'],
] as const)('restores the newest password after the delayed rotation of %s', async ([user, path]) => {
  const { proxy, url } = await openProxy();
  await server.query(`CREATE ROLE ${user}_admin LOGIN SUPERUSER PASSWORD 'admin-password'`);
  const engine = await setUp(user, { connection_url: url, username: `${user}_admin` });
  await engine.writeStaticRole(user);
  const overtake = async (piece: Buffer): Promise<Buffer> => {
    await engine.request('write', path);
    await engine.request('write', path);
    return piece;
  };
  proxy.arm({ at: 1, containing: 'ALTER ROLE', when: 'request', run: overtake });
  await engine.request('write', path);
  await expectWorkingPassword(engine);
  // Writing the configuration makes the engine log in, which tests the administrator's stored password.
  await engine.request('write', 'config/db');
});

test.for([
  ['earlier', 'default', ''],
  ['later', 'default', ''],
  ['later', 'custom', alter],
] as const)('succeeds if the %s password is set before the test login, with %s statements', async (row) => {
  const [other, kind, rotation_statements] = row;
  const { proxy, url } = await openProxy();
  const user = `${other}_${kind}`;
  const engine = await setUp(user, { connection_url: url });
  await engine.writeStaticRole(user, { rotation_statements });
  const before = await engine.readStaticLogin();
  const rotate = () => engine.request('write', 'rotate-role/fixed');
  const overwrite = async (piece: Buffer): Promise<Buffer> => {
    if (other === 'earlier') await server.query(`ALTER ROLE ${user} PASSWORD '${before.password}'`);
    else await rotate().then(rotate);
    return piece;
  };
  proxy.arm({ at: 1, containing: `user\0${user}`, when: 'request', run: overwrite });
  expect((await rotate()).warnings).toBeUndefined();
  expect(proxy.disarm()).toBe(true);
  expect(await expectWorkingPassword(engine)).not.toEqual(before);
});

test('runs custom statements once in a request whose test login is rejected', async () => {
  const engine = await setUp('counted');
  await server.query('CREATE SEQUENCE runs MAXVALUE 2 START 2; GRANT ALL ON runs TO PUBLIC');
  await engine.writeStaticRole('counted');
  // A second run would exhaust the sequence, and fail with another message.
  await engine.writeStaticRole('counted', { rotation_statements: `SELECT nextval('runs')` });
  await expect(engine.request('write', 'rotate-role/fixed')).rejects.toThrow('rejects logins with it');
});

test('rotates a shared administrator only after the other connection has its own account', async () => {
  await server.query(`CREATE ROLE common LOGIN CREATEROLE PASSWORD 'admin-password'`);
  await server.query('CREATE DATABASE mail');
  const engine = await setUp('common_app', { username: 'common' });
  const mail = { ...plugin, ...server.admin, connection_url: server.connectionUrl.replace(/postgres$/, 'mail') };
  await engine.request('write', 'config/mail', { ...mail, username: 'common' });
  await expect(engine.request('write', 'rotate-root/db')).rejects.toThrow('the connection "mail"');
  await server.logIn('common', 'admin-password');
  await server.query(`CREATE ROLE common_mail LOGIN CREATEROLE PASSWORD 'admin-password' IN ROLE common`);
  await engine.request('write', 'config/mail', { ...mail, username: 'common_mail' });
  for (const name of ['db', 'mail']) await engine.request('write', `rotate-root/${name}`);
  await expect(server.logIn('common', 'admin-password')).rejects.toThrow('password authentication failed');
  // Writing a connection tests its stored password.
  for (const name of ['db', 'mail']) await engine.request('write', `config/${name}`);
});

test('keeps an imported password until the first scheduled rotation', async () => {
  const engine = await setUp('imported', { skip_static_role_import_rotation: true });
  for (const [fields, field] of [
    [{}, 'skip_import_rotation'],
    [{ skip_import_rotation: true }, 'skip_import_rotation'],
    [{ password: 'wrong' }, 'password'],
    [{ skip_import_rotation: false, password: 'old' }, 'password'],
    [{ self_managed_password: 'old' }, 'self_managed_password'],
  ] as const)
    await expect(engine.writeStaticRole('imported', fields)).rejects.toMatchObject({ field });
  await engine.writeStaticRole('imported', { skip_import_rotation: true, password: 'old' });
  expect((await expectWorkingPassword(engine)).password).toBe('old');
  engine.advance(3_600_000);
  await engine.runDue();
  expect((await expectWorkingPassword(engine)).password).not.toBe('old');
});

test('rejects a second static role for one account', async () => {
  const engine = await setUp('shared');
  await engine.writeStaticRole('shared');
  const second = engine.request('write', 'static-roles/second', {
    db_name: 'db',
    username: 'shared',
    rotation_period: '1h',
  });
  await expect(second).rejects.toThrow('already managed by the static role "fixed"');
  await expectWorkingPassword(engine);
});

test('sets the current password through the connection that a role moves to', async () => {
  const engine = await setUp('moved');
  await engine.writeStaticRole('moved');
  const before = await engine.readStaticLogin();
  await server.query(`ALTER ROLE moved PASSWORD 'on-the-new-server'`);
  await engine.request('write', 'config/new', {
    ...plugin,
    connection_url: server.connectionUrl,
    ...server.admin,
    allowed_roles: '*',
  });
  await engine.writeStaticRole('moved', { db_name: 'new' });
  expect(await expectWorkingPassword(engine)).toEqual(before);
});

// Covers the problem described in https://github.com/hashicorp/vault/issues/31918
test('reports a TTL of 0 until a scheduled rotation has changed the password', async () => {
  const engine = await setUp('scheduled');
  await engine.writeStaticRole('scheduled', { rotation_period: 0, rotation_schedule: '0 * * * *' });
  const before = await engine.readStaticLogin();
  engine.advance(3_600_000);
  const { data } = await engine.request('read', 'static-creds/fixed');
  expect(data).toMatchObject({ ttl: 0, password: before.password });
  await engine.runDue();
  expect(await expectWorkingPassword(engine)).not.toEqual(before);
});

describe("a static role for the connection's own account", () => {
  async function setUpOwn(username: string, fields = {}): Promise<AccountHarness> {
    await server.query(`CREATE ROLE ${username} LOGIN CREATEROLE PASSWORD 'old'`);
    const login = { username, password: 'old' };
    return await createAccountHarness({ ...plugin, connection_url: server.connectionUrl, ...login, ...fields });
  }

  /** Closes the open sessions, and creates an account through a new one. */
  async function expectWorkingConnection(engine: AccountHarness): Promise<void> {
    await engine.request('write', 'reset/db');
    await engine.issue('CREATE ROLE "{{name}}"');
  }

  test("rotates the connection's password with the role's, and is the only one to do so", async () => {
    const engine = await setUpOwn('own');
    expect((await engine.writeStaticRole('own')).warnings?.join()).toContain('is the administrator of "db"');
    const first = await expectWorkingPassword(engine);
    await expectWorkingConnection(engine);
    await engine.request('write', 'rotate-role/fixed');
    expect(await expectWorkingPassword(engine)).not.toEqual(first);
    await expectWorkingConnection(engine);
    await expect(engine.request('write', 'rotate-root/db')).rejects.toThrow('use rotate-role/fixed');
    for (const change of [{ username: 'other' }, { rotation_period: '1h' }])
      await expect(engine.request('write', 'config/db', change)).rejects.toThrow('delete it before');
    await expect(engine.writeStaticRole('own', { second_username: 'b' })).rejects.toThrow('second_username');
    await engine.request('delete', 'static-roles/fixed');
    await engine.request('write', 'rotate-root/db');
    await expectWorkingConnection(engine);
  });

  test.for(['retried', 'deleted'])(
    'keeps the connection working if a response is lost, and is then %s',
    async (end) => {
      const { proxy, url } = await openProxy();
      const engine = await setUpOwn(end, { connection_url: url });
      await engine.writeStaticRole(end);
      proxy.arm({ at: 1, containing: 'ALTER ROLE', when: 'response', run: loseResponse });
      await expect(engine.request('write', 'rotate-role/fixed')).rejects.toMatchObject({ code: 'unavailable' });
      await expectWorkingConnection(engine);
      const login = await expectWorkingPassword(engine);
      if (end === 'deleted') await engine.request('delete', 'static-roles/fixed');
      engine.advance(rotationRetryDelayMs);
      expect(await engine.runDue()).toHaveLength(1);
      await expectWorkingConnection(engine);
      await server.logIn(login.user, login.password);
    },
  );

  test('leaves the password alone if the first rotation is rejected', async () => {
    const engine = await setUpOwn('rejected');
    await expect(engine.writeStaticRole('rejected', { rotation_statements: 'NONSENSE' })).rejects.toThrow('syntax');
    engine.advance(rotationRetryDelayMs);
    expect(await engine.runDue()).toEqual([]);
    await server.logIn('rejected', 'old');
  });

  // A connection pooler with its own list of passwords behaves so.
  test('keeps the old password if the database accepts the change, but logins still need the old one', async () => {
    const { proxy, url } = await openProxy();
    const engine = await setUpOwn('pooled', { connection_url: url });
    const commentOut = async (piece: Buffer): Promise<Buffer> =>
      Buffer.from(piece.toString('latin1').replace('ALTER ROLE', '-- ER ROLE'), 'latin1');
    proxy.arm({ at: 1, containing: 'ALTER ROLE', when: 'request', run: commentOut });
    await expect(engine.writeStaticRole('pooled')).rejects.toThrow('first rotation is incomplete');
    await expectWorkingConnection(engine);
  });

  test('keeps the new password if a later statement fails and the test login is interrupted', async () => {
    const { proxy, url } = await openProxy();
    const engine = await setUpOwn('partial', { connection_url: url });
    const interruptLogin = async (piece: Buffer): Promise<Buffer> => {
      proxy.arm({ at: 1, containing: 'user\0partial', when: 'request', run: loseResponse });
      return piece;
    };
    proxy.arm({ at: 1, containing: '1/0', when: 'request', run: interruptLogin });
    const fields = { rotation_statements: [alter, 'COMMIT', 'SELECT 1/0'] };
    await expect(engine.writeStaticRole('partial', fields)).rejects.toThrow('first rotation is incomplete');
    await expectWorkingConnection(engine);
  });

  test.for(['kept', 'removed'])('restores the newest password after a delayed rotation; role %s', async (user) => {
    const { proxy, url } = await openProxy();
    const engine = await setUpOwn(user, { connection_url: url });
    await engine.writeStaticRole(user);
    const overtake = async (piece: Buffer): Promise<Buffer> => {
      if (user === 'removed') await engine.request('delete', 'static-roles/fixed');
      const path = user === 'removed' ? 'rotate-root/db' : 'rotate-role/fixed';
      await engine.request('write', path);
      await engine.request('write', path);
      return piece;
    };
    proxy.arm({ at: 1, containing: 'ALTER ROLE', when: 'request', run: overtake });
    await engine.request('write', 'rotate-role/fixed');
    await expectWorkingConnection(engine);
  });

  test('is refused if the connection rotates the password itself', async () => {
    const engine = await setUpOwn('periodic', { rotation_period: '24h' });
    await expect(engine.writeStaticRole('periodic')).rejects.toThrow('its own rotation_period');
  });

  test('does not rotate for a recreated connection until the role is written again', async () => {
    const engine = await setUpOwn('again');
    await engine.writeStaticRole('again');
    const { password } = await engine.readStaticLogin();
    await engine.request('delete', 'config/db');
    const connection = { ...plugin, connection_url: server.connectionUrl, allowed_roles: '*' };
    await engine.request('write', 'config/db', { ...connection, username: 'again', password });
    await expect(engine.request('write', 'rotate-role/fixed')).rejects.toThrow('write the role again');
    await engine.writeStaticRole('again');
    await engine.request('write', 'rotate-role/fixed');
    await expectWorkingConnection(engine);
  });
});

test('sets no password before the standby region has it', async () => {
  let confirmationsLeft = Number.POSITIVE_INFINITY;
  const requireStandby = async (): Promise<void> => {
    if (confirmationsLeft-- <= 0) throw new LockstepError('failed-precondition', 'the standby is away');
  };
  await server.query(`CREATE ROLE regional LOGIN CREATEROLE PASSWORD 'old'`);
  await server.query(`CREATE ROLE regional_app LOGIN PASSWORD 'old' ADMIN regional`);
  const connection = { ...plugin, connection_url: server.connectionUrl, username: 'regional', password: 'old' };
  const engine = await createAccountHarness(connection, { cluster: { requireStandby } });
  await engine.writeStaticRole('regional_app');
  const before = await engine.readStaticLogin();
  // The standby fails before the new password is stored, then just after that, and is still away at the retry.
  for (const confirmations of [0, 1, 0])
    for (const path of ['rotate-root/db', 'rotate-role/fixed']) {
      confirmationsLeft = confirmations;
      await expect(engine.request('write', path)).rejects.toThrow('the standby is away');
    }
  await engine.writeStaticRole('regional_app', { rotation_period: '2h' });
  await server.logIn('regional', 'old');
  expect(await expectWorkingPassword(engine)).toEqual(before);
  confirmationsLeft = Number.POSITIVE_INFINITY;
  engine.advance(rotationRetryDelayMs);
  await engine.runDue();
  await expect(server.logIn('regional', 'old')).rejects.toThrow('password authentication failed');
  expect(await expectWorkingPassword(engine)).not.toEqual(before);
});
