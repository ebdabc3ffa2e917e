import { generateKeyPairSync } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import type { JsonObject } from '@lockstep/client/client';
import { listMountTypes } from '@lockstep/test/support/mount-types.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ApiClient, createApiClient } from '../../../connection/api.ts';
import { resolveClientSettings } from '../../../connection/settings.ts';
import { type ClusterFileHarness, openClusterFileHarness } from '../cluster-file.fixture.ts';
import { applyPlanStep, buildPlan } from '../plan.ts';
import { findUndeclaredResources } from './undeclared.ts';
import { createTerminal } from '../../../program/run-cli.fixture.ts';

let cluster: ClusterFileHarness;
beforeAll(async () => {
  cluster = await openClusterFileHarness();
});
afterAll(() => cluster.close());

/** Writes, by path, that store one kind of data that `export` and `apply` could not restore. */
type Filling = { readonly [path: string]: JsonObject };

const certificate = rootCertificates[0] ?? '';
const publicKey = String(generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }));
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/a',
  username: 'root',
  password: 'rotated',
  allowed_roles: ['*'],
  verify_connection: false,
};
const staticRole = { db_name: 'a', rotation_period: '24h' };
const importedAccount = { ...staticRole, password: 'rotated', last_rotation_ms: Date.now() };
const totpKey = { generate: true, issuer: 'a', account_name: 'a' };
const jwtFillings = [{ config: { jwt_validation_pubkeys: [publicKey], provider_config: { provider: 'azure' } } }];

/** Each engine's kinds of irreplaceable data, by mount table and type. A new engine needs an entry. */
const fillings: { readonly [mount: string]: readonly Filling[] } = {
  // Logins are not kept.
  'auth/approle': [],
  'auth/aws': [{ 'config/client': { access_key: 'a', secret_key: 'a', sts_endpoint: 'http://127.0.0.1:1' } }],
  'auth/cert': [{ 'import/crls/a': { serials: ['1'] } }],
  // The mount holds no secrets.
  'auth/github': [],
  'auth/jwt': jwtFillings,
  'auth/kubernetes': [
    {
      config: { kubernetes_host: 'https://127.0.0.1:1', kubernetes_ca_cert: certificate, token_reviewer_jwt: 'a.b.c' },
    },
  ],
  'auth/ldap': [{ config: { url: 'ldaps://127.0.0.1:1', binddn: 'cn=a', bindpass: 'a', userdn: 'dc=test' } }],
  'auth/oidc': jwtFillings,
  // The mount holds only public keys.
  'auth/spiffe': [],
  'auth/userpass': [],
  'mounts/aws': [{ 'config/root': { access_key: 'a', secret_key: 'a' } }],
  'mounts/public-ca': [
    { 'accounts/a': { directory_url: 'https://127.0.0.1:1/directory', agree_to_terms: true } },
    { 'zones/example.com': { server: '127.0.0.1:1', tsig_name: 'a', tsig_secret: 'c2VjcmV0' } },
  ],
  'mounts/database': [{ 'config/a': connection }],
  'mounts/kv-v1': [{ 'folder/a': { a: 'b' } }],
  'mounts/kv-v2': [
    { 'data/folder/a': { data: { a: 'b' } } },
    { 'data/a': { data: { a: 'b' } }, 'delete/a': { versions: [1] } },
  ],
  'mounts/pki': [
    { 'keys/generate/internal': { key_type: 'ec' } },
    { 'issuers/import/cert': { pem_bundle: certificate } },
  ],
  'mounts/spiffe': [{ config: { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' } }],
  'mounts/ssh': [{ 'config/ca': { key_type: 'ed25519' } }],
  'mounts/totp': [{ 'keys/a': totpKey }],
  'mounts/transit': [{ 'keys/a': {} }],
};
const engines = [
  ...listMountTypes('auth').map((type) => ({ table: 'auth', type })),
  ...listMountTypes('secret').map((type) => ({ table: 'mounts', type })),
];
const exists = async (path: string): Promise<boolean> => (await cluster.node.call('GET', path)).status === 200;

test.each(engines)('--prune keeps a filled mount of $type, and deletes an empty one', async ({ table, type }) => {
  const cases = fillings[`${table}/${type}`] ?? expect.fail('add this engine to the fillings');
  // LDAP returns a configuration even if none was written, so its mounts are always kept.
  const empty = type === 'ldap' ? [] : [`sys/${table}/empty-${type}`];
  for (const path of empty) await cluster.write(path, { type });
  for (const [index, writes] of cases.entries()) {
    await cluster.write(`sys/${table}/${type}-${index}`, { type });
    for (const [path, body] of Object.entries(writes))
      await cluster.write(`${table === 'auth' ? 'auth/' : ''}${type}-${index}/${path}`, body);
  }
  const file = { [table]: { declared: { type: table === 'auth' ? 'userpass' : 'kv' } } };
  const { code, out } = await cluster.lockstep('apply --prune --yes', file);
  // The kept configuration of an auth method decides who may log in.
  expect([code, out.match(/(?<=^- ).*/gm) ?? []]).toEqual([out.includes('can grant policies') ? 2 : 0, empty]);
  if (/^(aws|jwt|kubernetes|ldap|oidc)$/.test(type) && table === 'auth') expect(code).toBe(2);
  for (const index of cases.keys()) {
    expect(out).toContain(`? sys/${table}/${type}-${index}\n`);
    expect(await exists(`sys/${table}/${type}-${index}`)).toBe(true);
  }
});

test('--accept-loss deletes the auth methods that were kept', async () => {
  const file = { auth: { declared: { type: 'userpass' }, 'cert-0': { type: 'cert' } } };
  expect((await cluster.lockstep('apply --prune --yes --accept-loss sys/auth', file)).code).toBe(0);
  expect(await exists('sys/auth/ldap-0')).toBe(false);
});

test.each<readonly [string, JsonObject]>([
  ['database-0/config', connection],
  ['identity/oidc/client', {}],
  ['identity/oidc/key', {}],
  ['sys/events/webhooks', { url: 'https://127.0.0.1:1/', path: 'none', secret: `whsec_${'a'.repeat(32)}` }],
  ['totp-0/keys', totpKey],
])('--prune keeps the undeclared resources in %s, unless their loss is accepted', async (folder, body) => {
  const file = { objects: { [`${folder}/a`]: body } };
  await cluster.write(`${folder}/b`, body);
  const kept = await cluster.lockstep('apply --prune --yes', file);
  expect(kept).toMatchObject({ code: 0, out: expect.stringContaining(`? ${folder}/b\n`) });
  expect(await exists(`${folder}/b`)).toBe(true);
  expect((await cluster.lockstep(`apply --prune --yes --accept-loss ${folder}/b`, file)).code).toBe(0);
  expect([await exists(`${folder}/a`), await exists(`${folder}/b`)]).toEqual([true, false]);
});

test('--prune keeps static roles, deletable transit keys, CRLs and KV secrets', async () => {
  for (const name of ['a', 'b']) {
    await cluster.write(`database-0/import/static-roles/${name}`, { ...importedAccount, username: name });
    await cluster.write(`kv-v1-0/folder/${name}`, { a: 'b' });
  }
  await cluster.write('transit-0/keys/a/config', { deletion_allowed: true });
  const objects = {
    'database-0/static-roles/a': { ...staticRole, username: 'a' },
    'kv-v1-0/folder/a': { a: 'b' },
    'kv-v2-0/metadata/folder/b': {},
    'transit-0/keys/b': {},
    'auth/cert-0/crls/a': {},
  };
  await cluster.write('auth/cert-0/import/crls/b', { serials: ['2'] });
  const { code, out } = await cluster.lockstep('apply --prune --yes', { objects });
  expect([code, out]).toEqual([0, expect.not.stringMatching(/^- /m)]);
  for (const path of ['database-0/static-roles/b', 'transit-0/keys/a', 'auth/cert-0/crls/b'])
    expect(out).toContain(`? ${path}\n`);
});

function connect(): ApiClient {
  const { http: address, rootToken } = cluster.node;
  return createApiClient(resolveClientSettings({ address }, createTerminal('', { VAULT_TOKEN: rootToken })));
}
const common = { data: {}, hidden: new Set<string>(), place: '' };

test('keeps a mount that was filled after the plan, unless its loss is accepted', async () => {
  await cluster.write('sys/mounts/late', { type: 'transit' });
  const declared = [{ ...common, kind: 'mount', path: 'sys/mounts/declared', data: { type: 'kv' } }] as const;
  const prune = async (acceptedLosses: readonly string[], beforeApplying?: () => Promise<unknown>): Promise<void> => {
    const { steps } = await buildPlan(connect(), declared, { acceptedLosses });
    await beforeApplying?.();
    for (const step of steps) await applyPlanStep(connect(), step);
  };
  await expect(prune([], () => cluster.write('late/keys/a'))).rejects.toThrow('sys/mounts/late was kept');
  expect(await exists('late/keys/a')).toBe(true);
  await prune(['sys/mounts/late']);
  expect(await exists('sys/mounts/late')).toBe(false);
});

test('keeps the mounts and resources of an engine that declares nothing', async () => {
  const declared = [
    { ...common, kind: 'mount', path: 'sys/auth/other' },
    { ...common, kind: 'object', path: 'auth/declared/users/other' },
  ] as const;
  await cluster.write('auth/declared/users/a', { password: 'a' });
  const found = await findUndeclaredResources(connect(), declared, { auth: { userpass: {} } });
  expect(found).toContainEqual(expect.objectContaining({ path: 'sys/auth/cert-0' }));
  expect(found.filter(({ path, isIrreplaceable }) => !isIrreplaceable || !path.startsWith('sys/auth/'))).toEqual([]);
});

test('a plan has deletions last with what they lose, and totals', async () => {
  await cluster.write('sys/namespaces/team');
  await cluster.write('team/sys/auth/people', { type: 'userpass' });
  await cluster.write('team/auth/people/users/gone', { password: 'a' });
  await cluster.write('team/auth/token/roles/kept');
  await cluster.write('team/sys/policies/acl/old', { policy: 'path "a" { capabilities = ["read"] }' });
  const file = { policies: { new: 'path "a" { capabilities = ["read"] }' }, objects: { 'auth/people/users/new': {} } };
  const line = '--ns team --prune';
  const { out } = await cluster.lockstep(`plan ${line}`, file);
  expect(out.replaceAll(/[\d-]{10} \d\d:\d\d/g, 'TIME')).toBe(`+ sys/policies/acl/new
    policy: path "a" { capabilities = ["read"] }
+ auth/people/users/new
? auth/token/roles/kept
    undeclared, and can grant policies; kept because the file does not manage auth/token/roles
- auth/people/users/gone
    loses the access that it gives, and any credentials
- sys/policies/acl/old
    loses the access that it gives to existing tokens

Impact: no recorded use would be denied (TIME to TIME UTC, no gaps).

Plan: 2 to create, 0 to change, 2 to delete, 1 undeclared but kept.
`);
  expect(JSON.parse((await cluster.lockstep(`plan --format json ${line}`, file)).out).slice(2, 4)).toMatchObject([
    { path: 'auth/token/roles/kept', change: 'keep', grants_policies: true },
    { path: 'auth/people/users/gone', change: 'delete', loses: expect.stringContaining('credentials') },
  ]);
});
