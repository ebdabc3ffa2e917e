import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import pg from 'pg';
import { refusalOf } from './log-in.ts';

/** Where accounts are, as it is asked without the cluster. */
export interface OutsideDatabase {
  readonly name: string;
  /** `database/creds/…`. */
  readonly path: string;
  /** Those that the cluster has drawn the names of. */
  readonly accounts: () => Promise<readonly string[]>;
  /** Answers why an account can't log in, and nothing where it can, or where the server can't be asked. */
  readonly refusalOf: (account: {
    readonly username: string;
    readonly password: string;
  }) => Promise<string | undefined>;
}

/** The one that the demo and `npm start` have. */
export function devDatabase({ port, login }: DevPostgresql): OutsideDatabase {
  return {
    name: 'PostgreSQL',
    path: 'database/creds/app',
    refusalOf: (account) => refusalOf(account, port),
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
