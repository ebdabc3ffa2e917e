import { LockstepError } from '@lockstep/contract/errors';
import { quoteIdentifier } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import { runTransaction } from './run-transaction.ts';

/**
 * Terminates a role's sessions and drops it with its privileges. If the role owns objects, only disables its login and
 * throws `failed-precondition`, to avoid data loss.
 */
export async function dropRole(client: SqlSession, username: string): Promise<void> {
  const role = quoteIdentifier(username, 'postgresql');
  const found = await client.query('SELECT oid FROM pg_catalog.pg_roles WHERE rolname = $1', [username]);
  if (found.length === 0) return;
  // Disable the role's logins and end its sessions before counting the objects that it owns. The GRANT lets a
  // non-superuser end those sessions.
  await client.query(`ALTER ROLE ${role} NOLOGIN; GRANT ${role} TO CURRENT_USER`);
  await client.query(terminateSessionsSql, [username]);
  const [owned] = await client.query(countOwnedObjectsSql, [username]);
  if (Number(owned?.['count']) > 0)
    throw new LockstepError(
      'failed-precondition',
      `the account "${username}" owns objects in the database, so it was disabled but not dropped: reassign them (REASSIGN OWNED) manually or in the role's revocation_statements`,
    );
  // The role owns nothing, so DROP OWNED only revokes its privileges.
  await runTransaction(client, [`DROP OWNED BY ${role}`, `DROP ROLE IF EXISTS ${role}`]);
}

const terminateSessionsSql = `SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE usename = $1`;
const countOwnedObjectsSql = `
  SELECT count(*) FROM pg_catalog.pg_shdepend d JOIN pg_catalog.pg_roles r ON r.oid = d.refobjid
  WHERE d.refclassid = 'pg_catalog.pg_authid'::regclass AND d.deptype = 'o' AND r.rolname = $1`;
