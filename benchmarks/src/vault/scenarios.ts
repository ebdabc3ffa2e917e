import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import type { AdminClient } from '@lockstep/test/support/targets/admin-client';
import type { VaultRequest } from '@lockstep/test/support/targets/target';

export const scenarios = [
  'pki-issue',
  'pki-sign',
  'pki-sign-rsa2048',
  'pki-sign-no-store',
  'spiffe-mint',
  'kv-read',
  'kv-write',
  'kv-read-single',
  'kv-write-single',
  'tls-connect',
  'transit-encrypt',
  'approle-login',
  'database-creds',
] as const;
export type Scenario = (typeof scenarios)[number];

/** Scenarios that the TypeScript clients cannot send: they open a connection for each operation, or mint SVIDs. */
export const httpOnlyScenarios: readonly Scenario[] = ['tls-connect', 'spiffe-mint'];

const svidsPerBatch = 10;
const mintsSvids = (scenario: Scenario): boolean => scenario === 'spiffe-mint';

/** Returns the number of results, such as certificates, in each response of a scenario. */
export const getBatchSize = (scenario: Scenario): number => (mintsSvids(scenario) ? svidsPerBatch : 1);

/**
 * Returns the scenario that OpenBao runs in a comparison. It has no SPIFFE engine, and signs one CSR in each request.
 */
export const getOpenBaoScenario = (scenario: Scenario): Scenario =>
  mintsSvids(scenario) ? 'pki-sign-no-store' : scenario;

/** Returns a scenario's default number of clients. */
export function getDefaultLoad(scenario: Scenario): { readonly connections: number } {
  return { connections: scenario.endsWith('-single') ? 1 : 64 };
}

/** Scenarios in which the cluster calls a server that the benchmark starts on loopback. */
export const localOnlyScenarios: readonly Scenario[] = ['database-creds'];

/** Returns what a scenario's rate counts. */
export const getResultName = (scenario: Scenario): string =>
  scenario.startsWith('pki-') || mintsSvids(scenario) ? 'certificates' : 'requests';

export interface ScenarioSetup {
  readonly admin: AdminClient;
  readonly tokenTtlSeconds: number;
  /** Receives the request that removes each created object. Send the last one first. */
  readonly removals?: Removal[];
  /** The server that the {@link localOnlyScenarios} need. */
  readonly postgresql?: DevPostgresql | undefined;
}

export type Removal = readonly [operation: 'write' | 'delete', path: string, data?: JsonObject];

/** Builds the `n`th request of a load test. */
export type RequestFactory = (n: number) => VaultRequest;

/** Number of distinct KV paths to read, and to write. */
const secretCount = 200;
const secretLength = 256;

/** Name prefix of the benchmark's mounts and policy. */
const namePrefix = 'bench-load';
const mounts = {
  pki: `sys/mounts/${namePrefix}-pki`,
  rsa2048: `sys/mounts/${namePrefix}-rsa2048`,
  spiffe: `sys/mounts/${namePrefix}-spiffe`,
  kv: `sys/mounts/${namePrefix}-kv`,
  transit: `sys/mounts/${namePrefix}-transit`,
  database: `sys/mounts/${namePrefix}-database`,
  approle: `sys/auth/${namePrefix}-approle`,
} as const;

const policy = `path "${namePrefix}-pki/*" { capabilities = ["create", "update"] }
path "${namePrefix}-rsa*" { capabilities = ["create", "update"] }
path "${namePrefix}-spiffe/role/load/*" { capabilities = ["update"] }
path "${namePrefix}-database/creds/load" { capabilities = ["read"] }
path "${namePrefix}-transit/*" { capabilities = ["update"] }
path "${namePrefix}-kv/data/*" { capabilities = ["create", "read", "update"] }`;

/**
 * Creates the mounts, roles and secrets for the `wanted` scenarios. Returns a function that looks up a scenario's
 * request factory.
 */
export async function setUpScenarios(
  setup: ScenarioSetup,
  wanted: readonly Scenario[],
): Promise<(scenario: Scenario) => RequestFactory> {
  await create(setup, `sys/policies/acl/${namePrefix}`, { policy });
  const token = await setup.admin.requestField('client_token', 'POST', 'auth/token/create', {
    policies: [namePrefix],
    ttl: `${setup.tokenTtlSeconds}s`,
  });
  setup.removals?.push(['write', 'auth/token/revoke', { token }]);
  const factories = await setUpMounts(setup, token, (pattern) => wanted.some((one) => pattern.test(one)));
  const getRequests = (scenario: Scenario): RequestFactory => {
    const requests = factories[scenario];
    assert(requests !== undefined && wanted.includes(scenario), `${scenario} is not among the wanted scenarios`);
    return requests;
  };
  return getRequests;
}

/** Creates only what the wanted scenarios need, because the cluster may be a user's. */
async function setUpMounts(
  setup: ScenarioSetup,
  token: string,
  wants: (scenarioPattern: RegExp) => boolean,
): Promise<{ readonly [scenario in Scenario]?: RequestFactory }> {
  const { admin, postgresql } = setup;
  if (wants(/^pki-/)) await setUpCa(setup, 'pki', { key_type: 'ec', key_bits: 256 });
  const csr = wants(/^pki-sign/) ? await generateCsr(admin) : '';
  if (wants(/rsa2048/)) await setUpCa(setup, 'rsa2048', { key_type: 'rsa', key_bits: 2048 });
  if (wants(/^spiffe-/)) await setUpSpiffe(setup);
  if (wants(/^kv-|tls-connect/)) await setUpKv(setup, token);
  if (postgresql !== undefined) await setUpDatabase(setup, postgresql);
  const readSecret: RequestFactory = (n) => ({
    method: 'GET',
    path: `${namePrefix}-kv/data/read-${n % secretCount}`,
    token,
  });
  const writeSecrets: RequestFactory = (n) => writeSecret(`written-${n % secretCount}`, n, token);
  return {
    'pki-issue': requestCertificates('pki/issue', {}, token),
    'pki-sign': requestCertificates('pki/sign', { csr }, token),
    'pki-sign-rsa2048': requestCertificates('rsa2048/sign', { csr }, token),
    'pki-sign-no-store': requestCertificates('pki/sign', { csr }, token, 'unstored'),
    'spiffe-mint': requestSvids(generatePublicKey(), token),
    'kv-read': readSecret,
    'kv-write': writeSecrets,
    'kv-read-single': readSecret,
    'kv-write-single': writeSecrets,
    'tls-connect': (n) => ({ ...readSecret(n), closesConnection: true }),
    'database-creds': () => ({ method: 'GET', path: `${namePrefix}-database/creds/load`, token }),
    ...(wants(/^transit-/) && { 'transit-encrypt': await setUpTransit(setup, token) }),
    ...(wants(/^approle-/) && { 'approle-login': await setUpAppRole(setup) }),
  };
}

/**
 * Creates a mount or a policy. The deletion removes what a killed run has left, and shows that the token can clean up.
 */
async function create({ admin, removals }: ScenarioSetup, path: string, data: JsonObject): Promise<void> {
  await admin.request('DELETE', path);
  removals?.push(['delete', path]);
  await admin.request('POST', path, data);
}

/** Mounts a root CA with the given key, and a role for P-256 leaf certificates. */
async function setUpCa(
  setup: ScenarioSetup,
  name: 'pki' | 'rsa2048',
  key: { readonly key_type: string; readonly key_bits: number },
): Promise<void> {
  const { admin } = setup;
  await create(setup, mounts[name], { type: 'pki', config: { max_lease_ttl: '87600h' } });
  const root = { common_name: 'Load root', ttl: '8760h', ...key };
  await admin.request('POST', `${namePrefix}-${name}/root/generate/internal`, root);
  const role = { allow_any_name: true, key_type: 'ec', key_bits: 256, max_ttl: '72h' };
  await admin.request('POST', `${namePrefix}-${name}/roles/load`, role);
  await admin.request('POST', `${namePrefix}-${name}/roles/unstored`, { ...role, no_store: true });
}

/** Mounts a trust domain with the role of a host that mints for its workloads. */
async function setUpSpiffe(setup: ScenarioSetup): Promise<void> {
  const { admin } = setup;
  await create(setup, mounts.spiffe, { type: 'spiffe' });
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

function requestSvids(publicKey: string, token: string): RequestFactory {
  return (n) => ({
    method: 'POST',
    path: `${namePrefix}-spiffe/role/load/mintx509`,
    data: {
      requests: Array.from({ length: svidsPerBatch }, (_, at) => ({
        public_key: publicKey,
        workload: { name: `n${n}-${at}` },
      })),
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

async function setUpDatabase(setup: ScenarioSetup, { port, login }: DevPostgresql): Promise<void> {
  const { admin } = setup;
  await create(setup, mounts.database, { type: 'database' });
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

async function setUpKv(setup: ScenarioSetup, token: string): Promise<void> {
  const { admin } = setup;
  await create(setup, mounts.kv, { type: 'kv', options: { version: '2' } });
  for (let n = 0; n < secretCount; n++) {
    const { method, path, data } = writeSecret(`read-${n}`, n, token);
    // Retry, because Vault briefly rejects requests while a new KV mount upgrades to version 2.
    await admin.requestWithRetry(method, path, data);
  }
}

function writeSecret(name: string, n: number, token: string): VaultRequest {
  const secret = String(n).padStart(secretLength, 'x');
  return { method: 'POST', path: `${namePrefix}-kv/data/${name}`, data: { data: { secret } }, token };
}

/** Sets up AES-256-GCM encryption, with one input per request. */
async function setUpTransit(setup: ScenarioSetup, token: string): Promise<RequestFactory> {
  await create(setup, mounts.transit, { type: 'transit' });
  await setup.admin.request('POST', `${namePrefix}-transit/keys/encrypt`, { type: 'aes256-gcm96' });
  return (n) => ({
    method: 'POST',
    path: `${namePrefix}-transit/encrypt/encrypt`,
    data: { plaintext: btoa(String(n).padStart(secretLength, 'x')) },
    token,
  });
}

const loginRole = { token_policies: [namePrefix], token_ttl: '10m' };

async function setUpAppRole(setup: ScenarioSetup): Promise<RequestFactory> {
  const { admin } = setup;
  await create(setup, mounts.approle, { type: 'approle' });
  const role = `auth/${namePrefix}-approle/role/load`;
  await admin.request('POST', role, loginRole);
  const role_id = await admin.requestField('role_id', 'GET', `${role}/role-id`);
  const secret_id = await admin.requestField('secret_id', 'POST', `${role}/secret-id`);
  const path = `auth/${namePrefix}-approle/login`;
  const data = { role_id, secret_id };
  // The first login creates an entity, which outlives the mount.
  const entityId = await admin.requestField('entity_id', 'POST', path, data);
  setup.removals?.unshift(['delete', `identity/entity/id/${entityId}`]);
  return () => ({ method: 'POST', path, data, token: '' });
}
