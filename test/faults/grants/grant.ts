import type { Client } from '@lockstep/client/client';
import { identityGrants } from './identity-grants.ts';
import { leaseGrants } from './lease-grants.ts';
import { loginGrants } from './login-grants.ts';
import { must } from './root.ts';
import { probePath, tokenGrants } from './token-grants.ts';
import type { Grant, GrantsByChange } from './use.ts';

const grants: GrantsByChange = { ...tokenGrants, ...identityGrants, ...loginGrants, ...leaseGrants };

/** Ways to take away what somebody may do. Their number has no factor of 60, so that trials hinder each in every way. */
export const changes: readonly string[] = Object.keys(grants);

/** Grants something under a name that nothing else has. */
export async function makeGrant(client: Client, change: string, name: string): Promise<Grant> {
  const make = grants[change];
  if (make === undefined) throw new Error(`nothing is taken away by "${change}"`);
  return await make(client, name);
}

/** Stores what is asked for, and enables what logs in and leases. */
export async function prepareGrants(client: Client): Promise<void> {
  await must(client, ['write', probePath, { data: { held: 'back' } }]);
  for (const type of ['approle', 'userpass']) await must(client, ['write', `sys/auth/${type}`, { type }]);
  await must(client, ['write', 'sys/mounts/ssh', { type: 'ssh' }]);
  await must(client, ['write', 'ssh/roles/otp', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' }]);
}
