import type { Client } from '@lockstep/client/client';
import { identityGrants } from './identity-grants.ts';
import { leaseGrants } from './lease-grants.ts';
import { loginGrants } from './login-grants.ts';
import { requestOrThrow } from './request-or-throw.ts';
import { probePath, tokenGrants } from './token-grants.ts';
import type { Grant, GrantFactories } from './access-probe.ts';

const grants: GrantFactories = { ...tokenGrants, ...identityGrants, ...loginGrants, ...leaseGrants };

/**
 * Names of the ways to revoke access. Their count is coprime to 60, so that the trials combine each with every node
 * fault.
 */
export const revocationMethods: readonly string[] = Object.keys(grants);

/** Creates a grant that is revoked by the method `change`. `name` must be unique. */
export async function createGrant(client: Client, change: string, name: string): Promise<Grant> {
  const make = grants[change];
  if (make === undefined) throw new Error(`unknown revocation method "${change}"`);
  return await make(client, name);
}

/** Writes the probe secret and enables the auth methods and the SSH engine that grants use. */
export async function prepareGrants(client: Client): Promise<void> {
  await requestOrThrow(client, ['write', probePath, { data: { held: 'back' } }]);
  for (const type of ['approle', 'userpass']) await requestOrThrow(client, ['write', `sys/auth/${type}`, { type }]);
  await requestOrThrow(client, ['write', 'sys/mounts/ssh', { type: 'ssh' }]);
  await requestOrThrow(client, [
    'write',
    'ssh/roles/otp',
    { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' },
  ]);
}
