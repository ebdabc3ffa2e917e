import { setTimeout } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { DatabaseError } from 'pg';
import { quoteIdentifier } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import { ignoreIfForbidden, queryCatalog } from './query-catalog.ts';

/** Time to wait for a catalog lock while disabling an account. The account's own session may hold that lock. */
const disableAccountLockTimeoutMs = 1_000;
/** Interval between checks that terminated sessions have exited. They usually exit within milliseconds. */
const sessionTerminationCheckIntervalMs = 20;
/** Maximum checks that terminated sessions have exited. The revocation then fails and is retried. */
const sessionTerminationChecksMax = 500;

/**
 * Disables a role's login and terminates its sessions. Each step commits separately, so a later failure cannot restore
 * access.
 *
 * Skips any step that the server does not permit or support. Some administrators lack these privileges and instead call
 * SECURITY DEFINER functions from custom statements.
 */
export async function disableRole(session: SqlSession, username: string): Promise<void> {
  const [found] = await ignoreIfForbidden(queryCatalog(session, findRoleSql, username));
  if (found === undefined) return;
  const role = quoteIdentifier(username, 'postgresql');
  const disableLogin = (): Promise<unknown> =>
    ignoreIfForbidden(session.query(`${lockTimeoutSql}; ALTER ROLE ${role} NOLOGIN`));
  const isBlocked = await disableLogin().then(
    () => false,
    (error: unknown) => {
      if (error instanceof DatabaseError) return true;
      throw error;
    },
  );
  if (found['has_privileges'] !== true) {
    // Grant the role to the administrator. A non-superuser needs that to terminate the role's sessions and to run DROP
    // OWNED and REASSIGN OWNED. First remove the role from groups that would make this membership circular.
    const groups: readonly unknown[] = Array.isArray(found['circular_groups']) ? found['circular_groups'] : [];
    const revokes = groups.map((group) => `REVOKE ${quoteIdentifier(String(group), 'postgresql')} FROM ${role}`);
    const grant = `GRANT ${role} TO CURRENT_USER${found['has_inherit_option'] === true ? ' WITH INHERIT TRUE' : ''}`;
    await ignoreIfForbidden(session.query([lockTimeoutSql, ...revokes, grant].join('; ')));
  }
  await terminateSessions(session, username);
  if (!isBlocked) return;
  // Disable the login again. One of the sessions just terminated may have blocked the first attempt by changing its own
  // password in an open transaction.
  await disableLogin();
  await terminateSessions(session, username);
}

/** Terminates a role's sessions and waits for them to exit, which releases their locks and temporary tables. */
async function terminateSessions(session: SqlSession, username: string): Promise<void> {
  for (let poll = 0; poll < sessionTerminationChecksMax; poll++) {
    if ((await ignoreIfForbidden(queryCatalog(session, terminateSessionsSql, username))).length === 0) return;
    await setTimeout(sessionTerminationCheckIntervalMs);
  }
  throw new LockstepError('unavailable', `the sessions of "${username}" were terminated but have not exited yet`);
}

const lockTimeoutSql = `SET LOCAL lock_timeout = ${disableAccountLockTimeoutMs}`;
const findRoleSql = `
  SELECT pg_catalog.pg_has_role(r.oid, 'USAGE') AS has_privileges,
    pg_catalog.current_setting('server_version_num')::int >= 160000 AS has_inherit_option,
    ARRAY(SELECT pg_catalog.pg_get_userbyid(roleid)::text FROM pg_catalog.pg_auth_members
      WHERE member = r.oid AND pg_catalog.pg_has_role(roleid, CURRENT_USER, 'MEMBER')) AS circular_groups
  FROM pg_catalog.pg_roles r WHERE rolname = $1`;
// Terminates a role's sessions. If needed, the statement temporarily switches to that role: before PostgreSQL 16, a
// NOINHERIT administrator cannot otherwise terminate them.
const terminateSessionsSql = `
  SELECT CASE WHEN NOT pg_catalog.pg_has_role(usesysid, 'USAGE') AND NOT pg_catalog.pg_has_role('pg_signal_backend', 'USAGE')
      THEN pg_catalog.set_config('role', usename::text, true) END,
    pg_catalog.pg_terminate_backend(pid)
  FROM pg_catalog.pg_stat_activity WHERE usename = $1`;
