import type { ReadableState } from '@lockstep/contract/state';
import { userKey } from '../keys.ts';

/** Returns the account's name in the database: the name in the lease, unless the plugin assigned another. */
export function givenName(state: Pick<ReadableState, 'get'>, username: string): string {
  const given = state.get(userKey(username));
  return given === undefined || given.length === 0 ? username : Buffer.from(given).toString();
}
