import type { Call, Decision, Held } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { grantTtl } from '@lockstep/contract/ttl';
import { requireConnection } from '../connections/find-connection.ts';
import { useDatabase } from '../connections/open-databases.ts';
import { type DatabaseFact, leasedUserCodec } from '../facts.generated.ts';
import { expiryLeewayMs, extraSweepEveryMs, settledAfterMs } from '../limits.ts';
import { findRole } from '../roles/find-role.ts';
import { givenName } from './given-name.ts';

/** Renews a lease. Extends the account in the database first, so that it never expires before its lease. */
export async function renewUser(
  call: Call,
  held: Held & { readonly incrementSeconds: number },
): Promise<Decision<DatabaseFact>> {
  const { connection: connectionName, username: leasedBy, role: roleName } = leasedUserCodec.decode(held.payload);
  const role = findRole(call.state, roleName)?.role;
  if (role === undefined)
    throw new LockstepError('failed-precondition', `error during renew: could not find role with name "${roleName}"`);
  const { connection } = requireConnection(call.state, connectionName);
  const { seconds } = grantTtl(call.mount, {
    ttlSeconds: held.incrementSeconds > 0 ? held.incrementSeconds : role.defaultTtlSeconds,
    periodSeconds: 0,
    explicitMaxTtlSeconds: role.maxTtlSeconds,
    ageSeconds: Math.ceil((call.now - held.issuedMs) / 1_000),
  });
  if (seconds === 0) throw new LockstepError('invalid-input', 'past the max TTL, cannot renew');
  const username = givenName(call.state, leasedBy);
  const expiresMs = Math.max(held.expiresMs, call.now + seconds * 1_000) + expiryLeewayMs;
  await useDatabase(call, connection, (database) =>
    database.extendUser({ username, expiresMs, statements: role.renewStatements }, call.signal),
  );
  const { payload } = held;
  return { reply: {}, lease: { ttlSeconds: seconds, maxTtlSeconds: role.maxTtlSeconds, isRenewable: true, payload } };
}

export async function dropUser(call: Call, held: Held): Promise<Decision<DatabaseFact>> {
  const { connection: name, username, revocationStatements: statements } = leasedUserCodec.decode(held.payload);
  const { connection } = requireConnection(call.state, name);
  await useDatabase(call, connection, (database) =>
    database.dropUser({ username: givenName(call.state, username), statements }, call.signal),
  );
  return { facts: [{ type: 'userDropped', username, connection: name, sweepAtMs: sweepAfter(call, held) }], reply: {} };
}

/**
 * Returns when to run an extra orphan sweep, or 0 for none. A create call can outlive its request or node and complete
 * after the revocation.
 */
function sweepAfter({ now }: Call, { issuedMs }: Held): number {
  const settledMs = issuedMs + settledAfterMs;
  return settledMs <= now ? 0 : Math.ceil(settledMs / extraSweepEveryMs) * extraSweepEveryMs;
}
