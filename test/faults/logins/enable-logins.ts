import type { Client, JsonObject } from '@lockstep/client/client';
import { PodTokens } from '../pod-tokens.ts';

/** How long what a service is given lives that it doesn't renew. */
export const terms = { brief: 6, long: 3_600 } as const;
export type Term = keyof typeof terms;

/** Leases are given out by as many roles, so that those of one can be taken back at once. */
export const leaseRoles = 8;

const policy = `
path "auth/token/create" { capabilities = ["update"] }
path "+/creds/+" { capabilities = ["update"] }
`;

/** Proves who a service is: what a pod finds in its file. */
export type Prove = (service: string) => string;

/** Lets services log in by AppRole and by the signed tokens of pods, make tokens, and get leases of one-time passwords. */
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
