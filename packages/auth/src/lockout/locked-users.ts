import type { Call } from '@lockstep/contract/engine';
import { failedLoginsPrefix, isLockedOut } from './failures.ts';
import { scannedLockoutRecordsMax } from './limits.ts';

/** Lists the mount's locked-out users, scanning at most `scannedLockoutRecordsMax` failed-login records. */
export async function listLockedUsers(call: Pick<Call, 'mount' | 'now' | 'state'>): Promise<readonly string[]> {
  const keys = await call.state.keys({ prefix: failedLoginsPrefix, limit: scannedLockoutRecordsMax });
  return keys.map((key) => key.slice(failedLoginsPrefix.length)).filter((name) => isLockedOut(call, name));
}
