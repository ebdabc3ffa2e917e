import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { failedLoginsPrefix, isLockedOut } from './failures.ts';

/** Maximum locked users that a response lists for one mount, which is a few megabytes. A longer list is refused. */
const listedLockedUsersMax = 100_000;

/**
 * Lists the mount's locked-out users.
 *
 * @throws {LockstepError} `failed-precondition` if there are more than `listedLockedUsersMax`.
 */
export async function listLockedUsers(call: Pick<Call, 'mount' | 'now' | 'state'>): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const key of scanKeys(call.state, failedLoginsPrefix)) {
    const name = key.slice(failedLoginsPrefix.length);
    if (isLockedOut(call, name)) names.push(name);
    if (names.length > listedLockedUsersMax)
      throw new LockstepError(
        'failed-precondition',
        `${call.mount.path} has more than ${listedLockedUsersMax} locked users, too many to list; select another mount with mount_accessor`,
      );
  }
  return names;
}
