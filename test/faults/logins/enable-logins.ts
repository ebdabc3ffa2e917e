import type { Client, JsonObject } from '@lockstep/client/client';
import { PodTokens } from '../pod-tokens.ts';

/** TTLs of short-lived and long-lived tokens and leases, in seconds. */
export const terms = { brief: 6, long: 3_600 } as const;
export type Term = keyof typeof terms;

/** Number of roles that issue leases. A prefix revocation covers one role. */
export const leaseRoles = 8;

const policy = `
path "auth/token/create" { capabilities = ["update"] }
path "+/creds/+" { capabilities = ["update"] }
`;

/** Returns a service account JWT for the named service. */
export type Prove = (service: string) => string;

/** Enables AppRole and JWT logins, and allows services to create tokens and lease SSH one-time passwords. */
export async function enableLogins(client: Client): Promise<Prove> {
  const must = async (path: string, data: JsonObject): Promise<void> => {
    const outcome = await client.request('write', path, data);
    if (outcome.kind !== 'applied') throw new Error(`${path}: ${outcome.kind}: ${outcome.message}`);
  };
  const pods = new PodTokens();
  await must('sys/policies/acl/service', { policy });
  await must('sys/auth/approle', { type: 'approle' });
  await must('sys/auth/jwt', { type: 'jwt' });
  await must('auth/jwt/config', { jwt_validation_pubkeys: pods.publicKey });
  for (const [term, seconds] of Object.entries(terms)) {
    const given = { token_policies: 'service', token_ttl: `${seconds}s` };
    await must(`auth/approle/role/${term}`, { ...given, role_id: term });
    await must(`auth/jwt/role/${term}`, {
      ...given,
      role_type: 'jwt',
      user_claim: 'sub',
      bound_audiences: pods.audience,
      claim_mappings: { '/kubernetes.io/serviceaccount/name': 'service' },
    });
    await must(`sys/mounts/${term}`, { type: 'ssh', config: { default_lease_ttl: `${seconds}s` } });
    for (let role = 0; role < leaseRoles; role++)
      await must(`${term}/roles/${role}`, { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
  }
  return (service) => pods.tokenOf(service);
}
