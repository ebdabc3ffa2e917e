import pg from 'pg';
import { testTableName } from './enable-accounts.ts';

const connectTimeoutMs = 10_000;

/** Logs in to PostgreSQL and reads the test table. Returns the error message, or undefined on success. */
export async function getLoginError(
  login: { readonly username: string; readonly password: string },
  port: number,
): Promise<string | undefined> {
  const client = new pg.Client({
    host: '127.0.0.1',
    port,
    database: 'postgres',
    user: login.username,
    password: login.password,
    connectionTimeoutMillis: connectTimeoutMs,
  });
  // Ignore connection errors: revoking the account terminates its connections.
  client.on('error', () => undefined);
  try {
    await client.connect();
    await client.query(`SELECT number FROM ${testTableName}`);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    await client.end().catch(() => undefined);
  }
}
