import type { ReadableState } from '@lockstep/contract/state';
import { userKey } from '../keys.ts';

/** Returns the account's name in the database: the name in the lease, unless the plugin assigned another. */
export function resolveUsername(state: Pick<ReadableState, 'get'>, username: string): string {
  const assigned = state.get(userKey(username));
  return assigned === undefined || assigned.length === 0 ? username : Buffer.from(assigned).toString();
}
