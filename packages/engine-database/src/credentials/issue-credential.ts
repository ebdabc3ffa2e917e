import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';
import {
  type Call,
  createRouteFactory,
  type Decision,
  type EffectDecision,
  type Route,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { describeEndpoint, endpointField } from '../connections/endpoint.ts';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { requireDatabaseAvailable, withDatabase } from '../connections/open-databases.ts';
import { isUnsent } from '../connections/unsent-error.ts';
import type { Connection, DatabaseFact, Role } from '../facts.generated.ts';
import { accountExpiryGracePeriodMs } from '../limits.ts';
import { nameField } from '../names.ts';
import { findRole, requireRoleForCredentialRequest } from '../roles/find-role.ts';
import { type GeneratedUser, generateUser } from './generate-user.ts';

const route = createRouteFactory<DatabaseFact>();

export const issueRoute: Route<DatabaseFact> = route.harmless({
  operation: 'read',
  path: 'creds/:name',
  uses: { name: { kind: 'engine-role', folder: 'roles/' } },
  summary: 'Generate leased database credentials',
  fields: { name: nameField, endpoint: endpointField },
  handle: issueCredential,
});

/** Issues a leased credential. The account is created only after the lease is recorded, so it can always be revoked. */
async function issueCredential(
  call: Call,
  { name, endpoint }: { readonly name: string; readonly endpoint: boolean },
): Promise<Decision<DatabaseFact>> {
  const role = requireRoleForCredentialRequest(findRole(call.state, name), name);
  const connection = requireConnectionForRole(call, role);
  const relayFields = endpoint
    ? { endpoint: describeEndpoint(call, connection, role.credentialType), max_ttl: getMaxTtlSeconds(call, role) }
    : {};
  await requireDatabaseAvailable(call, connection);
  const user = await generateUser(call, { role, connection });
  const { payload, fact } = user;
  return {
    facts: [fact],
    lease: { ttlSeconds: role.defaultTtlSeconds, maxTtlSeconds: role.maxTtlSeconds, isRenewable: true, payload },
    reply: {},
    effect: (during) => createAccount(during, { role, connection, user, relayFields }),
  };
}

/** Returns how long renewals can keep a new lease valid, unless its token ends earlier. */
function getMaxTtlSeconds(call: Call, role: Role): number {
  return capTtlByAccessGrants(call, Math.min(role.maxTtlSeconds || Infinity, call.mount.maxLeaseTtlSeconds));
}

interface NewAccount {
  readonly role: Role;
  readonly connection: Connection;
  readonly user: GeneratedUser;
  /** What `endpoint=true` adds to the response. */
  readonly relayFields: JsonObject;
}

/** Creates the account. If that fails before any statement is sent, cancels the lease, which has nothing to revoke. */
async function createAccount(
  call: Call,
  { role, connection, user, relayFields }: NewAccount,
): Promise<EffectDecision<DatabaseFact>> {
  const { username, drawn: generated } = user;
  const expiresMs = requireLease(call).expiresMs + accountExpiryGracePeriodMs;
  const { creationStatements: statements, rollbackStatements } = role;
  const params = { username, credential: generated.credential, expiresMs, statements, rollbackStatements };
  // The number of attempts that may have sent a statement. During a root rotation, `withDatabase` can make a second
  // attempt with the pending password, and the error of that attempt says nothing about the first.
  let sentAttempts = 0;
  try {
    const assignedName = await withDatabase(call, connection, async (database) => {
      sentAttempts++;
      return await database.createUser(params, call.signal).catch((error: unknown) => {
        if (isUnsent(error)) sentAttempts--;
        throw error;
      });
    });
    // A plugin may create the account under another name than the requested one.
    const actualUsername = typeof assignedName === 'string' ? assignedName : username;
    return {
      facts: actualUsername === username ? [] : [{ type: 'userRenamed', username, actualUsername }],
      ignoresConflicts: 'the database has already changed',
      reply: { data: { username: actualUsername, ...generated.reply(), ...relayFields } },
    };
  } catch (error) {
    if (sentAttempts > 0 || !(error instanceof LockstepError)) throw error;
    return {
      facts: [{ type: 'userDropped', username, connection: connection.name, sweepAtMs: 0 }],
      ignoresConflicts: 'the account was never created',
      refusal: error,
      cancelsLease: true,
      reply: {},
    };
  }
}

function requireLease({ lease }: Call): NonNullable<Call['lease']> {
  if (lease === undefined) throw new Error('cannot create an account without a lease');
  return lease;
}
