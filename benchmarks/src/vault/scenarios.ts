import type { Administrator } from '@lockstep/test/support/targets/administrator';
import type { ReviewServer } from './review-server.ts';
import type { VaultRequest } from '@lockstep/test/support/targets/target';

export const scenarios = [
  'pki-issue',
  'pki-sign',
  'kv-read',
  'kv-write',
  'transit-encrypt',
  'transit-sign',
  'approle-login',
  'kubernetes-login',
  'mixed',
] as const;
export type Scenario = (typeof scenarios)[number];

/** Builds the `n`th request of a load. */
export type Requests = (n: number) => VaultRequest;

/** Number of distinct KV paths to read, and to write. */
const secrets = 200;
const secretLength = 256;
const tokenTtl = '24h';

/** Name prefix of the benchmark's mounts and policy. */
const place = 'bench-load';
const mounts = {
  pki: `sys/mounts/${place}-pki`,
  kv: `sys/mounts/${place}-kv`,
  transit: `sys/mounts/${place}-transit`,
  approle: `sys/auth/${place}-approle`,
  kubernetes: `sys/auth/${place}-kubernetes`,
} as const;

const policy = `path "${place}-pki/*" { capabilities = ["create", "update"] }
path "${place}-transit/*" { capabilities = ["update"] }
path "${place}-kv/data/*" { capabilities = ["create", "read", "update"] }`;

/**
 * Creates the resources for all scenarios and returns a lookup of their request factories. `reviews` serves Kubernetes
 * logins.
 */
export async function setUp(admin: Administrator, reviews: ReviewServer): Promise<(scenario: Scenario) => Requests> {
  await admin.ask('POST', `sys/policies/acl/${place}`, { policy });
  const token = await admin.askFor('client_token', 'POST', 'auth/token/create', { policies: [place], ttl: tokenTtl });
  const made = {
    'pki-issue': await setUpPki(admin, token),
    'pki-sign': await setUpSigning(admin, token),
    'kv-read': await setUpKv(admin, token),
    'kv-write': (n: number) => writeSecret(`written-${n % secrets}`, n, token),
    ...(await setUpTransit(admin, token)),
    'approle-login': await setUpAppRole(admin),
    'kubernetes-login': await setUpKubernetes(admin, reviews),
  };
  return (scenario) => (scenario === 'mixed' ? mixed(made) : made[scenario]);
}

/** Removes the benchmark's mounts and policy if they exist. */
export async function takeDown(admin: Administrator): Promise<void> {
  for (const path of [...Object.values(mounts), `sys/policies/acl/${place}`]) await admin.ask('DELETE', path);
}

async function setUpPki(admin: Administrator, token: string): Promise<Requests> {
  await admin.ask('POST', mounts.pki, { type: 'pki', config: { max_lease_ttl: '87600h' } });
  const root = { common_name: 'Load root', ttl: '8760h', key_type: 'ec', key_bits: 256 };
  await admin.ask('POST', `${place}-pki/root/generate/internal`, root);
  const role = { allow_any_name: true, key_type: 'ec', key_bits: 256, max_ttl: '72h' };
  await admin.ask('POST', `${place}-pki/roles/load`, role);
  return (n) => ({
    method: 'POST',
    path: `${place}-pki/issue/load`,
    data: { common_name: `n${n}.load.example.com`, ttl: '1h' },
    token,
  });
}

/** Sets up the signing scenario. The mount generates the CSR, so that no other tool is needed. */
async function setUpSigning(admin: Administrator, token: string): Promise<Requests> {
  const wanted = { common_name: 'signed.load.example.com', key_type: 'ec', key_bits: 256 };
  const csr = await admin.askFor('csr', 'POST', `${place}-pki/intermediate/generate/internal`, wanted);
  return (n) => ({
    method: 'POST',
    path: `${place}-pki/sign/load`,
    data: { csr, common_name: `n${n}.load.example.com`, ttl: '1h' },
    token,
  });
}

async function setUpKv(admin: Administrator, token: string): Promise<Requests> {
  await admin.ask('POST', mounts.kv, { type: 'kv', options: { version: '2' } });
  for (let n = 0; n < secrets; n++) {
    const { method, path, data } = writeSecret(`read-${n}`, n, token);
    // Vault rejects requests briefly while a new KV mount upgrades to version 2.
    await admin.askUntilTaken(method, path, data);
  }
  return (n) => ({ method: 'GET', path: `${place}-kv/data/read-${n % secrets}`, token });
}

function writeSecret(name: string, n: number, token: string): VaultRequest {
  const secret = String(n).padStart(secretLength, 'x');
  return { method: 'POST', path: `${place}-kv/data/${name}`, data: { data: { secret } }, token };
}

/** Sets up AES-256-GCM encryption and ECDSA P-256 signing, with one input per request. */
async function setUpTransit(
  admin: Administrator,
  token: string,
): Promise<Record<'transit-encrypt' | 'transit-sign', Requests>> {
  await admin.ask('POST', mounts.transit, { type: 'transit' });
  await admin.ask('POST', `${place}-transit/keys/encrypt`, { type: 'aes256-gcm96' });
  await admin.ask('POST', `${place}-transit/keys/sign`, { type: 'ecdsa-p256' });
  const requests =
    (operation: string, field: string): Requests =>
    (n) => ({
      method: 'POST',
      path: `${place}-transit/${operation}/${operation}`,
      data: { [field]: btoa(String(n).padStart(secretLength, 'x')) },
      token,
    });
  return { 'transit-encrypt': requests('encrypt', 'plaintext'), 'transit-sign': requests('sign', 'input') };
}

const loginRole = { token_policies: [place], token_ttl: '10m' };

async function setUpAppRole(admin: Administrator): Promise<Requests> {
  await admin.ask('POST', mounts.approle, { type: 'approle' });
  const role = `auth/${place}-approle/role/load`;
  await admin.ask('POST', role, loginRole);
  const role_id = await admin.askFor('role_id', 'GET', `${role}/role-id`);
  const secret_id = await admin.askFor('secret_id', 'POST', `${role}/secret-id`);
  return () => ({
    method: 'POST',
    path: `auth/${place}-approle/login`,
    data: { role_id, secret_id },
    token: '',
  });
}

async function setUpKubernetes(admin: Administrator, reviews: ReviewServer): Promise<Requests> {
  await admin.ask('POST', mounts.kubernetes, { type: 'kubernetes' });
  await admin.ask('POST', `auth/${place}-kubernetes/config`, {
    kubernetes_host: reviews.address,
    kubernetes_ca_cert: reviews.ca,
    token_reviewer_jwt: reviews.jwt,
    disable_local_ca_jwt: true,
  });
  await admin.ask('POST', `auth/${place}-kubernetes/role/load`, {
    ...loginRole,
    bound_service_account_names: [reviews.account.name],
    bound_service_account_namespaces: [reviews.account.namespace],
  });
  return () => ({
    method: 'POST',
    path: `auth/${place}-kubernetes/login`,
    data: { role: 'load', jwt: reviews.jwt },
    token: '',
  });
}

type Single = Exclude<Scenario, 'mixed'>;

/** Composition of the mixed scenario, per 20 requests. Reads dominate, as in typical applications. */
const shares: readonly (readonly [Single, number])[] = [
  ['kv-read', 10],
  ['kv-write', 3],
  ['pki-issue', 3],
  ['pki-sign', 1],
  ['approle-login', 2],
  ['kubernetes-login', 1],
];

function mixed(made: { readonly [scenario in Single]: Requests }): Requests {
  const turns = shares.flatMap(([scenario, share]) => Array.from({ length: share }, () => made[scenario]));
  return (n) => {
    const requests = turns[n % turns.length];
    if (requests === undefined) throw new Error('scenario index out of range');
    return requests(n);
  };
}
