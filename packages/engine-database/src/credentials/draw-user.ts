import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { grantTtl } from '@lockstep/contract/ttl';
import { requireKind } from '../databases.ts';
import { type Connection, leasedUserCodec, type Role } from '../facts.generated.ts';
import { expiryLeewayMs } from '../limits.ts';
import { drawCredential, type DrawnCredential } from './draw-credential.ts';
import { drawUsername } from './username.ts';

export interface DrawnUser {
  readonly username: string;
  readonly drawn: DrawnCredential;
  /** Lease payload with the information needed to drop the account. */
  readonly payload: Uint8Array;
}

/** Generates a username and credential for a role, without contacting the database. */
export async function drawUser(
  call: Call,
  { role, connection }: { readonly role: Role; readonly connection: Connection },
): Promise<DrawnUser> {
  const kind = requireKind(call, connection);
  if (role.creationStatements.length === 0)
    throw new LockstepError('failed-precondition', `the role "${role.name}" has empty creation statements`);
  const { credentialType, credentialConfig: settings, revocationStatements } = role;
  const template = settings.find(({ name }) => name === 'common_name_template')?.value;
  const username = drawUsername(call, { connection, kind, roleName: role.name, template });
  const untilMs = longestLifeMs(call, role);
  const drawn = await drawCredential(call, { connection, kind, credentialType, settings, username, untilMs });
  const payload = leasedUserCodec.encode({
    connection: connection.name,
    username,
    role: role.name,
    revocationStatements,
  });
  return { username, drawn, payload };
}

/**
 * Returns the latest time to which the lease can be renewed. A certificate must last that long, because renewal does
 * not reissue it.
 */
function longestLifeMs({ mount, now }: Call, { maxTtlSeconds }: Role): number {
  const asked = { ttlSeconds: mount.maxLeaseTtlSeconds, periodSeconds: 0, ageSeconds: 0 };
  return now + grantTtl(mount, { ...asked, explicitMaxTtlSeconds: maxTtlSeconds }).seconds * 1_000 + expiryLeewayMs;
}
