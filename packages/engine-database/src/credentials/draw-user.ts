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
  /** Of the lease: how to drop it again. */
  readonly payload: Uint8Array;
}

/** An account by a role, of which the database knows nothing yet. */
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

/** A renewal doesn't bring another certificate: the first one is good for as long as its lease may become. */
function longestLifeMs({ mount, now }: Call, { maxTtlSeconds }: Role): number {
  const asked = { ttlSeconds: mount.maxLeaseTtlSeconds, periodSeconds: 0, ageSeconds: 0 };
  return now + grantTtl(mount, { ...asked, explicitMaxTtlSeconds: maxTtlSeconds }).seconds * 1_000 + expiryLeewayMs;
}
