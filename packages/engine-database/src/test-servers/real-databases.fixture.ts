import type { DatabaseKind } from '@lockstep/database-plugin/database';
import { mysql } from '../mysql/mysql.ts';
import { postgresql } from '../postgresql/postgresql.ts';
import { redis } from '../redis/redis.ts';
import { startMariadb } from './mariadb.fixture.ts';
import { startPostgresql } from './postgresql.fixture.ts';
import { startRedis } from './redis.fixture.ts';
import type { ServerProcess } from './server-process.fixture.ts';

/** Common interface to a real server, for tests that run against every database type. */
export interface DatabaseTestServer {
  readonly kind: DatabaseKind;
  readonly port: number;
  /** Returns the `config/:name` fields for connecting through `port`. */
  readonly connection: (port: number) => { readonly [field: string]: unknown };
  readonly creationStatement: string;
  /** Lists the accounts whose names Lockstep generated. */
  readonly listAccounts: () => Promise<readonly string[]>;
  readonly createAccount: (name: string) => Promise<void>;
  /** Counts the open sessions of Lockstep's administrator account. */
  readonly countSessions: () => Promise<number>;
  readonly process: ServerProcess;
  /** Crashes and restarts the server, using a signal that it can recover from. */
  readonly crash: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** Functions that start each server, by display name. They return undefined if the server is not installed. */
export const databaseTestServers: { readonly [name: string]: () => Promise<DatabaseTestServer | undefined> } = {
  PostgreSQL: async () => {
    const server = await startPostgresql();
    const { process, port, query } = server;
    return {
      kind: postgresql,
      port,
      connection: (viaPort) => ({
        plugin_name: 'postgresql-database-plugin',
        connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${viaPort}/postgres?sslmode=disable`,
        ...server.admin,
      }),
      creationStatement: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`,
      listAccounts: async () =>
        (await query(`SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-%'`)).map(({ rolname }) => String(rolname)),
      createAccount: async (name) => {
        await query(`CREATE ROLE ${name} LOGIN PASSWORD 'old'`);
        await query(`GRANT ${name} TO lockstep WITH ADMIN OPTION`);
      },
      countSessions: async () => (await query(`SELECT 1 FROM pg_stat_activity WHERE usename = 'lockstep'`)).length,
      process,
      // Unlike SIGKILL, SIGQUIT also terminates PostgreSQL's child processes.
      crash: () => process.crash('SIGQUIT'),
      stop: server.stop,
    };
  },
  MariaDB: async () => {
    const server = await startMariadb();
    if (server === undefined) return undefined;
    const { process, port, query } = server;
    return {
      kind: mysql,
      port,
      connection: (viaPort) => ({
        plugin_name: 'mysql-database-plugin',
        connection_url: `{{username}}:{{password}}@tcp(127.0.0.1:${viaPort})/`,
        ...server.admin,
      }),
      creationStatement: `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'; GRANT SELECT ON *.* TO '{{name}}'@'%'`,
      listAccounts: async () =>
        (await query(`SELECT User AS name FROM mysql.user WHERE User LIKE 'v-%'`)).map(({ name }) => String(name)),
      createAccount: async (name) => {
        await query(`CREATE USER '${name}'@'%' IDENTIFIED BY 'old'`);
      },
      countSessions: async () =>
        (await query(`SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'lockstep'`)).length,
      process,
      crash: () => process.crash(),
      stop: server.stop,
    };
  },
  Redis: async () => {
    const server = await startRedis();
    if (server === undefined) return undefined;
    const { process, port, command } = server;
    return {
      kind: redis,
      port,
      connection: (viaPort) => ({
        plugin_name: 'redis-database-plugin',
        host: '127.0.0.1',
        port: viaPort,
        ...server.admin,
      }),
      creationStatement: '["~{{name}}:*", "+@read", "+ping"]',
      listAccounts: async () => {
        const names = await command('ACL', 'USERS');
        return Array.isArray(names) ? names.map(String).filter((name) => name.startsWith('V_')) : [];
      },
      createAccount: async (name) => {
        await command('ACL', 'SETUSER', name, 'on', '>old', '+ping');
        await command('ACL', 'SAVE');
      },
      countSessions: async () => String(await command('CLIENT', 'LIST')).split('user=lockstep').length - 1,
      process,
      crash: () => process.crash(),
      stop: server.stop,
    };
  },
};
