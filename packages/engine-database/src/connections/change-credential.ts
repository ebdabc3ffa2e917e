import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ChangeUserParams, Database } from '@lockstep/database-plugin/database';

/**
 * Sets a stored credential in the database, once the standby region has that credential.
 * Otherwise a promotion could lose the only password that the database accepts.
 *
 * @throws {LockstepError} `unavailable`, without calling the database, if the standby does not confirm.
 */
export async function changeCredential(
  call: Pick<Call, 'cluster' | 'signal'>,
  database: Database,
  change: ChangeUserParams,
): Promise<void> {
  await call.cluster.requireStandby().catch((cause: unknown) => {
    // Callers take `failed-precondition` for a rejection by the database.
    throw cause instanceof LockstepError ? new LockstepError('unavailable', cause.message, { cause }) : cause;
  });
  await database.changeUser(change, call.signal);
}
