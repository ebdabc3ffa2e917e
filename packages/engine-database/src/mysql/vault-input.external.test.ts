import type { EngineHarness } from '@lockstep/contract/try-engine';
import { createConnection } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import {
  checkCredentialLifecycle,
  configureEngine,
  readCredentials,
} from '../test-servers/credential-lifecycle.fixture.ts';
import { type MariadbTestServer, startMariadb } from '../test-servers/mariadb.fixture.ts';
import { createTestCa } from '../test-servers/test-ca.fixture.ts';

// Connection strings and statements that work in Vault, against real MariaDB servers with and without TLS.

let server: MariadbTestServer | undefined;
let tlsServer: MariadbTestServer | undefined;
beforeAll(async () => {
  const ca = await createTestCa();
  server = await startMariadb();
  tlsServer = await startMariadb({ ...(await ca.issue('server')), ca: ca.certificate });
});
beforeEach((context) => context.skip(server === undefined, 'mariadbd is not installed'));
afterAll(async () => {
  await Promise.all([server?.stop(), tlsServer?.stop()]);
});

const create = `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'`;
const base = 'tcp(127.0.0.1:PORT)/';

function configure(address: string, fields: object = {}, statements = create): Promise<EngineHarness> {
  const connection_url = `{{username}}:{{password}}@${address.replace('PORT', String(server?.port))}`;
  return configureEngine(
    { plugin_name: 'mysql-database-plugin', connection_url, ...server?.admin, ...fields },
    { creation_statements: statements },
  );
}

async function logIn(user: string, password: string, port = server?.port ?? 0): Promise<void> {
  await (await createConnection({ host: '127.0.0.1', port, user, password })).end();
}

test.each([
  'tcp(127.0.0.1:1,127.0.0.1:PORT)/',
  '(127.0.0.1:PORT)/my%73ql\n',
  'tcp4(127.0.0.1:PORT)/?tls=0',
  `${base}?tls=preferred`,
  `${base}?charset=utf8mb4,utf8&parseTime=True&loc=Europe%2FOslo&timeout=30s&maxAllowedPacket=0&rejectReadOnly=true`,
  `${base}?allowCleartextPasswords=1&allowNativePasswords=true&sql_mode='ANSI_QUOTES,NO_BACKSLASH_ESCAPES'`,
])('accepts the address %j', async (address) => {
  await checkCredentialLifecycle(
    await configure(address, { max_open_connections: -1, password_policy: `a'\\` }),
    logIn,
  );
});

test('sets session variables', async () => {
  await server?.query('CREATE DATABASE settings');
  const statements = `${create}; CREATE TABLE seen AS SELECT @@time_zone AS zone`;
  await readCredentials(await configure(`${base}settings?time_zone=%27%2B09%3A00%27`, {}, statements));
  expect(await server?.query('SELECT zone FROM settings.seen')).toEqual([{ zone: '+09:00' }]);
});

// Covers the problem described in https://github.com/hashicorp/vault/pull/9729
test.each(['true', 'skip-verify'])('does not fall back to plaintext with tls=%s', async (mode) => {
  await expect(configure(`${base}?tls=${mode}`)).rejects.toThrow('does not support secure connection');
});

test.each(['skip-verify', 'preferred', 'false'])('verifies the server against tls_ca despite tls=%s', async (mode) => {
  const address = `tcp(localhost:${tlsServer?.port})/?tls=${mode}`;
  await configure(address);
  await expect(configure(address, { tls_ca: (await createTestCa()).certificate })).rejects.toThrow('certificate');
});

// Covers the problem described in https://github.com/hashicorp/vault/issues/12306
test('rejects a file name as tls_ca', async () => {
  await expect(configure(base, { tls_ca: '/vault/userconfig/ca.pem' })).rejects.toMatchObject({ field: 'tls_ca' });
});

// Covers the problem described in https://github.com/hashicorp/vault/issues/29125
test('issues and rotates on the next host when its server becomes read-only', async () => {
  const engine = await configure(`tcp(127.0.0.1:PORT,127.0.0.1:${tlsServer?.port})/`);
  await checkCredentialLifecycle(engine, logIn);
  for (const one of [server, tlsServer]) await one?.query('CREATE USER reports');
  await engine.request('write', 'static-roles/reports', { db_name: 'db', username: 'reports', rotation_period: '1h' });
  await server?.query('SET GLOBAL read_only = ON');
  onTestFinished(async () => {
    await server?.query('SET GLOBAL read_only = OFF');
  });
  await checkCredentialLifecycle(engine, (user, password) => logIn(user, password, tlsServer?.port));
  await engine.request('write', 'rotate-role/reports');
  await logIn(...(await readCredentials(engine, 'static-creds/reports')), tlsServer?.port);
});

test.each([
  JSON.stringify([create, `GRANT SELECT ON *.* TO '{{name}}'@'%';`]),
  JSON.stringify([`BEGIN NOT ATOMIC IF 1 THEN ${create}; END IF; END`]),
  `${create}; CREATE DATABASE work_{{name}}; GRANT ALL ON work_{{name}}.* TO {{name}}@'%'; -- done`,
  `CREATE USER '{{name}}'@'%' /*!50000 IDENTIFIED BY '{{password}}' */`,
  `SET @s = "${create}"; PREPARE s FROM @s; EXECUTE s`,
  // Covers the problem described in https://github.com/hashicorp/vault/issues/2940
  btoa(`${create}; GRANT ALL ON \`shop\\_%\`.* TO '{{name}}'@'%';`),
  // Covers the problem described in https://github.com/hashicorp/vault/pull/3619
  `USE mysql; ${create}`,
])('runs %s', async (statements) => {
  await checkCredentialLifecycle(await configure(base, { password_policy: '!#^&*%$;-?' }, statements), logIn);
});

test.each([
  // Covers the problem described in https://github.com/hashicorp/vault/issues/29377
  { username: 'admin@tenant#cluster', password: 'a@b', disable_escaping: true },
  // Covers the problem described in https://github.com/hashicorp/vault/issues/7834
  { username: 'master', password: 'abc!', plugin_name: 'mysql-rds-database-plugin' },
])("accepts the administrator's credentials %j", async (fields) => {
  await server?.query(`GRANT ALL ON *.* TO '${fields.username}'@'%' IDENTIFIED BY '${fields.password}'`);
  await checkCredentialLifecycle(await configure(base, fields), logIn);
});
