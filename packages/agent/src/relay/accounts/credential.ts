import type { AppliedOutcome } from '@lockstep/client/client';
import { Secret } from '@lockstep/contract/secret';
import { refuse } from '../../sources/read-secret.ts';
import { DatabaseServers, parseEndpoint } from '../database-servers.ts';

/** What a login to the database needs. */
export interface Credential {
  readonly username: string;
  readonly password: Secret;
  readonly servers: DatabaseServers;
}

/**
 * Parses the response to a read with `endpoint=true`.
 *
 * @param previous - Its servers are kept if the endpoint is unchanged, because they remember which host works.
 * @throws {RequestError} If the response is not that of a database role.
 */
export function parseCredential({ data }: AppliedOutcome, previous: Credential | undefined): Credential {
  const { username, password } = data;
  const endpoint = parseEndpoint(data['endpoint']);
  if (typeof username !== 'string' || typeof password !== 'string' || endpoint === undefined)
    throw refuse(
      'the response has no endpoint; use a role of a database mount, and upgrade the cluster if it is older',
    );
  const servers = previous?.servers.hasEndpoint(endpoint) === true ? previous.servers : new DatabaseServers(endpoint);
  return { username, password: Secret.fromText(password), servers };
}
