// An object for each path that can be read and written. Most come from the model of cluster files.
import { rootCertificates } from 'node:tls';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestClient } from '../../support/test-client.ts';
import type { ExternalServices } from '../api/cluster-file/external-services.fixture.ts';
import {
  builtInResources,
  type Fields,
  listEngineResources,
  listPrerequisites,
  type Resources,
} from '../api/cluster-file/resource-kinds.fixture.ts';

export interface StoredObject {
  readonly path: string;
  readonly body: Fields;
  /** The path of another object of the same kind, which does not exist yet. */
  readonly sibling: string | undefined;
  /** By default, the test tries the route's fields. */
  readonly change: Fields | undefined;
}

/** Reads that return no state token: they issue something, depend on the time, or a node serves them by itself. */
// biome-ignore format: a row for each subject
export const statelessPaths: readonly string[] = [
  'auth/jwt/oidc/callback', 'auth/oidc/oidc/callback', 'auth/token/lookup', 'auth/token/lookup-self',
  'aws/creds/{name}', 'aws/sts/{name}', 'totp/code/{name}',
  'identity/oidc/provider/{name}/authorize', 'identity/oidc/provider/{name}/userinfo',
  'sys/hosts/self', 'sys/services/{name}/rollout', 'sys/wrapping/lookup',
  'sys/cluster/upgrade', 'sys/rotate/config', 'sys/rotate/keyring/config',
  'sys/internal/specs/openapi',
  'sys/init', 'sys/loggers', 'sys/loggers/{name}', 'sys/storage/raft/snapshot',
  'sys/generate-root/attempt', 'sys/generate-root-token/attempt',
  'sys/rekey/init', 'sys/rekey/verify', 'sys/rekey-recovery-key/init', 'sys/rekey-recovery-key/verify',
  'sys/rotate/root/init', 'sys/rotate/root/verify', 'sys/rotate/recovery/init', 'sys/rotate/recovery/verify',
];

/** Paths without an object here, with the reasons. */
export const untestedPaths: { readonly [template: string]: string } = {
  'ssh/config/ca': 'refuses a second write',
  'transit/cache-config': 'accepts only one value',
  'sys/regions/waiver': 'needs a standby region',
  'sys/forwarding': 'needs a source Vault',
  'sys/forwarding/journal/{path}': 'needs a source Vault',
  'sys/import/mounts/{path}': 'is a step of an import',
  'sys/import/objects/{path}': 'is a step of an import',
  'sys/import/staged/{path}': 'is a step of an import',
};

const policy = (path: string): Fields => ({ policy: `path "${path}" { capabilities = ["read"] }` });

/** A path with a final slash is a collection. */
const otherResources: Resources = {
  'cubbyhole/': { a: 'b' },
  'kv-v1/': { a: 'b' },
  'secret/data/': { data: { a: 'b' } },
  'secret/metadata/folder/': { max_versions: 3 },
  'identity/entity/name/': {},
  'identity/group/name/': {},
  'sys/policies/acl/': policy('a'),
  'sys/policy/legacy-': policy('a'),
  'sys/mounts/mount-': { type: 'kv' },
  'sys/auth/method-': { type: 'userpass' },
  'sys/namespaces/': {},
  'sys/teams/': { join: false },
};

const changes: Resources = {
  'cubbyhole/a': { a: 'changed' },
  'kv-v1/a': { a: 'changed' },
  'secret/data/a': { data: { a: 'changed' } },
  'secret/config': { max_versions: 8 },
  'auth/aws/config/identity': { iam_alias: 'unique_id' },
  'auth/aws/config/sts/111122223333': { sts_role: 'arn:aws:iam::111122223333:role/changed' },
  'auth/github/map/teams/a': { value: 'changed' },
  'auth/github/map/users/a': { value: 'changed' },
  'auth/spiffe/config': { audience: 'changed' },
  'aws/config/lease': { lease: '30m' },
  'aws/roles/a': { user_path: '/changed/' },
  'database/config/a': { allowed_roles: 'changed' },
  'database/static-roles/static': { rotation_period: '48h' },
  'identity/mfa/login-enforcement/a': { auth_method_types: ['ldap'] },
  'identity/oidc/assignment/a': { entity_ids: ['*'] },
  'identity/oidc/config': { issuer: 'https://127.0.0.1:2' },
  'identity/oidc/provider/a': { allowed_client_ids: ['*'] },
  'pki/cel/roles/a': { cel_program: { expression: "'changed'" } },
  'pki/config/expiry-events': { issuer_notice: '48h' },
  'spiffe/federation/other.org': { bundle: rootCertificates[1] },
  'pki/config/cluster': { path: 'https://127.0.0.1:2/v1/pki' },
  'public-ca/certificates/issuing-role/a': { key_type: 'ec-384' },
  'public-ca/zones/example.net': { tsig_name: 'changed' },
  'sys/auth/method-a': { description: 'changed' },
  'sys/external-keys/configs/a': { mount_path: 'transit' },
  'sys/external-keys/configs/a/regions/a': { mount_path: 'transit' },
  'sys/mounts/mount-a': { description: 'changed' },
  'sys/plugins/catalog/secret/a': { args: ['changed'] },
  'sys/policies/password/a': { policy: 'length = 21\nrule "charset" { charset = "abc" }' },
  'sys/quotas/config': { rate_limit_exempt_paths: ['changed'] },
  'sys/teams/a': { environments: { dev: {} } },
  'totp/keys/a': { period: 30 },
  'transit/keys/a': { deletion_allowed: true },
  'sys/policies/acl/a': policy('changed'),
  'sys/policy/legacy-a': policy('changed'),
};

/** A second object with the same fields would be refused. */
const singleCollections = /static-roles|delegations|quotas|^auth\/spiffe\/role/;

/** The objects that are changed at another path than the one at which they are read. */
export const changePaths: { readonly [path: string]: string } = {
  'sys/auth/method-a': 'sys/auth/method-a/tune',
  'sys/mounts/mount-a': 'sys/mounts/mount-a/tune',
  'transit/keys/a': 'transit/keys/a/config',
};

const role = 'auth/approle/role/a';

/** A change for each setting that exists without a creation, or is a part of another object. */
const settings: Resources = {
  [`${role}/bound-cidr-list`]: { bound_cidr_list: ['127.0.0.1/32'] },
  [`${role}/secret-id-bound-cidrs`]: { secret_id_bound_cidrs: ['127.0.0.2/32'] },
  [`${role}/token-bound-cidrs`]: { token_bound_cidrs: ['127.0.0.3/32'] },
  [`${role}/bind-secret-id`]: { bind_secret_id: false },
  [`${role}/period`]: { token_period: 70 },
  [`${role}/policies`]: { token_policies: ['other'] },
  [`${role}/role-id`]: { role_id: 'changed' },
  [`${role}/secret-id-num-uses`]: { secret_id_num_uses: 7 },
  [`${role}/secret-id-ttl`]: { secret_id_ttl: 70 },
  [`${role}/token-max-ttl`]: { token_max_ttl: 70 },
  [`${role}/token-num-uses`]: { token_num_uses: 7 },
  [`${role}/token-ttl`]: { token_ttl: 70 },
  'sys/auth/approle/tune': { description: 'changed' },
  'sys/mounts/auth/ldap/tune': { description: 'changed' },
  'sys/mounts/transit/tune': { description: 'changed' },
  'sys/config/cluster-address': { address: 'https://127.0.0.1:1' },
  'sys/config/namespace-access/a': { allowed_addresses: ['127.0.0.0/8'] },
  'sys/quotas/namespace/a': { max_leases: 7 },
  'ssh/config/zeroaddress': { roles: ['otp'] },
  'sys/plugins/pins/secret/pinned': { version: 'v1.2.3' },
  'sys/storage/raft/autopilot/configuration': { dead_server_last_contact_threshold: '48h' },
  'transit/config/keys': { disable_upsert: true },
};

/** Creates the objects with `create`, in an order in which each finds those that it names. */
export async function createObjects(
  node: TestNode,
  services: ExternalServices,
  create: (path: string, body: Fields) => Promise<void>,
): Promise<readonly StoredObject[]> {
  const root = node.client;
  const objects: StoredObject[] = [];
  const add = async (prefix: string, resources: Resources): Promise<void> => {
    for (const [suffix, body] of Object.entries(resources)) {
      const isCollection = /[/-]$/.test(suffix);
      // A static role cannot have the name of a role.
      const name = suffix === 'static-roles/' ? 'static' : 'a';
      const path = `${prefix}${suffix}${isCollection ? name : ''}`;
      await create(path, body);
      const hasSibling = isCollection && !singleCollections.test(prefix + suffix);
      objects.push({ path, body, sibling: hasSibling ? `${prefix}${suffix}b` : undefined, change: changes[path] });
    }
  };
  await root.write('sys/plugins/catalog/database/ledger', services.databasePlugin);
  const engines = Object.entries(listEngineResources(() => Object('label')));
  for (const [type, resources] of engines.toSorted(([a], [b]) => b.localeCompare(a))) {
    const mount = type === 'kv-v2' ? 'secret' : type;
    for (const [path, body] of Object.entries(listPrerequisites(services)[type] ?? {}))
      await root.write(`${mount}/${path}`, body);
    await add(`${mount}/`, resources);
  }
  await add('', builtInResources);
  await add('', otherResources);
  await root.write('sys/plugins/catalog/secret/pinned', { ...services.plugin, version: 'v1.2.3' });
  await root.write('ssh/roles/otp', { key_type: 'otp', default_user: 'a', cidr_list: '127.0.0.0/8' });
  await root.write('transit/keys/signer', { type: 'ecdsa-p256' });
  await root.write('transit/keys/signer/rotate', {});
  for (const group of ['approvers', 'granted']) await root.write(`identity/group/name/${group}`, {});
  await add('', await listDependentResources(node, services));
  const generated = await createGeneratedObjects(root);
  const list = (await root.call('GET', 'pki/crl/pem')).text;
  await add('', { 'auth/cert/crls/': { crl: list } });
  await root.write('pki/revoke', {
    serial_number: await root.write('pki/issue/any', { common_name: 'a.example.com' }, 'data.serial_number'),
  });
  const parts = {
    ...settings,
    ...generated,
    'auth/cert/crls/a': { crl: (await root.call('GET', 'pki/crl/pem')).text },
  };
  return [
    ...objects.filter(({ path }) => !(path in parts)),
    ...Object.entries(parts).map(([path, change]) => ({ path, body: {}, sibling: undefined, change })),
  ];
}

async function listDependentResources(node: TestNode, { plugin }: ExternalServices): Promise<Resources> {
  const accessor = await node.client.read('sys/auth/github', 'data.accessor');
  const method = await node.client.write('identity/mfa/method/totp', { issuer: 'a' }, 'data.method_id');
  const remote = { address: node.http, token: node.rootToken };
  return {
    'sys/plugins/catalog/secret/': plugin,
    'sys/external-keys/configs/': { ...remote, plugin: 'transit' },
    'sys/external-keys/configs/a/keys/': { name: 'signer', version: 1 },
    'sys/external-keys/configs/a/regions/': remote,
    'sys/access-rules/granted': { requesters: ['a'], approvers: ['approvers'], auth_mount: 'userpass' },
    'sys/enrollment-rules/': { auth_mount: 'jwt', role: 'a' },
    'sys/service-owners/a': { runs_on: [{ hosts: 'web' }] },
    'sys/services/': { owner: 'a', runs_on: { hosts: 'web' } },
    'sys/config/auditing/request-headers/x-': {},
    'identity/mfa/login-enforcement/': { auth_method_accessors: [accessor], mfa_method_ids: [method] },
  };
}

/** Creates the objects whose IDs the server generates, and returns a change for each. */
async function createGeneratedObjects(root: TestClient): Promise<Resources> {
  const create = async (path: string, body: Fields, field = 'id'): Promise<string> =>
    String(await root.write(path, body, `data.${field}`));
  const alias = { mount_accessor: await root.read('sys/auth/userpass', 'data.accessor') };
  const rename = { name: 'changed' };
  const createCa = (name: string): Promise<string> =>
    create('pki/root/generate/internal', { common_name: name, key_name: name, key_type: 'ec' }, 'issuer_id');
  await createCa('first');
  const second = await createCa('second');
  await root.write('pki/roles/any', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await root.write('ssh/config/ca', { key_type: 'ssh-ed25519' });
  const sshIssuer = await create(
    'ssh/issuers/import',
    { generate_signing_key: true, key_type: 'ssh-ed25519' },
    'issuer_id',
  );
  return {
    [`identity/entity/id/${await create('identity/entity', {})}`]: rename,
    [`identity/group/id/${await create('identity/group', {})}`]: rename,
    [`identity/alias/id/${await create('identity/alias', { ...alias, name: 'b' })}`]: { name: 'other' },
    [`identity/entity-alias/id/${await create('identity/entity-alias', { ...alias, name: 'a' })}`]: rename,
    [`identity/group-alias/id/${await create('identity/group-alias', { ...alias, name: 'a' })}`]: rename,
    [`identity/mfa/method/totp/${await create('identity/mfa/method/totp', { issuer: 'a' }, 'method_id')}`]: {
      issuer: 'b',
    },
    [`pki/issuer/${second}`]: { issuer_name: 'changed' },
    'pki/config/issuers': { default: second },
    'pki/config/keys': { default: 'second' },
    'pki/key/first': { key_name: 'changed' },
    [`ssh/issuer/${sshIssuer}`]: { issuer_name: 'changed' },
    'ssh/config/issuers': { default: sshIssuer },
  };
}
