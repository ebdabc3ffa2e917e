import { LockstepError } from '@lockstep/contract/errors';
import { quoteIdentifier } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import { queryCatalog } from './query-catalog.ts';
import { runTransaction } from './run-transaction.ts';
import type { PostgresqlSessionPool } from './sessions.ts';

/**
 * Drops a disabled role with its privileges in every database. Throws `failed-precondition` if the role owns objects,
 * to avoid data loss.
 */
export async function dropRole(sessions: PostgresqlSessionPool, username: string, signal: AbortSignal): Promise<void> {
  const role = quoteIdentifier(username, 'postgresql');
  await sessions.use(signal, async (session) => {
    const databases = await queryCatalog(session, listDependentDatabasesSql, username);
    const owning = databases.find((database) => database['owns_objects'] === true);
    if (owning !== undefined)
      throw new LockstepError(
        'failed-precondition',
        `the account "${username}" owns objects in the database "${String(owning['name'])}", ` +
          'so it was disabled but not dropped: ' +
          "reassign them (REASSIGN OWNED) manually or in the role's revocation_statements",
      );
    // The role owns no data, so DROP OWNED only revokes privileges. It affects one database at a time.
    const revoke = databases.length === 0 ? [] : [`DROP OWNED BY ${role}`];
    for (const { name } of databases.filter((database) => database['is_other'] === true))
      await sessions.useDatabase(String(name), signal, (other) => runTransaction(other, revoke));
    await runTransaction(session, [...revoke, `DROP ROLE IF EXISTS ${role}`]);
  });
}

/**
 * Returns whether any PostgreSQL role's name contains the username, ignoring case. An exact match is not enough,
 * because custom statements can extend the name or change its case.
 */
export async function anyRoleNameContainsUsername(session: SqlSession, username: string): Promise<boolean> {
  const sql = 'SELECT 1 FROM pg_catalog.pg_roles WHERE strpos(lower(rolname), lower($1)) > 0 LIMIT 1';
  return (await queryCatalog(session, sql, username)).length > 0;
}

// Do not count default privileges and user mappings as objects that the role owns, because they hold no data.
const listDependentDatabasesSql = `
  SELECT coalesce(datname, current_database()) AS name, datname <> current_database() AS is_other,
    bool_or(deptype = 'o' AND classid NOT IN ('pg_catalog.pg_default_acl'::regclass, 'pg_catalog.pg_user_mapping'::regclass)) AS owns_objects
  FROM pg_catalog.pg_shdepend JOIN pg_catalog.pg_roles r ON r.oid = refobjid LEFT JOIN pg_catalog.pg_database d ON d.oid = dbid
  WHERE refclassid = 'pg_catalog.pg_authid'::regclass AND rolname = $1 GROUP BY datname`;
