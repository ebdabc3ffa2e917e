import { generateKeyPairSync } from 'node:crypto';
import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import type { AdminClient } from '@lockstep/test/support/targets/admin-client';
import type { TokenReviewServer } from './review-server.ts';
import type { VaultRequest } from '@lockstep/test/support/targets/target';

export const scenarios = [
  'pki-issue',
  'pki-sign',
  'pki-sign-rsa2048',
  'pki-sign-rsa4096',
  'pki-sign-no-store',
  'spiffe-mint',
  'spiffe-mint-csr',
  'kv-read',
  'kv-write',
  'kv-read-single',
  'kv-write-single',
  'kv-read-large',
  'kv-list',
  'tls-connect',
  'transit-encrypt',
  'transit-sign',
  'approle-login',
  'kubernetes-login',
  'database-creds',
  'pod-start',
  'mixed',
] as const;
export type Scenario = (typeof scenarios)[number];

/** Scenarios that the TypeScript clients cannot send: they open a connection for each operation, or mint SVIDs. */
export const httpOnlyScenarios: readonly Scenario[] = ['tls-connect', 'pod-start', 'spiffe-mint', 'spiffe-mint-csr'];

const svidsPerBatch = 10;
const mintsSvids = (scenario: Scenario): boolean => scenario.startsWith('spiffe-');

/** Returns the number of results, such as certificates, in each response of a scenario. */
export const getBatchSize = (scenario: Scenario): number => (mintsSvids(scenario) ? svidsPerBatch : 1);

/** Returns the scenario that OpenBao runs in a comparison. It has no SPIFFE engine, and signs one CSR in each request. */
export const getOpenBaoScenario = (scenario: Scenario): Scenario =>
  mintsSvids(scenario) ? 'pki-sign-no-store' : scenario;

/** Returns a scenario's default number of clients, and its default rate if it is an open loop. */
export function getDefaultLoad(scenario: Scenario): { readonly connections: number; readonly perSecond?: number } {
  if (scenario === 'pod-start') return { connections: 1_000, perSecond: 500 };
  return { connections: scenario.endsWith('-single') ? 1 : 64 };
}

/** The servers that the cluster under test calls. */
export interface ScenarioServers {
  readonly reviews: TokenReviewServer;
  /** Set only if `database-creds` is measured. */
  readonly postgresql: DevPostgresql | undefined;
}

/** Builds the `n`th request of a load test. */
export type RequestFactory = (n: number) => VaultRequest;

/** Number of distinct KV paths to read, and to write. */
const secretCount = 200;
/** Number of keys in each response of `kv-list`. */
const listedKeyCount = 1_000;
const secretLength = 256;
/** Number and length of the secrets of `kv-read-large`. */
const largeSecrets = { count: 20, length: 40_000 };
const tokenTtl = '24h';

/** Name prefix of the benchmark's mounts and policy. */
const namePrefix = 'bench-load';
const mounts = {
  pki: `sys/mounts/${namePrefix}-pki`,
  rsa2048: `sys/mounts/${namePrefix}-rsa2048`,
  rsa4096: `sys/mounts/${namePrefix}-rsa4096`,
  spiffe: `sys/mounts/${namePrefix}-spiffe`,
  kv: `sys/mounts/${namePrefix}-kv`,
  transit: `sys/mounts/${namePrefix}-transit`,
  database: `sys/mounts/${namePrefix}-database`,
  approle: `sys/auth/${namePrefix}-approle`,
  kubernetes: `sys/auth/${namePrefix}-kubernetes`,
} as const;

const policy = `path "${namePrefix}-pki/*" { capabilities = ["create", "update"] }
path "${namePrefix}-rsa*" { capabilities = ["create", "update"] }
path "${namePrefix}-spiffe/role/load/*" { capabilities = ["update"] }
path "${namePrefix}-kv/metadata/*" { capabilities = ["list"] }
path "${namePrefix}-database/creds/load" { capabilities = ["read"] }
path "${namePrefix}-transit/*" { capabilities = ["update"] }
path "${namePrefix}-kv/data/*" { capabilities = ["create", "read", "update"] }`;

/**
 * Creates the mounts, roles and secrets for the `wanted` scenarios. Returns a function that looks up a scenario's
 * request factory.
 */
export async function setUpScenarios(
  admin: AdminClient,
  { reviews, postgresql }: ScenarioServers,
  wanted: readonly Scenario[],
): Promise<(scenario: Scenario) => RequestFactory> {
  await admin.request('POST', `sys/policies/acl/${namePrefix}`, { policy });
  const token = await admin.requestField('client_token', 'POST', 'auth/token/create', {
    policies: [namePrefix],
    ttl: tokenTtl,
  });
  await setUpCa(admin, 'pki', { key_type: 'ec', key_bits: 256 });
  const csr = await generateCsr(admin);
  const readSecret = await setUpKv(admin, token);
  // These steps take seconds, so they run only for the scenarios that need them.
  if (wanted.includes('pki-sign-rsa2048')) await setUpCa(admin, 'rsa2048', { key_type: 'rsa', key_bits: 2048 });
  if (wanted.includes('pki-sign-rsa4096')) await setUpCa(admin, 'rsa4096', { key_type: 'rsa', key_bits: 4096 });
  if (wanted.some(mintsSvids)) await setUpSpiffe(admin);
  if (wanted.includes('kv-read-large')) await writeLargeSecrets(admin);
  if (wanted.includes('kv-list')) await writeListedSecrets(admin);
  if (postgresql !== undefined) await setUpDatabase(admin, postgresql);
  const logInByKubernetes = await setUpKubernetes(admin, reviews);
  const writeSecrets: RequestFactory = (n) => writeSecret(`written-${n % secretCount}`, n, token);
  const factories: { readonly [scenario in Single]: RequestFactory } = {
    'pki-issue': requestCertificates('pki/issue', {}, token),
    'pki-sign': requestCertificates('pki/sign', { csr }, token),
    'pki-sign-rsa2048': requestCertificates('rsa2048/sign', { csr }, token),
    'pki-sign-rsa4096': requestCertificates('rsa4096/sign', { csr }, token),
    'pki-sign-no-store': requestCertificates('pki/sign', { csr }, token, 'unstored'),
    'spiffe-mint': requestSvids({ public_key: generatePublicKey() }, token),
    'spiffe-mint-csr': requestSvids({ csr }, token),
    'kv-read': readSecret,
    'kv-write': writeSecrets,
    'kv-read-single': readSecret,
    'kv-write-single': writeSecrets,
    'kv-read-large': (n) => ({ method: 'GET', path: getLargeSecretPath(n), token }),
    'kv-list': () => ({ method: 'LIST', path: `${namePrefix}-kv/metadata/listed`, token }),
    'tls-connect': (n) => ({ ...readSecret(n), closesConnection: true }),
    ...(await setUpTransit(admin, token)),
    'approle-login': await setUpAppRole(admin),
    'kubernetes-login': logInByKubernetes,
    'database-creds': () => ({ method: 'GET', path: `${namePrefix}-database/creds/load`, token }),
    'pod-start': (n) => ({ ...logInByKubernetes(n), next: (body) => buildSignRequestAfterLogin(body, csr, n) }),
  };
  return (scenario) => (scenario === 'mixed' ? mixRequests(factories) : factories[scenario]);
}

/** Removes the benchmark's mounts and policy if they exist. */
export async function tearDownScenarios(admin: AdminClient): Promise<void> {
  for (const path of [...Object.values(mounts), `sys/policies/acl/${namePrefix}`]) await admin.request('DELETE', path);
}

/** Mounts a root CA with the given key, and a role for P-256 leaf certificates. */
async function setUpCa(
  admin: AdminClient,
  name: 'pki' | 'rsa2048' | 'rsa4096',
  key: { readonly key_type: string; readonly key_bits: number },
): Promise<void> {
  await admin.request('POST', mounts[name], { type: 'pki', config: { max_lease_ttl: '87600h' } });
  const root = { common_name: 'Load root', ttl: '8760h', ...key };
  await admin.request('POST', `${namePrefix}-${name}/root/generate/internal`, root);
  const role = { allow_any_name: true, key_type: 'ec', key_bits: 256, max_ttl: '72h' };
  await admin.request('POST', `${namePrefix}-${name}/roles/load`, role);
  await admin.request('POST', `${namePrefix}-${name}/roles/unstored`, { ...role, no_store: true });
}

/** Mounts a trust domain with the role of a host that mints for its workloads. */
async function setUpSpiffe(admin: AdminClient): Promise<void> {
  await admin.request('POST', mounts.spiffe, { type: 'spiffe' });
  await admin.request('POST', `${namePrefix}-spiffe/config`, { trust_domain: 'load.example.com' });
  await admin.request('POST', `${namePrefix}-spiffe/role/load`, {
    template: '/host/load/{{workload.name}}',
    dns_names: '{{workload.name}}.load.example.com',
    allowed_workloads: '*',
    ttl: '1h',
  });
}

function generatePublicKey(): string {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' })
    .publicKey.export({ type: 'spki', format: 'pem' })
    .toString();
}

function requestSvids(key: { readonly csr: string } | { readonly public_key: string }, token: string): RequestFactory {
  return (n) => ({
    method: 'POST',
    path: `${namePrefix}-spiffe/role/load/mintx509`,
    data: {
      requests: Array.from({ length: svidsPerBatch }, (_, at) => ({ ...key, workload: { name: `n${n}-${at}` } })),
    },
    token,
  });
}

/** Returns a PEM CSR for a P-256 key. The server's PKI engine generates the CSR, so that no other tool is needed. */
async function generateCsr(admin: AdminClient): Promise<string> {
  const wanted = { common_name: 'signed.load.example.com', key_type: 'ec', key_bits: 256 };
  return await admin.requestField('csr', 'POST', `${namePrefix}-pki/intermediate/generate/internal`, wanted);
}

function requestCertificates(
  endpoint: string,
  fields: { readonly csr?: string },
  token: string,
  role = 'load',
): RequestFactory {
  return (n) => ({
    method: 'POST',
    path: `${namePrefix}-${endpoint}/${role}`,
    data: { ...fields, common_name: `n${n}.load.example.com`, ttl: '1h' },
    token,
  });
}

/** Builds the second request of a `pod-start` client: it has a CSR signed with its new token, and disconnects. */
function buildSignRequestAfterLogin(loginResponse: string, csr: string, n: number): VaultRequest {
  const [, token = ''] = /"client_token": ?"([^"]+)"/.exec(loginResponse) ?? [];
  return { ...requestCertificates('pki/sign', { csr }, token)(n), closesConnection: true };
}

async function setUpDatabase(admin: AdminClient, { port, login }: DevPostgresql): Promise<void> {
  await admin.request('POST', mounts.database, { type: 'database' });
  await admin.request('POST', `${namePrefix}-database/config/load`, {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres?sslmode=disable`,
    ...login,
    allowed_roles: 'load',
  });
  await admin.request('POST', `${namePrefix}-database/roles/load`, {
    db_name: 'load',
    creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`],
    default_ttl: '24h',
  });
}

async function setUpKv(admin: AdminClient, token: string): Promise<RequestFactory> {
  await admin.request('POST', mounts.kv, { type: 'kv', options: { version: '2' } });
  for (let n = 0; n < secretCount; n++) {
    const { method, path, data } = writeSecret(`read-${n}`, n, token);
    // Retry, because Vault briefly rejects requests while a new KV mount upgrades to version 2.
    await admin.requestWithRetry(method, path, data);
  }
  return (n) => ({ method: 'GET', path: `${namePrefix}-kv/data/read-${n % secretCount}`, token });
}

const getLargeSecretPath = (n: number): string => `${namePrefix}-kv/data/large-${n % largeSecrets.count}`;

async function writeLargeSecrets(admin: AdminClient): Promise<void> {
  for (let n = 0; n < largeSecrets.count; n++)
    await admin.request('POST', getLargeSecretPath(n), {
      data: { secret: String(n).padStart(largeSecrets.length, 'x') },
    });
}

async function writeListedSecrets(admin: AdminClient): Promise<void> {
  for (let n = 0; n < listedKeyCount; n++)
    await admin.request('POST', `${namePrefix}-kv/data/listed/secret-${n}`, { data: { n } });
}

function writeSecret(name: string, n: number, token: string): VaultRequest {
  const secret = String(n).padStart(secretLength, 'x');
  return { method: 'POST', path: `${namePrefix}-kv/data/${name}`, data: { data: { secret } }, token };
}

/** Sets up AES-256-GCM encryption and ECDSA P-256 signing, with one input per request. */
async function setUpTransit(
  admin: AdminClient,
  token: string,
): Promise<Record<'transit-encrypt' | 'transit-sign', RequestFactory>> {
  await admin.request('POST', mounts.transit, { type: 'transit' });
  await admin.request('POST', `${namePrefix}-transit/keys/encrypt`, { type: 'aes256-gcm96' });
  await admin.request('POST', `${namePrefix}-transit/keys/sign`, { type: 'ecdsa-p256' });
  const requests =
    (operation: string, field: string): RequestFactory =>
    (n) => ({
      method: 'POST',
      path: `${namePrefix}-transit/${operation}/${operation}`,
      data: { [field]: btoa(String(n).padStart(secretLength, 'x')) },
      token,
    });
  return { 'transit-encrypt': requests('encrypt', 'plaintext'), 'transit-sign': requests('sign', 'input') };
}

const loginRole = { token_policies: [namePrefix], token_ttl: '10m' };

async function setUpAppRole(admin: AdminClient): Promise<RequestFactory> {
  await admin.request('POST', mounts.approle, { type: 'approle' });
  const role = `auth/${namePrefix}-approle/role/load`;
  await admin.request('POST', role, loginRole);
  const role_id = await admin.requestField('role_id', 'GET', `${role}/role-id`);
  const secret_id = await admin.requestField('secret_id', 'POST', `${role}/secret-id`);
  return () => ({
    method: 'POST',
    path: `auth/${namePrefix}-approle/login`,
    data: { role_id, secret_id },
    token: '',
  });
}

async function setUpKubernetes(admin: AdminClient, reviews: TokenReviewServer): Promise<RequestFactory> {
  await admin.request('POST', mounts.kubernetes, { type: 'kubernetes' });
  await admin.request('POST', `auth/${namePrefix}-kubernetes/config`, {
    kubernetes_host: reviews.address,
    kubernetes_ca_cert: reviews.ca,
    token_reviewer_jwt: reviews.jwt,
    disable_local_ca_jwt: true,
  });
  await admin.request('POST', `auth/${namePrefix}-kubernetes/role/load`, {
    ...loginRole,
    bound_service_account_names: [reviews.account.name],
    bound_service_account_namespaces: [reviews.account.namespace],
  });
  return () => ({
    method: 'POST',
    path: `auth/${namePrefix}-kubernetes/login`,
    data: { role: 'load', jwt: reviews.jwt },
    token: '',
  });
}

type Single = Exclude<Scenario, 'mixed'>;

/** Request mix of the `mixed` scenario, as counts per 20 requests. Most are reads, as in typical applications. */
const mixedWeights: readonly (readonly [Single, number])[] = [
  ['kv-read', 10],
  ['kv-write', 3],
  ['pki-issue', 3],
  ['pki-sign', 1],
  ['approle-login', 2],
  ['kubernetes-login', 1],
];

function mixRequests(factories: { readonly [scenario in Single]: RequestFactory }): RequestFactory {
  const turns = mixedWeights.flatMap(([scenario, share]) => Array.from({ length: share }, () => factories[scenario]));
  return (n) => {
    const requests = turns[n % turns.length];
    if (requests === undefined) throw new Error('scenario index out of range');
    return requests(n);
  };
}
