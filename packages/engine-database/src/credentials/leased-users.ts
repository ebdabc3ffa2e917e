import type { Call, Decision, IssuedLeaseOrToken } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { calculateTtl } from '@lockstep/contract/ttl';
import {
  allowsRole,
  findDeletedConnection,
  requireConnection,
  requireConnectionForRole,
} from '../connections/find-connection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import { type DatabaseFact, leasedUserCodec } from '../facts.generated.ts';
import { accountExpiryGracePeriodMs, accountCreationDurationMsMax } from '../limits.ts';
import { findRole } from '../roles/find-role.ts';
import { resolveDatabaseUsername } from './resolve-username.ts';
import { allowWithdrawnPlugin } from '../databases.ts';

/**
 * Minimum interval between one-time scans for accounts that have no lease. Such a scan is scheduled when a lease is
 * revoked just after it was issued.
 */
const extraOrphanedAccountScanIntervalMsMin = 10_000;

/** Renews a lease. Extends the account in the database first, so that it never expires before its lease. */
export async function renewLeasedUser(
  call: Call,
  lease: IssuedLeaseOrToken & { readonly incrementSeconds: number },
): Promise<Decision<DatabaseFact>> {
  const {
    connection: connectionName,
    username: leasedUsername,
    role: roleName,
  } = leasedUserCodec.decode(lease.payload);
  const role = findRole(call.state, roleName);
  if (role === undefined)
    throw new LockstepError('failed-precondition', `error during renew: could not find role with name "${roleName}"`);
  const connection = requireConnectionForRole(call, { name: roleName, connection: connectionName });
  const { seconds } = calculateTtl(call.mount, {
    ttlSeconds: lease.incrementSeconds > 0 ? lease.incrementSeconds : role.defaultTtlSeconds,
    periodSeconds: 0,
    explicitMaxTtlSeconds: role.maxTtlSeconds,
    ageSeconds: Math.ceil((call.now - lease.issuedMs) / 1_000),
  });
  if (seconds === 0) throw new LockstepError('invalid-input', 'past the max TTL, cannot renew');
  const username = resolveDatabaseUsername(call.state, leasedUsername);
  const expiresMs = Math.max(lease.expiresMs, call.now + seconds * 1_000) + accountExpiryGracePeriodMs;
  await withDatabase(call, connection, (database) =>
    database.extendUser({ username, expiresMs, statements: role.renewStatements }, call.signal),
  );
  const { payload } = lease;
  return { reply: {}, lease: { ttlSeconds: seconds, maxTtlSeconds: role.maxTtlSeconds, isRenewable: true, payload } };
}

/**
 * Drops a lease's database account. Uses the role's current revocation statements, so that an operator can fix a
 * failing revocation by editing the role. Falls back to the statements stored in the lease if the role or connection
 * was deleted, if the role may no longer use the connection, or if the namespace may no longer use the plugin.
 */
export async function dropLeasedUser(call: Call, lease: IssuedLeaseOrToken): Promise<Decision<DatabaseFact>> {
  const leased = leasedUserCodec.decode(lease.payload);
  const { connection: name, username, hosts } = leased;
  const role = findRole(call.state, leased.role);
  const deleted = findDeletedConnection(call.state, name);
  const connection = deleted ?? requireConnection(call.state, name);
  const isCurrent = role?.connection === name && deleted === undefined && allowsRole(connection, role.name);
  const withdrawn = allowWithdrawnPlugin(call, connection);
  const { revocationStatements: statements } = isCurrent && withdrawn === undefined ? role : leased;
  await withDatabase(withdrawn ?? call, connection, (database) =>
    database.dropUser({ username: resolveDatabaseUsername(call.state, username), hosts, statements }, call.signal),
  );
  return {
    facts: [{ type: 'userDropped', username, connection: name, sweepAtMs: getExtraSweepMs(call, lease) }],
    reply: {},
  };
}

/**
 * Returns when to run an additional scan for accounts that have no lease, or 0 if none is needed. If a lease is revoked
 * soon after it is issued, a delayed statement may still create its account afterwards.
 */
function getExtraSweepMs({ now }: Call, { issuedMs }: IssuedLeaseOrToken): number {
  const settledMs = issuedMs + accountCreationDurationMsMax;
  return settledMs <= now
    ? 0
    : Math.ceil(settledMs / extraOrphanedAccountScanIntervalMsMin) * extraOrphanedAccountScanIntervalMsMin;
}
