import type { ReadableState } from '@lockstep/contract/state';
import { leasedUserStorageKey } from '../keys.ts';

/** Returns the account's name in the database: the name in the lease, unless the plugin assigned another. */
export function resolveDatabaseUsername(state: Pick<ReadableState, 'get'>, username: string): string {
  const assigned = state.get(leasedUserStorageKey(username));
  return assigned === undefined || assigned.length === 0 ? username : Buffer.from(assigned).toString();
}
