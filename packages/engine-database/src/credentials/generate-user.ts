import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { calculateTtl } from '@lockstep/contract/ttl';
import { requireDatabaseKind } from '../databases.ts';
import { type Connection, type DatabaseFact, leasedUserCodec, type Role } from '../facts.generated.ts';
import { accountExpiryGracePeriodMs } from '../limits.ts';
import { generateCredential, type GeneratedCredential } from './generate-credential.ts';
import { generateUsername } from './username.ts';

export interface GeneratedUser {
  readonly username: string;
  readonly drawn: GeneratedCredential;
  /** Lease payload with the information needed to drop the account. */
  readonly payload: Uint8Array;
  /** The fact to record with the lease. */
  readonly fact: DatabaseFact;
}

/** Generates a username and credential for a role, without contacting the database. */
export async function generateUser(
  call: Call,
  { role, connection }: { readonly role: Role; readonly connection: Connection },
): Promise<GeneratedUser> {
  const kind = requireDatabaseKind(call, connection);
  if (role.creationStatements.length === 0 && kind.acceptsEmptyCreationStatements !== true)
    throw new LockstepError('failed-precondition', `the role "${role.name}" has empty creation statements`);
  const { credentialType, credentialConfig: settings, revocationStatements } = role;
  const template = settings.find(({ name }) => name === 'common_name_template')?.value;
  const username = generateUsername(call, { connection, kind, roleName: role.name, template });
  const untilMs = getLatestExpiryMs(call, role);
  const generated = await generateCredential(call, { connection, kind, credentialType, settings, username, untilMs });
  const payload = leasedUserCodec.encode({
    connection: connection.name,
    username,
    role: role.name,
    revocationStatements,
    hosts: kind.findAccountHosts?.(role.creationStatements) ?? [],
  });
  const fact = { type: 'userLeased', username, connection: connection.name } as const;
  return { username, drawn: generated, payload, fact };
}

/**
 * Returns the latest time to which the lease can be renewed. A certificate must last that long, because renewal does
 * not reissue it.
 */
function getLatestExpiryMs({ mount, now }: Call, { maxTtlSeconds }: Role): number {
  const ttlRequest = { ttlSeconds: mount.maxLeaseTtlSeconds, periodSeconds: 0, ageSeconds: 0 };
  return (
    now +
    calculateTtl(mount, { ...ttlRequest, explicitMaxTtlSeconds: maxTtlSeconds }).seconds * 1_000 +
    accountExpiryGracePeriodMs
  );
}
