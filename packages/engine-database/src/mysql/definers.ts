// A trigger, event, view or routine runs with the privileges of its definer, the account that created it. MariaDB drops
// such an account without a warning, as MySQL does for a privileged administrator, and each use then fails with 1449.
import { LockstepError } from '@lockstep/contract/errors';
import type { SqlSession } from '../statements/sql-session.ts';
import { tryStatement } from './accounts.ts';

/** Matches a statement after which the account's objects would fail. */
export const removesPrivilegesPattern: RegExp = /^\s*(DROP\s+USER|REVOKE)\b/i;

/**
 * Throws `failed-precondition` if an object needs one of the username's accounts. The catalog shows only the objects
 * on which the administrator has privileges, which includes those that its grants let the account create.
 *
 * It does not throw for the definer of an event. The server runs a locked account's events, so only the removal of the
 * account ends its access. Nor does it throw if the administrator may not list the events of the object's database,
 * because a role or a procedure can give the account the EVENT privilege that the administrator lacks.
 */
export async function requireNoDefinedObjects(session: SqlSession, username: string): Promise<void> {
  const [found] = await session.query(findDefinedObjectSql, [username]);
  if (found === undefined || found['kind'] === 'event') return;
  const database = String(found['db']);
  if ((await tryStatement(session, `SHOW EVENTS FROM \`${database.replaceAll('`', '``')}\``)) !== undefined) return;
  throw new LockstepError(
    'failed-precondition',
    `the account "${username}" is the definer of the ${String(found['kind'])} ${database}.${String(found['name'])}, ` +
      'so it was locked but not dropped: create the object again with a permanent DEFINER, or drop it',
  );
}

// A definer has the form USER@HOST, and only the user can contain an "@".
const findDefinedObjectSql = `
  SELECT kind, db, name FROM (
    SELECT 'trigger' AS kind, TRIGGER_SCHEMA AS db, TRIGGER_NAME AS name, DEFINER AS definer
      FROM information_schema.TRIGGERS
    UNION ALL SELECT 'event', EVENT_SCHEMA, EVENT_NAME, DEFINER FROM information_schema.EVENTS
    UNION ALL SELECT 'view', TABLE_SCHEMA, TABLE_NAME, DEFINER
      FROM information_schema.VIEWS WHERE SECURITY_TYPE = 'DEFINER'
    UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_SCHEMA, ROUTINE_NAME, DEFINER
      FROM information_schema.ROUTINES WHERE SECURITY_TYPE = 'DEFINER'
  ) AS objects
  WHERE CAST(definer AS BINARY) = CAST(CONCAT(?, '@', SUBSTRING_INDEX(definer, '@', -1)) AS BINARY)
  ORDER BY kind = 'event' DESC LIMIT 1`;
