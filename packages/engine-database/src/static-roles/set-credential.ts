import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { Database } from '@lockstep/database-plugin/database';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { isRejectedByDatabase } from '../connections/is-rejection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import { buildCredentialFromSecret } from '../credentials/generate-credential.ts';
import type { StaticCredential, StaticRole } from '../facts.generated.ts';
import { findStaticRole } from '../roles/find-role.ts';
import { type LoginResult, testLogin } from './login-check.ts';
import { changeCredential } from '../connections/change-credential.ts';

/**
 * Maximum attempts to set a password that its test login rejects.
 * The number is low because failed logins can lock an account.
 */
const setPasswordAttemptsMax = 3;

/**
 * Sets a static role's credential in the database and verifies it. Safe to repeat.
 *
 * @returns Warnings for the operator.
 * @throws {LockstepError} If the credential must not replace the current one yet.
 */
export async function setCredential(call: Call, role: StaticRole, next: StaticCredential): Promise<readonly string[]> {
  const connection = requireConnectionForRole(call, role);
  const { credential } = buildCredentialFromSecret(role.credentialType, new Secret(Buffer.from(next.secret)));
  const change = { username: next.username, credential, statements: role.rotationStatements };
  return await withDatabase(call, connection, async (database) => {
    for (let attempt = 1; ; attempt++) {
      try {
        await changeCredential(call, database, change);
      } catch (error) {
        if (error instanceof LoginRefused || !isRejectedByDatabase(error) || credential.type !== 'password')
          throw error;
        // Check whether the password was set despite the error. The statement that failed may have come after the
        // password change. Or the server may have rejected the password as reused, because an earlier attempt already
        // set it.
        if (!(await isPasswordSet(call, database, next))) throw error;
        return [`the password was changed, but a rotation statement failed: ${error.message}`];
      }
      if (credential.type !== 'password') return [];
      const result = await testLogin(database, next, call.signal);
      if (result === 'accepted' || isSuperseded(call, role.name, next)) return [];
      try {
        return await explainFailedLogin(database, role, { username: next.username, result }, call.signal);
      } catch (error) {
        if (isSuperseded(call, role.name, next)) return [];
        if (result !== 'rejected' || attempt === setPasswordAttemptsMax || !canSetAgain(call, role, next)) throw error;
      }
    }
  });
}

/** Returns the newest stored credential of one of a role's accounts, which may be pending. */
export function findNewestCredential(role: StaticRole | undefined, username: string): StaticCredential | undefined {
  return [role?.next, role?.current].find((credential) => credential?.username === username);
}

/** Reports whether another request has finished the credential's rotation, and its account has a newer credential. */
function isSuperseded(call: Call, name: string, { rotation, username }: StaticCredential): boolean {
  const role = findStaticRole(call.state, name);
  return (role?.current?.rotation ?? 0) >= rotation && (findNewestCredential(role, username)?.rotation ?? 0) > rotation;
}

/**
 * Reports whether to repeat a change that a slow request of an earlier rotation may have overwritten. Custom statements
 * can have other effects. Rejected logins can lock an account, unless a login with its current password follows each
 * one.
 */
function canSetAgain(call: Call, role: StaticRole, { username, secret }: StaticCredential): boolean {
  if (role.rotationStatements.length > 0 || role.current?.username !== username) return false;
  const newest = findNewestCredential(findStaticRole(call.state, role.name), username);
  return newest !== undefined && Buffer.compare(newest.secret, secret) === 0;
}

/**
 * Returns whether the account accepts this password. Also checks that a random password fails, because some servers
 * (such as PostgreSQL with `trust`) accept any.
 */
async function isPasswordSet(call: Call, database: Database, credential: StaticCredential): Promise<boolean> {
  if ((await testLogin(database, credential, call.signal)) !== 'accepted') return false;
  const wrong = { ...credential, secret: Buffer.from(call.random(16).toString('hex')) };
  return (await testLogin(database, wrong, call.signal)) !== 'accepted';
}

/** Returns a warning if the rotation can finish despite its failed test login, and throws otherwise. */
async function explainFailedLogin(
  database: Database,
  role: StaticRole,
  { username, result }: { readonly username: string; readonly result: LoginResult },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const message = `the database accepted a new password for "${username}", but ${result === 'rejected' ? 'rejects logins with it' : 'a login with it could not be verified'}`;
  // Treat a failed test login as an error if the role has custom statements, which can succeed without setting the
  // password.
  const isInDoubt = role.rotationStatements.length > 0 && result !== 'untestable';
  if (!isInDoubt && (await testLogin(database, role.current, signal)) !== 'accepted') return [message];
  throw new LockstepError(
    result === 'unavailable' ? 'unavailable' : 'failed-precondition',
    `${message}: check rotation_statements, and that the account is not locked or expired`,
  );
}
