import { quoteLiteral } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';

/**
 * Runs one of Lockstep's own queries with only the system schema on the search path. Otherwise, any account that may
 * create objects could overload a function or operator, which would then run as the administrator (CVE-2018-1058).
 *
 * @param username - Replaces `$1` in `sql`. The simple query protocol, which makes both statements one transaction, has
 * no parameters.
 */
export function queryCatalog(session: SqlSession, sql: string, username = ''): ReturnType<SqlSession['query']> {
  const bound = sql.replaceAll('$1', () => quoteLiteral(username, 'postgresql'));
  return session.query(`SET LOCAL search_path = pg_catalog, pg_temp; ${bound}`);
}
