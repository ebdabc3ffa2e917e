import { randomBytes } from 'node:crypto';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { Secret } from '@lockstep/contract/secret';
import { tryEngine } from '@lockstep/contract/try-engine';
import { createConformanceChecks } from '@lockstep/database-plugin/conformance';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { database } from '../engine.ts';
import { type MariadbTestServer, startMariadb } from '../test-servers/mariadb.fixture.ts';
import { mysql } from './mysql.ts';
import { parseConnectionUrl } from './server-address.ts';

let server: MariadbTestServer | undefined;
beforeAll(async () => {
  server = await startMariadb();
  await server?.query(disableBackslashEscapes);
  await server?.query(
    `GRANT CREATE USER, PROCESS, SELECT ON *.* TO limited IDENTIFIED BY 'admin-password' WITH GRANT OPTION`,
  );
});
afterAll(async () => {
  await server?.stop();
});

// Password escaping relies on backslash escapes. Disable them globally to check that each session enables them again.
const disableBackslashEscapes = `SET GLOBAL sql_mode = 'NO_BACKSLASH_ESCAPES,STRICT_TRANS_TABLES'`;

describe.each(['lockstep', 'limited'])('with the administrator %s', (username) => {
  const kit = createConformanceChecks(() => {
    const { connectionUrl, admin } = server ?? expect.unreachable();
    return {
      kind: mysql,
      details: {
        fields: { connection_url: connectionUrl, username },
        password: Secret.fromText(admin.password),
      },
      creationStatements: [
        `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'; GRANT SELECT ON *.* TO '{{name}}'@'%'`,
      ],
      brokenStatements: [`NONSENSE '{{password}}'`],
      generateUsername: () => `o'"dd\\-${generateAlphanumeric(randomBytes, 12)}`,
    };
  });
  test.for(kit)('$name', async ({ run }, context) => {
    if (server === undefined) context.skip('mariadbd is not installed');
    await run();
  });
});

test('rotates an account that may log in only from another host', async (context) => {
  if (server === undefined) return context.skip('mariadbd is not installed');
  await server.query(`CREATE USER 'far'@'10.1.2.3' IDENTIFIED BY 'old'`);
  const engine = tryEngine(database, { random: randomBytes });
  const { connectionUrl, admin } = server;
  const connection = { plugin_name: 'mysql-database-plugin', connection_url: connectionUrl, ...admin };
  await engine.request('write', 'config/db', { ...connection, allowed_roles: '*' });
  await engine.request('write', 'static-roles/far', { db_name: 'db', username: 'far', rotation_period: '24h' });
  const { data } = await engine.request('read', 'static-creds/far');
  const [row] =
    await server.query(`SELECT PASSWORD('${data?.['password'] as string}') AS hash, authentication_string AS kept
    FROM mysql.user WHERE User = 'far'`);
  expect(row?.['kept']).toBe(row?.['hash']);

  // Session settings changed by a role's statements must not affect the next request.
  const statements = [`CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'`, 'SET SESSION TRANSACTION READ ONLY'];
  await engine.request('write', 'roles/rude', { db_name: 'db', creation_statements: statements });
  await engine.request('read', 'creds/rude');
  await engine.request('read', 'creds/rude');
  await engine.close();
});

const login = { username: 'admin', password: 'p@ss:w/ord?' };
const noTls = { ca: '', certificateKey: '', serverName: '', isUnverified: false };

test.each([
  [
    '{{username}}:{{password}}@tcp(db1:3307)/app?parseTime=true',
    { hosts: [{ host: 'db1', port: 3307 }], database: 'app' },
  ],
  ['{{username}}:{{password}}@tcp([::1]:3306)/', { hosts: [{ host: '::1', port: 3306 }] }],
  ['{{username}}:{{password}}@unix(/run/mysqld.sock)/', { hosts: [{ socketPath: '/run/mysqld.sock' }] }],
  ['{{username}}:{{password}}@/', { hosts: [{ host: '127.0.0.1', port: 3306 }] }],
  ['root:p@ss@tcp(db1)/?tls=true', { user: 'root', password: 'p@ss', ssl: { rejectUnauthorized: true } }],
])('parses %s', (url, expected) => {
  expect(parseConnectionUrl(url, login, noTls)).toMatchObject({ user: 'admin', password: login.password, ...expected });
});

test.each([
  ['', /cannot be empty/],
  ['mysql://u:secret@h/x', /must be of the form/],
  ['u:secret@tcp(h:x)/', /no address of the form/],
  ['u:secret@tcp(h)/?tls=maybe', /tls=true, false, skip-verify or preferred/],
  ['u:secret@tcp(h)/?useSSL=true', /"useSSL", which is not supported/],
  ['u:secret@tcp(h)/?allowAllFiles=1', /cannot read the node's files/],
  ['u:secret@tcp(h)/?wait_timeout=1,NAMES+gbk', /a number, a word or a quoted string/],
  ['u:secret@tcp(h:99999)/', /invalid port/],
  ['u:secret@tcp(h)/?serverPubKey=x', /"serverPubKey", which is not supported/],
])('rejects %s without revealing the password', (url, expectedError) => {
  const parse = (): unknown => parseConnectionUrl(url, login, noTls);
  expect(parse).toThrow(expectedError);
  expect(parse).not.toThrow(/secret/);
});
