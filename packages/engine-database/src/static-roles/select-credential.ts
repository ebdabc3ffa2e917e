import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { findConnection } from '../connections/find-connection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import type { StaticCredential, StaticRole } from '../facts.generated.ts';
import { staticRoleLoginTestTimeoutMs } from '../limits.ts';
import { testLogin } from './login-check.ts';

/**
 * Returns the credential that `static-creds` serves. During an unfinished rotation the database may have either the
 * current or the pending password, so a test login decides. If neither logs in, returns the current one with a warning.
 *
 * @throws {LockstepError} `unavailable` if the role has no credential yet.
 */
export async function selectWorkingStaticCredential(
  call: Call,
  role: StaticRole,
): Promise<{ readonly credential: StaticCredential; readonly warnings?: readonly string[] }> {
  const { current, next } = role;
  if (current !== undefined && current.username !== next?.username) return { credential: current };
  // Concurrent reads share one test login, so that they cannot exhaust the database's connections.
  const inFlight = call.keep('login-tests', () => new Map<string, Promise<StaticCredential | undefined>>());
  const key = `${role.name}/${next?.rotation}/${next?.sinceMs}`;
  const test = inFlight.get(key) ?? findWorkingCredential(call, role).finally(() => inFlight.delete(key));
  inFlight.set(key, test);
  const credential = await test;
  if (credential !== undefined) return { credential };
  if (current === undefined)
    throw new LockstepError('unavailable', `the first password of "${role.name}" is being set; try again shortly`);
  const warning = 'a rotation is unfinished and this credential could not be verified; read it again if a login fails';
  return { credential: current, warnings: [warning] };
}

async function findWorkingCredential(call: Call, role: StaticRole): Promise<StaticCredential | undefined> {
  const connection = findConnection(call.state, role.connection);
  if (connection === undefined || role.credentialType !== 'password') return undefined;
  const signal = AbortSignal.timeout(staticRoleLoginTestTimeoutMs);
  return await withDatabase(call, connection, async (database) => {
    for (const credential of [role.current, role.next])
      if ((await testLogin(database, credential, signal)) === 'accepted') return credential;
    return undefined;
  });
}
