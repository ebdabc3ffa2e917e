import { DatabaseError } from 'pg';
import { quoteLiteral } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';

/**
 * Runs one of Lockstep's own queries with only the system schema on the search path. Otherwise, any account that may
 * create objects could overload a function or operator, and its code would run as the administrator (CVE-2018-1058).
 *
 * @param username - Substituted for `$1` in `sql`. It cannot be a bound parameter, because the search path setting and
 * the query are sent together as one simple query.
 */
export function queryCatalog(session: SqlSession, sql: string, username = ''): ReturnType<SqlSession['query']> {
  const bound = sql.replaceAll('$1', () => quoteLiteral(username, 'postgresql'));
  return session.query(`SET LOCAL search_path = pg_catalog, pg_temp; ${bound}`);
}

/** Returns no rows for SQLSTATE classes 42 (syntax or access rule), 0A (not supported) and 0L (invalid grant). */
export async function ignoreIfForbidden(query: ReturnType<SqlSession['query']>): ReturnType<SqlSession['query']> {
  try {
    return await query;
  } catch (error) {
    if (error instanceof DatabaseError && /^(42|0A|0L)/.test(error.code ?? '')) return [];
    throw error;
  }
}
