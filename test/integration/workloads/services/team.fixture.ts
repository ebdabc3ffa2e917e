import { generateKeyPairSync, sign } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { getAt } from '../../../support/get-at.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';

const issuer = generateKeyPairSync('ec', { namedCurve: 'P-256' });

export const job = { github: { repository: 'acme/shop', branch: 'main' } } as const;
export const jobClaims = { repository: 'acme/shop', ref: 'refs/heads/main' } as const;
export const jobIssuerConfig: { readonly [name: string]: unknown } = {
  jwt_validation_pubkeys: [issuer.publicKey.export({ type: 'spki', format: 'pem' })],
  jwt_supported_algs: ['ES256'],
};

export const rule = (path: string, capabilities: string, more = ''): string =>
  `path "${path}" {\n capabilities = ${JSON.stringify(capabilities.split(' '))}\n ${more}\n}\n`;
export const manageServices: string = rule('sys/services/shop-*', 'create read update delete');
export const reportBundles: string =
  rule('pki/trust-bundle/report', 'update delete') + rule('spiffe/trust_bundle/report', 'update delete');

/**
 * Enables the mounts that services use in the administrator's namespace. `pki/roles/web` allows subdomains of
 * example.com.
 */
export async function prepareNamespace(admin: TestClient): Promise<void> {
  for (const [path, type] of Object.entries({ secret: 'kv-v2', flat: 'kv', spiffe: 'spiffe', pki: 'pki' }))
    await admin.write(`sys/mounts/${path}`, { type });
  for (const type of ['approle', 'spiffe', 'jwt', 'kubernetes', 'userpass'])
    await admin.write(`sys/auth/${type}`, { type });
  const domain = { trust_domain: 'example.org' };
  await admin.write('spiffe/config', { ...domain, jwt_signing_algorithm: 'ES256' });
  await admin.write('auth/spiffe/config', { ...domain, profile: 'local', mount: 'spiffe', audience: 'lockstep' });
  await admin.write('auth/jwt/config', jobIssuerConfig);
  await admin.write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '720h' });
  await admin.write('pki/roles/web', {
    allowed_domains: ['example.com'],
    allow_subdomains: true,
    key_type: 'ec',
    ttl: '1h',
  });
}

/** The body of an owner record that allows every place of the default auth mounts. */
export const anyPlace: { readonly runs_on: readonly JsonObject[] } = {
  runs_on: [
    { hosts: '*' },
    { kubernetes: '*' },
    ...['github', 'gitlab'].flatMap((system) =>
      ['branch', 'tag', 'environment'].map((condition) => ({ [system]: { repository: '*', [condition]: '*' } })),
    ),
  ],
};

/**
 * Creates a group with a policy of the same name and an owner record for any place, and returns the session of its only
 * member.
 */
export async function createTeam(admin: TestClient, name: string, policy: string): Promise<TestClient> {
  const { session, entityId } = await logInNewUser(admin, `member-of-${name}`);
  await admin.write(`sys/policies/acl/${name}`, { policy });
  await admin.write(`identity/group/name/${name}`, { policies: [name], member_entity_ids: [entityId] });
  await admin.write(`sys/service-owners/${name}`, anyPlace);
  return session;
}

/** Creates a prepared namespace whose team `shop` may use `flat/shop/*` and `pki/issue/web`. */
export async function createShopTenant(
  root: TestClient,
  name: string,
): Promise<{ readonly admin: TestClient; readonly team: TestClient }> {
  const admin = await createKvTenant(root, name);
  await prepareNamespace(admin);
  const policy = manageServices + reportBundles + rule('flat/shop/*', 'read') + rule('pki/issue/web', 'update');
  return { admin, team: await createTeam(admin, 'shop', policy) };
}

/** Logs in as a CI job in the namespace of `session`. */
export function logInAsJob(session: TestClient, service: string, claims: object = jobClaims): Promise<TestClient> {
  return logInWithJwt(session, `service-${service}`, claims);
}

/** Returns a token of the jobs' issuer. */
export function signJobToken(claims: object): string {
  const now = Math.floor(Date.now() / 1000);
  const payload = { sub: 'job', aud: 'lockstep', iat: now, exp: now + 400_000, ...claims };
  const signed = [{ alg: 'ES256' }, payload]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const signature = sign('sha256', Buffer.from(signed), { key: issuer.privateKey, dsaEncoding: 'ieee-p1363' });
  return `${signed}.${signature.toString('base64url')}`;
}

/** Logs in to any role of `auth/jwt`, with a token of the jobs' issuer. */
export async function logInWithJwt(session: TestClient, role: string, claims: object): Promise<TestClient> {
  const login = { role, jwt: signJobToken(claims) };
  return session.with({ token: await session.with({ token: '' }).write('auth/jwt/login', login, 'auth.client_token') });
}

/** Logs in with a new secret ID of a group's AppRole. */
export async function logInAsHost(admin: TestClient, group: string): Promise<TestClient> {
  const role = `auth/approle/role/hosts-${group}`;
  const login = {
    role_id: await admin.read(`${role}/role-id`, 'data.role_id'),
    secret_id: await admin.write(`${role}/secret-id`, { metadata: '{"host":"one"}' }, 'data.secret_id'),
  };
  return admin.with({ token: await admin.with({ token: '' }).write('auth/approle/login', login, 'auth.client_token') });
}

/** Obtains a service's token as an agent does. */
export async function logInOnHost(host: TestClient, group: string, name: string): Promise<TestClient> {
  const jwt = await host.write(
    `spiffe/role/hosts-${group}/mintjwt`,
    {
      audience: 'lockstep',
      workload: { name },
    },
    'data.token',
  );
  return host.with({
    token: await host
      .with({ token: '' })
      .write('auth/spiffe/login', { role: `service-${name}`, jwt }, 'auth.client_token'),
  });
}

/** Returns the paths of all policies and roles that look derived, and of all services and host groups. */
export async function listServiceObjects(admin: TestClient): Promise<readonly string[]> {
  const roles = ['spiffe', 'auth/spiffe', 'auth/jwt', 'auth/kubernetes', 'auth/approle'].map(
    (mount) => `${mount}/role`,
  );
  const lists = ['sys/services', 'sys/host-groups', 'sys/policies/acl', 'pki/roles', ...roles].map(async (folder) => {
    const keys = getAt((await admin.call('LIST', folder)).body, 'data.keys');
    return (Array.isArray(keys) ? keys : []).map((key) => `${folder}/${key}`);
  });
  return (await Promise.all(lists))
    .flat()
    .filter((path) => /\/(services?|hosts?)[-/]/.test(path))
    .sort();
}
