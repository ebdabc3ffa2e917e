import { DatabaseError } from 'pg';
import { statementTimeoutMs } from '../limits.ts';
import type { SqlSession } from '../statements/sql-session.ts';

/**
 * Maximum attempts for a PostgreSQL transaction that keeps conflicting with concurrent updates to the system catalog.
 */
const transactionConflictAttemptsMax = 50;

/**
 * Runs statements as one transaction in a single round trip. A server-side timeout stops abandoned statements. Catalog
 * conflicts, such as concurrent grants on one table, are rolled back and retried. Session settings are reset
 * afterwards, because the connection is reused.
 */
export async function runTransaction(session: SqlSession, statements: readonly string[]): Promise<void> {
  const begin = ['BEGIN', `SET LOCAL statement_timeout = ${statementTimeoutMs}`];
  const end = ['COMMIT', 'RESET SESSION AUTHORIZATION', 'RESET ALL', enableStandardStringsSql];
  const all = [...begin, ...statements, ...end].join('\n;\n');
  for (let attempt = 1; ; attempt++) {
    try {
      await session.query(all);
      return;
    } catch (error) {
      if (attempt === transactionConflictAttemptsMax || !isConflict(error)) throw error;
      await session.query('ROLLBACK');
    }
  }
}

/**
 * Makes PostgreSQL treat backslashes in strings literally. Our SQL escaping depends on this setting, which may be off
 * by default.
 */
export const enableStandardStringsSql = 'SET standard_conforming_strings = on';

/**
 * Returns whether the error is a deadlock or a concurrent catalog update. Uses the error's `code` and `routine` fields,
 * because PostgreSQL translates its messages.
 */
function isConflict(error: unknown): boolean {
  if (!(error instanceof DatabaseError)) return false;
  return error.code === '40P01' || (error.code === 'XX000' && (error.routine ?? '').startsWith('simple_heap_'));
}
