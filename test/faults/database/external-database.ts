import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import pg from 'pg';
import { getLoginError } from './log-in.ts';

/** Direct access to a database, bypassing the cluster. */
export interface ExternalDatabase {
  readonly name: string;
  /** API path that issues credentials: `database/creds/…`. */
  readonly path: string;
  /** Lists the usernames that the cluster generated. */
  readonly accounts: () => Promise<readonly string[]>;
  /**
   * Tries to log in with an account and returns the error. Returns undefined on success or if the database is
   * unreachable.
   */
  readonly getLoginError: (account: {
    readonly username: string;
    readonly password: string;
  }) => Promise<string | undefined>;
}

/** Wraps a server from `startDevPostgresql`. */
export function wrapDevPostgresql({ port, login }: DevPostgresql): ExternalDatabase {
  return {
    name: 'PostgreSQL',
    path: 'database/creds/app',
    getLoginError: (account) => getLoginError(account, port),
    accounts: async () => {
      const { username: user, password } = login;
      const admin = new pg.Client({ host: '127.0.0.1', port, database: 'postgres', user, password });
      await admin.connect();
      try {
        const { rows } = await admin.query(`SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-%'`);
        return rows.map(({ rolname }) => String(rolname));
      } finally {
        await admin.end();
      }
    },
  };
}
