import { type JwtFact, jwtFacts } from '@lockstep/auth/jwt/facts.generated';
import type { JsonObject } from '@lockstep/contract/json';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

type SendRequest = (request: RecordedRequest) => Promise<{ readonly data?: JsonObject }>;

const publicKey = `-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEYRVADj6wTdHGx3P2yq9YOeoA1Jxg
wwctbKlY3d2zgr6Z9CaDlFGeDP34QaHw2M2tyovEz3Bg9Yll3kJNEqTQsg==
-----END PUBLIC KEY-----
`;

export const testCaCertificatePem = `-----BEGIN CERTIFICATE-----
MIIBtzCCAV2gAwIBAgIUFx2iyBoC46CUksM07mMFh7epUZYwCgYIKoZIzj0EAwIw
GjEYMBYGA1UEAwwPdGVzdCBhcGkgc2VydmVyMCAXDTI2MTIxNzE1NDUzMloYDzIx
MjYxMTIzMTU0NTMyWjAaMRgwFgYDVQQDDA90ZXN0IGFwaSBzZXJ2ZXIwWTATBgcq
hkjOPQIBBggqhkjOPQMBBwNCAARhFUAOPrBN0cbHc/bKr1g56gDUnGDDBy1sqVjd
3bOCvpn0JoOUUZ4M/fhBofDYza3Ki8TPcGD1iWXeQk0SpNCyo38wfTAdBgNVHQ4E
FgQU6mNf7YQdUf4eLv2c9xxxYtS2T0gwHwYDVR0jBBgwFoAU6mNf7YQdUf4eLv2c
9xxxYtS2T0gwDwYDVR0TAQH/BAUwAwEB/zAaBgNVHREEEzARhwR/AAABgglsb2Nh
bGhvc3QwDgYDVR0PAQH/BAQDAgKEMAoGCCqGSM49BAMCA0gAMEUCIDRzlMqum2az
N4Z7s/u7alAqgKlha7HNqT5g+zgSgdPmAiEA5UOuW/KVuzwBLUG1vAecDpjwDzdh
RIirvCCNdgi7Mtk=
-----END CERTIFICATE-----
`;

/**
 * Writes every type of state change (fact) for AppRole, Kubernetes, JWT and OIDC login. Changes that would need an
 * identity provider go directly to the log through `record`.
 */
export async function runLoginScenario(
  send: SendRequest,
  record: (mount: string, facts: readonly Uint8Array[]) => Promise<void>,
): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown }): Promise<JsonObject> =>
    (await send({ operation: 'write', path, data })).data ?? {};
  for (const type of ['approle', 'kubernetes', 'jwt', 'oidc']) await write(`sys/auth/${type}`, { type });

  await write('auth/approle/role/web', { role_id: 'recorded', secret_id_num_uses: 2, token_policies: ['reader'] });
  await write('auth/approle/role/gone', {});
  await write('auth/approle/role/fleet', { alias_from_metadata: 'host' });
  for (const role of ['web', 'gone']) await write(`auth/approle/role/${role}/custom-secret-id`, { secret_id: 'kept' });
  await write('sys/quotas/lease-count/logins', { path: 'auth/approle/', max_leases: 1_000 });
  await write('auth/approle/login', { role_id: 'recorded', secret_id: 'kept' });
  const { secret_id: spare } = await write('auth/approle/role/web/secret-id', {
    ttl: '1h',
    metadata: { of: 'a story' },
  });
  await write('auth/approle/login', { role_id: 'recorded', secret_id: spare });
  await write('auth/approle/role/gone/secret-id/destroy', { secret_id: 'kept' });
  await write('auth/approle/role/gone/secret-id', {});
  await send({ operation: 'delete', path: 'auth/approle/role/gone' });

  const kubernetesConfig = {
    kubernetes_host: 'https://10.96.0.1',
    kubernetes_ca_cert: testCaCertificatePem,
    token_reviewer_jwt: 'shown',
  };
  await write('auth/kubernetes/config', kubernetesConfig);
  const accounts = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop', ttl: '1h' };
  for (const role of ['web', 'gone']) await write(`auth/kubernetes/role/${role}`, accounts);
  await send({ operation: 'delete', path: 'auth/kubernetes/role/gone' });

  for (const mount of ['jwt', 'oidc']) {
    await write(`auth/${mount}/config`, { jwt_validation_pubkeys: [publicKey], bound_issuer: 'recorded' });
    const role = {
      role_type: 'jwt',
      user_claim: 'sub',
      bound_claims: { team: ['web'] },
      claim_mappings: { team: 'team' },
      verbose_oidc_logging: true,
    };
    for (const name of ['web', 'gone']) await write(`auth/${mount}/role/${name}`, role);
    await send({ operation: 'delete', path: `auth/${mount}/role/gone` });
    const approved = { login: Buffer.from('a login'), expiresMs: 2 ** 42 };
    const facts: readonly JwtFact[] = [
      { type: 'loginConfirmed', id: 'waiting', ...approved },
      { type: 'loginConfirmed', id: 'fetched', ...approved },
      { type: 'confirmedLoginDeleted', id: 'fetched' },
    ];
    await record(
      `auth/${mount}/`,
      facts.map((fact) => jwtFacts.encode(fact)),
    );
  }
  await write('auth/oidc/config', {
    jwks_pairs: [{ jwks_url: 'https://127.0.0.1:1/keys', jwks_ca_pem: '' }],
    skip_jwks_validation: true,
    oidc_response_mode: 'form_post',
    oidc_response_types: ['code'],
    provider_config: { provider: 'secureauth' },
  });
}

/**
 * Read requests for the backward compatibility test. After replaying an old Raft log, a node must return the recorded
 * responses.
 */
export const loginScenarioVerificationRequests: readonly RecordedRequest[] = [
  'auth/approle/role/web',
  'auth/approle/role/web/role-id',
  'auth/kubernetes/config',
  'auth/kubernetes/role/web',
  'auth/jwt/config',
  'auth/jwt/role/web',
  'auth/oidc/role/web',
].map((path): RecordedRequest => ({ operation: 'read', path }));
