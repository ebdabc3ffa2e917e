import type { Client, JsonObject } from '@lockstep/client/client';
import { PodTokenSigner } from '../pod-tokens.ts';

/** TTLs of short-lived and long-lived tokens and leases, in seconds. */
export const workloadTtlSeconds = { brief: 6, long: 3_600 } as const;
export type ShortOrLongTtl = keyof typeof workloadTtlSeconds;

/** Number of roles that issue leases. A prefix revocation covers one role. */
export const workloadRoleCount = 8;

const policy = `
path "auth/token/create" { capabilities = ["update"] }
path "+/creds/+" { capabilities = ["update"] }
`;

/** Returns a service account JWT for the named service. */
export type ServiceAccountJwtSigner = (service: string) => string;

/** Enables AppRole and JWT logins, and allows services to create tokens and lease SSH one-time passwords. */
export async function enableAppRoleAndJwtAuth(client: Client): Promise<ServiceAccountJwtSigner> {
  const post = async (path: string, data: JsonObject): Promise<void> => {
    const outcome = await client.request('write', path, data);
    if (outcome.kind !== 'applied') throw new Error(`${path}: ${outcome.kind}: ${outcome.message}`);
  };
  const pods = new PodTokenSigner();
  await post('sys/policies/acl/service', { policy });
  await post('sys/auth/approle', { type: 'approle' });
  await post('sys/auth/jwt', { type: 'jwt' });
  await post('auth/jwt/config', { jwt_validation_pubkeys: pods.publicKey });
  for (const [ttlClass, seconds] of Object.entries(workloadTtlSeconds)) {
    const tokenSettings = { token_policies: 'service', token_ttl: `${seconds}s` };
    await post(`auth/approle/role/${ttlClass}`, { ...tokenSettings, role_id: ttlClass });
    await post(`auth/jwt/role/${ttlClass}`, {
      ...tokenSettings,
      role_type: 'jwt',
      user_claim: 'sub',
      bound_audiences: pods.audience,
      claim_mappings: { '/kubernetes.io/serviceaccount/name': 'service' },
    });
    await post(`sys/mounts/${ttlClass}`, { type: 'ssh', config: { default_lease_ttl: `${seconds}s` } });
    for (let role = 0; role < workloadRoleCount; role++)
      await post(`${ttlClass}/roles/${role}`, { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
  }
  return (service) => pods.signToken(service);
}
