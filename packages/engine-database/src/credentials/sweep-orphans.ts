import { setImmediate } from 'node:timers/promises';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { ReadableState } from '@lockstep/contract/state';
import { findConnection } from '../connections/find-connection.ts';
import { isRejectedByDatabase } from '../connections/is-rejection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import type { Connection, DatabaseFact } from '../facts.generated.ts';
import { leasedUserStorageKey } from '../keys.ts';
import { listUsernameKeys, usernameHasValidHmacTag } from '@lockstep/username-template/tagged-usernames';

/** Maximum number of accounts without a lease that one scan drops. The rest are left for the next scan. */
const orphanedAccountsPerScanMax = 1_000;
/** Number of usernames to check before the scan for orphaned accounts yields to the event loop. */
const orphanedAccountScanBatchSize = 50;

/**
 * Drops accounts that Lockstep created but that have no lease. A delayed create call or a snapshot restore can leave
 * such accounts behind.
 *
 * Accounts are listed before leases are read. A lease is always recorded before its account is created, so a new
 * account is never mistaken for an orphan.
 */
export function sweepOrphanedAccounts(call: Call, name: string): Decision<DatabaseFact> {
  if (findConnection(call.state, name) === undefined) return { reply: {} };
  return {
    facts: [{ type: 'sweepStarted', connection: name }],
    reply: {},
    effect: (during) => findOrphans(during, name),
  };
}

async function findOrphans(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const connection = findConnection(call.state, name);
  const keys = listUsernameKeys(call);
  if (connection === undefined || keys.length === 0) return { reply: {} };
  const usernames = await withDatabase(call, connection, async (database) => await database.listUsers?.(call.signal));
  const owned = await filterMarked(usernames ?? [], keys);
  const orphans = owned.filter((username) => !isLeased(call.state, username)).slice(0, orphanedAccountsPerScanMax);
  if (orphans.length === 0) return { reply: {} };
  return {
    // Commit a fact before dropping any account, so that this node has applied all earlier leases. `dropOrphans` then
    // checks again that each account has no lease.
    facts: [{ type: 'orphansFound', connection: name, usernames: orphans }],
    ignoresConflicts: '`dropOrphans` reads the leases again',
    reply: {},
    effect: (during) => dropOrphans(during, connection, orphans),
  };
}

/**
 * Returns the usernames that this mount generated, recognized by their HMAC tag. Yields to the event loop, because the
 * list can be long.
 */
async function filterMarked(usernames: readonly string[], keys: readonly Uint8Array[]): Promise<readonly string[]> {
  const owned: string[] = [];
  for (const [index, username] of usernames.entries()) {
    if (index % orphanedAccountScanBatchSize === 0) await setImmediate();
    if (keys.some((key) => usernameHasValidHmacTag(key, username))) owned.push(username);
  }
  return owned;
}

async function dropOrphans(
  call: Call,
  connection: Connection,
  orphans: readonly string[],
): Promise<Decision<DatabaseFact>> {
  let rejection: Error | undefined;
  for (const username of orphans) {
    if (isLeased(call.state, username)) continue;
    try {
      await withDatabase(call, connection, (database) => database.dropUser({ username, statements: [] }, call.signal));
    } catch (error) {
      // If the database refuses to drop one account, continue with the others.
      if (!isRejectedByDatabase(error)) throw error;
      rejection ??= error;
    }
  }
  if (rejection !== undefined) throw rejection;
  return { reply: {} };
}

function isLeased(state: Pick<ReadableState, 'get'>, username: string): boolean {
  return state.get(leasedUserStorageKey(username)) !== undefined;
}
