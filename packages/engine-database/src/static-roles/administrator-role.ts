// A static role for the connection's own account. Its rotations change the connection's password in the same facts (see
// apply.ts), so the connection keeps working. The role must be the only one that rotates that password.
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { readStringSetting } from '../connections/detail-fields.ts';
import { findConnection, requireConnection } from '../connections/find-connection.ts';
import { withTemporaryDatabase } from '../connections/open-databases.ts';
import { canLogIn, hasEscapedLogin, requireRotatableRootPassword } from '../connections/rotate-root.ts';
import type { Connection, DatabaseFact, StaticRole } from '../facts.generated.ts';
import { hasAutomaticRotation } from '../rotations/rotation-plan.ts';

type Account = Pick<StaticRole, 'name' | 'connection' | 'username' | 'secondUsername' | 'credentialType'>;

/** Reports whether one of the role's accounts is the one with which the connection logs in. */
export function usesAdministrator({ username, secondUsername }: Account, connection: Connection): boolean {
  const administrator = readStringSetting(JSON.parse(connection.details), 'username');
  return administrator !== '' && [username, secondUsername].includes(administrator);
}

/**
 * Returns the facts that let a role rotate its connection's password, and a warning.
 * Both are empty for another account.
 *
 * @throws {LockstepError} `invalid-input` if the rotation would not be safe.
 */
export function linkAdministratorRole(
  call: Call,
  role: Account,
  before: StaticRole | undefined,
): { readonly facts: NonNullable<Decision<DatabaseFact>['facts']>; readonly warnings: readonly string[] } {
  if (before !== undefined && before.connection !== role.connection) requireOrdinaryRole(call, before);
  const connection = requireConnection(call.state, role.connection);
  if (!usesAdministrator(role, connection)) return { facts: [], warnings: [] };
  const obstacle = findObstacle({ ...role, isRotatedBySource: before?.isRotatedBySource ?? false }, connection);
  if (obstacle !== undefined)
    throw new LockstepError(
      'invalid-input',
      `the role manages the administrator of "${connection.name}", so ${obstacle}`,
    );
  requireRotatableRootPassword(connection);
  return {
    facts:
      connection.staticRole === role.name ? [] : [{ type: 'connectionWritten', ...connection, staticRole: role.name }],
    warnings: [
      `"${role.username}" is the administrator of "${connection.name}": its password now rotates with this role, and anyone who can read static-creds/${role.name} gets it`,
    ],
  };
}

function findObstacle(
  role: Account & Pick<StaticRole, 'isRotatedBySource'>,
  connection: Connection,
): string | undefined {
  if (role.secondUsername !== '') return 'it cannot have a second_username';
  if (role.credentialType !== 'password') return 'its credential_type must be password';
  if (connection.staticRole === role.name) return undefined;
  if (connection.staticRole !== '') return `the static role "${connection.staticRole}" must be deleted first`;
  if (hasEscapedLogin(connection)) return 'the connection cannot have disable_escaping';
  if (hasAutomaticRotation(connection))
    return 'the connection cannot have its own rotation_period or rotation_schedule';
  if (connection.isRotatedBySource || role.isRotatedBySource)
    return 'the migration from the source Vault must be finished first';
  return connection.nextPassword === undefined ? undefined : 'the pending rotate-root must finish first';
}

/** Throws `invalid-input` if the stored role rotates the password of its connection. */
export function requireOrdinaryRole(call: Call, { name, connection }: StaticRole): void {
  if (findConnection(call.state, connection)?.staticRole === name)
    throw new LockstepError(
      'invalid-input',
      `"${name}" manages the administrator of "${connection}"; delete the role first`,
    );
}

/**
 * Checks that the connection works with a new password, before its old one is discarded. A database can accept a
 * password that logins do not use, for example behind a connection pooler with its own list of passwords.
 *
 * @throws {LockstepError} `unavailable` if it does not. The rotation then stays pending, and both passwords are kept.
 */
export async function requireAdministratorLogin(
  call: Call,
  connection: Connection,
  password: Uint8Array,
): Promise<void> {
  try {
    await withTemporaryDatabase(call, { ...connection, password }, (database) => database.verify(call.signal));
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    throw new LockstepError('unavailable', `the connection cannot log in with the new password: ${error.message}`);
  }
}

/** Reports whether the role's pending password may be the only one with which its connection can log in. */
export async function mayNeedPendingPassword(
  call: Call,
  role: Pick<StaticRole, 'name' | 'connection'>,
): Promise<boolean> {
  const connection = findConnection(call.state, role.connection);
  return connection?.staticRole === role.name && !(await canLogIn(call, connection).catch(() => false));
}
