import type { Client } from '@lockstep/client/client';
import { identityGrants } from './identity-grants.ts';
import { leaseGrants } from './lease-grants.ts';
import { loginGrants } from './login-grants.ts';
import { requestOrThrow } from './request-or-throw.ts';
import { probePath, tokenGrants } from './token-grants.ts';
import type { Grant, GrantFactories } from './access-probe.ts';

const grants: GrantFactories = { ...tokenGrants, ...identityGrants, ...loginGrants, ...leaseGrants };

/**
 * Names of the ways to revoke access. The revocation test repeats its fault schedule periodically, so keep the number
 * of names coprime to 60 to pair each with every fault.
 */
export const revocationMethods: readonly string[] = Object.keys(grants);

/**
 * Grants access that can later be revoked in the way named by `change`, one of `revocationMethods`. `name` must be
 * unique.
 */
export async function createGrant(client: Client, change: string, name: string): Promise<Grant> {
  const make = grants[change];
  if (make === undefined) throw new Error(`unknown revocation method "${change}"`);
  return await make(client, name);
}

/** Writes the test secret and enables the auth methods and the SSH engine that the revocation tests use. */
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
