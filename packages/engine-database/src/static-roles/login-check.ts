import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { Database } from '@lockstep/database-plugin/database';
import type { StaticCredential } from '../facts.generated.ts';

/**
 * The result of a test login. `untestable` means that the account cannot log in from this node for a reason other than
 * its password, such as a lock or a host restriction.
 */
export type LoginResult = 'accepted' | 'rejected' | 'untestable' | 'unavailable';

/** Logs in with a static role's password. A missing credential is `untestable`. */
export async function testLogin(
  database: Database,
  credential: Pick<StaticCredential, 'username' | 'secret'> | undefined,
  signal: AbortSignal,
): Promise<LoginResult> {
  if (credential === undefined) return 'untestable';
  const account = { username: credential.username, password: new Secret(Buffer.from(credential.secret)) };
  try {
    return (await database.canLogIn(account, signal)) ? 'accepted' : 'rejected';
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return error.code === 'failed-precondition' ? 'untestable' : 'unavailable';
  }
}
