import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { withConnectTimeout } from '@lockstep/database-connection/connect-timeout';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import type { Role } from '../facts.generated.ts';

/**
 * Checks that a role's connection allows the role, and that its database accepts the administrator's login.
 * It creates no account, so it does not test the role's statements.
 *
 * @throws {LockstepError} The error that a request for a credential would get.
 */
export async function requireWorkingConnection(call: Call, role: Role): Promise<void> {
  const connection = requireConnectionForRole(call, role);
  // Concurrent checks share one test, so that they cannot occupy the database's connections.
  const inFlight = call.keep('connection-checks', () => new Map<string, Promise<void>>());
  const signal = withConnectTimeout(new AbortController().signal);
  const test =
    inFlight.get(connection.name) ??
    withDatabase(call, connection, (database) => database.verify(signal)).finally(() =>
      inFlight.delete(connection.name),
    );
  inFlight.set(connection.name, test);
  await untilAborted(test, signal).catch((cause: unknown) => {
    throw cause instanceof LockstepError
      ? cause
      : new LockstepError('unavailable', `the database of connection "${connection.name}" did not respond`, { cause });
  });
}
