import type { Client } from '@lockstep/client/client';
import { identityRevocationCases } from './identity-grants.ts';
import { leaseRevocationCases } from './lease-grants.ts';
import { loginRevocationCases } from './login-grants.ts';
import { requestOrThrow } from './request-or-throw.ts';
import { probeSecretPath, tokenRevocationCases } from './token-grants.ts';
import type { RevocableAccess, RevocationTestCases } from './access-probe.ts';

const grants: RevocationTestCases = {
  ...tokenRevocationCases,
  ...identityRevocationCases,
  ...loginRevocationCases,
  ...leaseRevocationCases,
};

/**
 * Names of the ways to revoke access. Each trial takes the next name from this list and the next fault from a repeating
 * schedule of 60. Keep the list's length coprime to 60, or some combinations are never tested.
 */
export const revocationMethods: readonly string[] = Object.keys(grants);

/**
 * Grants access for a revocation test.
 *
 * @param change - How the access will be revoked: one of `revocationMethods`.
 * @param name - Unique name for the created objects.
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
