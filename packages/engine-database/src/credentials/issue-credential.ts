import type { Call, Decision } from '@lockstep/contract/engine';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import type { DatabaseFact } from '../facts.generated.ts';
import { accountExpiryGracePeriodMs } from '../limits.ts';
import { findRole, requireRoleForCredentialRequest } from '../roles/find-role.ts';
import { generateUser } from './generate-user.ts';

/** Issues a leased credential. The account is created only after the lease is recorded, so it can always be revoked. */
export async function issueCredential(
  call: Call,
  { name }: { readonly name: string },
): Promise<Decision<DatabaseFact>> {
  const role = requireRoleForCredentialRequest(findRole(call.state, name), name);
  const connection = requireConnectionForRole(call, role);
  const { username, drawn: generated, payload, fact } = await generateUser(call, { role, connection });
  return {
    facts: [fact],
    lease: { ttlSeconds: role.defaultTtlSeconds, maxTtlSeconds: role.maxTtlSeconds, isRenewable: true, payload },
    reply: {},
    effect: async (during) => {
      const expiresMs = requireLease(during).expiresMs + accountExpiryGracePeriodMs;
      const { credential } = generated;
      const { creationStatements: statements, rollbackStatements } = role;
      const assignedName = await withDatabase(during, connection, (database) =>
        database.createUser({ username, credential, expiresMs, statements, rollbackStatements }, during.signal),
      );
      const given = typeof assignedName === 'string' ? assignedName : username;
      return {
        facts: given === username ? [] : [{ type: 'userRenamed', username, actualUsername: given }],
        ignoresConflicts: 'the database has already changed',
        reply: { data: { username: given, ...generated.reply() } },
      };
    },
  };
}

function requireLease({ lease }: Call): NonNullable<Call['lease']> {
  if (lease === undefined) throw new Error('cannot create an account without a lease');
  return lease;
}
