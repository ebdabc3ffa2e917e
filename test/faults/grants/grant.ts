import type { Client } from '@lockstep/client/client';
import { identityRevocationCases } from './identity-grants.ts';
import { leaseRevocationCases } from './lease-grants.ts';
import { loginRevocationCases } from './login-grants.ts';
import { requestOrThrow } from './request-or-throw.ts';
import { probeSecretPath, tokenRevocationCases } from './token-grants.ts';
import type { RevocableAccess, RevocableAccessFactories } from './access-probe.ts';

const grants: RevocableAccessFactories = {
  ...tokenRevocationCases,
  ...identityRevocationCases,
  ...loginRevocationCases,
  ...leaseRevocationCases,
};

/**
 * Names of the ways to revoke access. The revocation test repeats its fault schedule periodically, so keep the number
 * of names coprime to 60 to pair each with every fault.
 */
export const revocationMethods: readonly string[] = Object.keys(grants);

/**
 * Grants access that can later be revoked in the way named by `change`, one of `revocationMethods`. `name` must be
 * unique.
 */
export async function grantRevocableAccess(client: Client, change: string, name: string): Promise<RevocableAccess> {
  const make = grants[change];
  if (make === undefined) throw new Error(`unknown revocation method "${change}"`);
  return await make(client, name);
}

/** Writes the test secret and enables the auth methods and the SSH engine that the revocation tests use. */
export async function setUpRevocationFixtures(client: Client): Promise<void> {
  await requestOrThrow(client, ['write', probeSecretPath, { data: { held: 'back' } }]);
  for (const type of ['approle', 'userpass']) await requestOrThrow(client, ['write', `sys/auth/${type}`, { type }]);
  await requestOrThrow(client, ['write', 'sys/mounts/ssh', { type: 'ssh' }]);
  await requestOrThrow(client, [
    'write',
    'ssh/roles/otp',
    { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' },
  ]);
}
