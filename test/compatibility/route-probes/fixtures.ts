import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import type { Fields } from '../differential/scenario.ts';
import { passwordHashes } from '../differential/scenarios/steps.ts';
import type { Route } from './routes.ts';

/** A request by root, as `METHOD path`. `save` maps variable names to fields of the response. */
export type SeedRequest = readonly [request: string, body?: Fields, save?: { readonly [variable: string]: string }];

/**
 * The objects on which a group of routes acts. Existing objects are named `old`, and probes create objects named
 * `new`. Strings may contain `$name` variables, which have separate values for each server.
 */
export interface Fixture {
  readonly paths: RegExp;
  /** Paths to delete before seeding, or other requests as `METHOD path`. They may fail. */
  readonly remove?: readonly string[];
  readonly seed?: readonly SeedRequest[];
  /** Values of path parameters and body fields, by name. They differ from the seed's, so that a write is a change. */
  readonly values?: Fields;
  /** Values that replace `values` on matching routes. */
  readonly overrides?: readonly (readonly [RegExp, Fields])[];
  /** Paths to read back in addition to those derived from the routes. */
  readonly reads?: readonly string[];
  /** True if the state is not replicated, so that a change does not advance the applied index. */
  readonly isNodeLocal?: boolean;
}

const policy = (path: string): string => `path "${path}" { capabilities = ["read"] }`;
const passwordPolicy = (length: number): string => `length = ${length}\nrule "charset" { charset = "abcdefgh" }`;
const both = (...prefixes: readonly string[]): string[] => prefixes.flatMap((path) => [`${path}/old`, `${path}/new`]);
const tokenSettings = { token_policies: 'a', token_ttl: 900, token_max_ttl: 90_000, token_num_uses: 9 };
const changedTokenSettings = { token_policies: 'b', token_ttl: 800, token_max_ttl: 95_000, token_num_uses: 8 };
const jwtRole = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep' };
const podRole = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop', audience: 'lockstep' };
const kubernetesApi = { kubernetes_host: '$issuerUrl', kubernetes_ca_cert: '$issuerCa', disable_local_ca_jwt: true };
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/db',
  username: 'admin',
  password: 'password',
  verify_connection: false,
};
const awsRoot = {
  access_key: 'AKIAMADEUP',
  secret_key: 'made-up',
  iam_endpoint: 'http://127.0.0.1:1',
  sts_endpoint: 'http://127.0.0.1:1',
  sts_region: 'us-east-1',
  max_retries: 0,
};
const remoteTransit = { plugin: 'transit', address: 'http://127.0.0.1:1', token: 'made-up', verify: false };
const otpRole = { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' };
const totpKey = { generate: true, exported: false, issuer: 'a', account_name: 'a' };
const jwtFixture = {
  seed: [
    ['POST config', { jwt_validation_pubkeys: '$keyA' }],
    ['POST role/old', jwtRole],
  ],
  values: { ...jwtRole, token_ttl: 800, jwt_validation_pubkeys: '$keyB', jwt: '$jwtInOps', role: 'old' },
} as const;

/**
 * Fixtures by mount path or engine type, with seed paths relative to the mount.
 * An engine without an entry gets an empty mount.
 */
const engineFixtures: { readonly [type: string]: Omit<Fixture, 'paths'> } = {
  approle: {
    seed: [
      ['POST role/old', { ...tokenSettings, secret_id_ttl: 900, secret_id_num_uses: 9 }],
      ['POST role/old/role-id', { role_id: 'role' }],
      ['POST role/old/custom-secret-id', { secret_id: 'secret' }, { accessor: 'data.secret_id_accessor' }],
    ],
    reads: ['auth/approle/role/old/role-id'],
    values: { ...changedTokenSettings, secret_id: 'secret', secret_id_accessor: '$accessor', secret_id_ttl: 800 },
    overrides: [
      [/login/, { role_id: 'role' }],
      [/role-id|custom/, { role_id: 'other', secret_id: 'other' }],
    ],
  },
  'auth/aws': {},
  aws: {
    // Nothing listens at the endpoints, so no lease is issued.
    seed: [
      ['POST config/root', awsRoot],
      ['POST config/lease', { lease: '1h', lease_max: '2h' }],
      ['POST roles/old', { credential_type: 'iam_user' }],
    ],
    values: {
      ...awsRoot,
      region: 'eu-west-1',
      credential_type: 'iam_user',
      iam_groups: 'b',
      lease: '2h',
      lease_max: '3h',
    },
  },
  cert: {
    seed: [['POST certs/old', { certificate: '$issuerCa' }]],
    values: { certificate: '$issuerCa', token_ttl: 8, disable_binding: true },
  },
  github: {
    seed: [
      ['POST config', { organization: 'old', organization_id: 7, base_url: 'http://127.0.0.1:1/' }],
      ['POST map/teams/old', { value: 'old' }],
      ['POST map/users/old', { value: 'old' }],
    ],
    values: { token_ttl: 800, value: 'new', token: 'made-up' },
  },
  jwt: jwtFixture,
  oidc: jwtFixture,
  kubernetes: {
    seed: [
      ['POST config', kubernetesApi],
      ['POST role/old', podRole],
    ],
    values: { ...podRole, ...kubernetesApi, token_ttl: 800, pem_keys: '$keyA', jwt: '$podJwt', role: 'old' },
  },
  'auth/spiffe': {
    seed: [
      ['POST config', { trust_domain: 'example.org', profile: 'static', bundle: '$issuerCa' }],
      ['POST role/old', { workload_id_patterns: 'a' }],
    ],
    values: { audience: 'b', workload_id_patterns: 'b' },
  },
  userpass: {
    seed: [['POST users/old', { password_hash: passwordHashes.first, ...tokenSettings }]],
    values: { ...changedTokenSettings, password_hash: passwordHashes.second },
    overrides: [[/login/, { password: 'first' }]],
  },
  database: {
    // No role is allowed: without a database, a lease could not be revoked.
    seed: [
      ['POST config/old', { ...connection, allowed_roles: 'none' }],
      ['POST roles/old', { db_name: 'old', creation_statements: 'SELECT 1' }],
    ],
    values: { ...connection, allowed_roles: '*', db_name: 'old', creation_statements: 'SELECT 2' },
  },
  'kv-v1': { seed: [['POST old', { a: '1' }]], values: { secret: { a: '2' } } },
  'kv-v2': {
    seed: [['POST data/old', { data: { a: '1' } }], ['DELETE data/old'], ['POST data/old', { data: { a: '2' } }]],
    values: { data: { a: '3' }, versions: [1, 2], max_versions: 5 },
  },
  pki: {
    seed: [
      [
        'POST root/generate/internal',
        { common_name: 'ca', key_type: 'ec', issuer_name: 'old', key_name: 'old', ttl: '700h' },
      ],
      ['POST roles/old', { allow_any_name: true, key_type: 'ec', ttl: '1h' }],
      ['POST issue/old', { common_name: 'a' }, { serial: 'data.serial_number', key: 'data.private_key' }],
    ],
    values: {
      common_name: 'b',
      key_type: 'ec',
      ttl: '2h',
      exported: 'internal',
      serial: '$serial',
      csr: '$csr',
      default: 'old',
    },
    overrides: [
      [/revoke/, { serial_number: '$serial', private_key: '$key' }],
      [/import|config\/ca/, { pem_bundle: '$issuerCa' }],
      [/_ref\}$/, { issuer_name: 'other', key_name: 'other' }],
      [/config/, { expiry: '50h', ocsp_servers: 'http://127.0.0.1:1', path: 'http://127.0.0.1:1', safety_buffer: 900 }],
    ],
  },
  spiffe: {
    seed: [
      ['POST config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' }],
      ['POST role/old', { template: '/a' }],
      ['POST federation/old', { profile: 'static', bundle: '$issuerCa' }],
    ],
    values: {
      bundle_refresh_hint: 900,
      template: '/b',
      csr: '$csr',
      audience: 'a',
      profile: 'static',
      bundle: '$issuerCa',
    },
  },
  ssh: {
    seed: [
      [
        'POST issuers/import/old',
        { generate_signing_key: true, key_type: 'ssh-ed25519', set_default: true },
        { key: 'data.public_key' },
      ],
      ['POST roles/old', otpRole],
      ['POST roles/ca', { key_type: 'ca', allow_user_certificates: true, allowed_users: '*', default_user: 'ann' }],
    ],
    values: { ...otpRole, default_user: 'bob', ip: '127.0.0.1', roles: 'old', default: 'old' },
    overrides: [
      [/issue\/|sign/, { role: 'ca', key_type: 'ed25519', public_key: '$key' }],
      [/config\/ca|issuers/, { generate_signing_key: true, key_type: 'ssh-ed25519' }],
    ],
  },
  totp: { seed: [['POST keys/old', totpKey]], values: { ...totpKey, issuer: 'b' } },
  transit: {
    seed: [
      ['POST keys/old', { exportable: true, allow_plaintext_backup: true }],
      ['POST keys/old/rotate'],
      ['POST keys/old/config', { deletion_allowed: true }],
      ['GET backup/old', {}, { backup: 'data.backup' }],
    ],
    values: { input: 'YQ==', min_decryption_version: 2, backup: '$backup', force: true, disable_upsert: true },
    overrides: [
      [/encrypt/, { plaintext: 'YQ==' }],
      [/datakey/, { plaintext: 'wrapped' }],
      [/export/, { type: 'encryption-key', version: '1' }],
    ],
  },
};

/** Every registered engine, at a path named after its type. */
export const engineMounts: readonly { readonly type: string; readonly path: string; readonly sysPath: string }[] =
  registeredEngines.map(({ class: engineClass, kind }) => {
    const type = kind === 'kv' ? 'kv-v2' : kind;
    const path = engineClass === 'auth' ? `auth/${type}` : type;
    return { type, path, sysPath: engineClass === 'auth' ? `sys/${path}` : `sys/mounts/${path}` };
  });

const fixtures: readonly Fixture[] = [
  ...engineMounts.map(({ type, path, sysPath }): Fixture => {
    const { seed = [], ...rest } = engineFixtures[path] ?? engineFixtures[type] ?? {};
    const inMount = seed.map(([request, ...more]): SeedRequest => [request.replace(' ', ` ${path}/`), ...more]);
    return {
      ...rest,
      paths: new RegExp(`^${path}/`),
      remove: [sysPath],
      seed: [[`POST ${sysPath}`, { type }], ...inMount],
    };
  }),
  {
    // An engine and an auth method share a name, so that a request for one can reach the other.
    paths: /^sys\/(?:mounts|auth|remount)\b/,
    remove: both('sys/mounts', 'sys/auth'),
    seed: [
      ['POST sys/mounts/old', { type: 'totp' }],
      ['POST sys/auth/old', { type: 'userpass' }],
    ],
    values: { type: 'totp', description: 'changed', from: 'old', to: 'new' },
    overrides: [[/^sys\/auth/, { type: 'userpass' }]],
    reads: ['sys/mounts', 'sys/auth'],
  },
  {
    paths: /^auth\/token\//,
    remove: both('auth/token/roles'),
    seed: [
      ['POST auth/token/roles/old', { orphan: true }],
      [
        'POST auth/token/create',
        { policies: ['default'], ttl: '1h' },
        { token: 'auth.client_token', accessor: 'auth.accessor' },
      ],
    ],
    values: { token: '$token', accessor: '$accessor', renewable: false },
  },
  {
    paths: /^sys\/(?:leases|renew|revoke)/,
    remove: ['sys/mounts/old'],
    seed: [
      ['POST sys/mounts/old', { type: 'ssh' }],
      ['POST old/roles/old', otpRole],
      ['POST old/creds/old', { ip: '127.0.0.1' }, { lease: 'lease_id' }],
    ],
    values: { lease_id: '$lease', url_lease_id: '$lease', prefix: 'old/creds/old' },
  },
  {
    paths: /^sys\/polic/,
    remove: both('sys/policies/acl', 'sys/policies/password'),
    seed: [
      ['POST sys/policies/acl/old', { policy: policy('a') }],
      ['POST sys/policies/password/old', { policy: passwordPolicy(20) }],
    ],
    values: { policy: policy('b') },
    overrides: [[/password/, { policy: passwordPolicy(21) }]],
  },
  {
    paths: /^sys\/namespaces/,
    remove: ['POST sys/namespaces/api-lock/unlock/old', ...both('sys/namespaces')],
    seed: [['POST sys/namespaces/old']],
    values: { custom_metadata: { a: 'b' } },
  },
  {
    paths: /^sys\/quotas/,
    remove: both('sys/quotas/rate-limit', 'sys/mounts'),
    seed: [
      ['POST sys/mounts/old', { type: 'totp' }],
      ['POST sys/mounts/new', { type: 'totp' }],
      ['POST sys/quotas/rate-limit/old', { path: 'old/', rate: 90_000 }],
      ['POST sys/quotas/config', { enable_rate_limit_response_headers: false }],
    ],
    values: { rate: 95_000, enable_rate_limit_response_headers: true },
    overrides: [[/rate-limit/, { path: 'new/' }]],
  },
  {
    paths: /^sys\/external-keys/,
    remove: ['sys/mounts/old', ...both('sys/external-keys/configs')],
    seed: [
      ['POST sys/mounts/old', { type: 'totp' }],
      ['POST sys/external-keys/configs/old', remoteTransit],
      ['POST sys/external-keys/configs/old/keys/old', { name: 'a', version: 1, public_key: '$keyA', verify: false }],
    ],
    values: { ...remoteTransit, mount_path: 'b' },
    overrides: [[/\/keys\//, { name: 'b', version: 1, public_key: '$keyA', verify: false }]],
  },
  {
    paths: /^sys\/config\/auditing/,
    remove: both('sys/config/auditing/request-headers'),
    seed: [['POST sys/config/auditing/request-headers/old']],
    values: { hmac: true },
  },
  { paths: /^sys\/loggers/, remove: ['sys/loggers'], values: { level: 'error' }, isNodeLocal: true },
  {
    paths: /^sys\/wrapping/,
    seed: [['POST sys/wrapping/wrap', { a: 'b' }, { token: 'wrap_info.token' }]],
    values: { token: '$token' },
  },
  {
    paths: /^identity\/oidc\/(?:provider|client|scope|assignment)/,
    remove: both(...['provider', 'client', 'scope', 'assignment'].map((kind) => `identity/oidc/${kind}`)),
    seed: [
      ['POST identity/oidc/assignment/old', { entity_ids: 'a' }],
      ['POST identity/oidc/scope/old', { template: '{"a": 1}' }],
      ['POST identity/oidc/client/old', {}],
      ['POST identity/oidc/provider/old', {}],
    ],
    values: {
      assignments: 'old',
      key: 'default',
      scopes_supported: 'old',
      template: '{"b": 1}',
      issuer: 'https://127.0.0.1:1',
      redirect_uris: 'https://127.0.0.1:1/a',
    },
  },
  {
    paths: /^identity\/oidc/,
    remove: both('identity/oidc/role', 'identity/oidc/key'),
    seed: [
      ['POST identity/oidc/config', { issuer: '' }],
      ['POST identity/oidc/key/old', { algorithm: 'ES256' }],
      ['POST identity/oidc/role/old', { key: 'old' }],
    ],
    values: { algorithm: 'ES384', key: 'old', ttl: 900, issuer: 'https://127.0.0.1:1' },
  },
  {
    paths: /^identity\/mfa/,
    remove: [...both('identity/mfa/login-enforcement', 'identity/entity/name'), 'identity/mfa/method/totp/$method'],
    seed: [
      ['POST identity/entity/name/old', {}, { entity: 'data.id' }],
      ['POST identity/mfa/method/totp', { issuer: 'a' }, { method: 'data.method_id' }],
      ['POST identity/mfa/login-enforcement/old', { mfa_method_ids: ['$method'], identity_entity_ids: ['$entity'] }],
    ],
    values: {
      issuer: 'b',
      method_id: '$method',
      entity_id: '$entity',
      mfa_method_ids: ['$method'],
      identity_entity_ids: ['$entity'],
    },
  },
  {
    paths: /^identity\//,
    remove: [
      'identity/entity/id/$entity',
      'identity/entity/name/other',
      'identity/group/id/$group',
      ...both('identity/entity/name', 'identity/group/name'),
    ],
    seed: [
      ['GET sys/auth/token', {}, { mount: 'data.accessor' }],
      ['POST identity/entity/name/old', {}, { entity: 'data.id' }],
      ['POST identity/entity/name/other', {}, { other: 'data.id' }],
      ['POST identity/group/name/old', { type: 'external' }, { group: 'data.id' }],
      [
        'POST identity/entity-alias',
        { name: 'old', canonical_id: '$entity', mount_accessor: '$mount' },
        { alias: 'data.id' },
      ],
      [
        'POST identity/group-alias',
        { name: 'old', canonical_id: '$group', mount_accessor: '$mount' },
        { groupAlias: 'data.id' },
      ],
    ],
    values: { policies: 'b', entity_ids: ['$entity'], from_entity_ids: ['$other'], to_entity_id: '$entity' },
    overrides: [
      [/(?:entity|group)$/, { name: 'new' }],
      [/entity\/id/, { id: '$entity' }],
      [/group\/id/, { id: '$group' }],
      [/alias/, { name: 'new', canonical_id: '$other', mount_accessor: '$mount' }],
      [/alias\/id/, { id: '$alias' }],
      [/group-alias/, { canonical_id: '$group' }],
      [/group-alias\/id/, { id: '$groupAlias' }],
    ],
  },
];

/** The routes that act on no object. */
const emptyFixture: Fixture = { paths: /^/ };

/** Groups routes by the first fixture that matches their path. */
export function groupByFixture(routes: readonly Route[]): ReadonlyMap<Fixture, readonly Route[]> {
  return Map.groupBy(routes, ({ template }) => fixtures.find(({ paths }) => paths.test(template)) ?? emptyFixture);
}

/** Fills in a route's path. A last parameter for which the fixture has no value becomes `name`, and others `old`. */
export function fillPath(route: Route, fixture: Fixture, name: 'old' | 'new'): string {
  const values = getValues(route, fixture);
  return route.template.replaceAll(/\{(\w+)\}(?=(.*\{)?)/g, (_, parameter: string, later: string | undefined) => {
    const value = values[parameter];
    return typeof value === 'string' ? value : later === undefined ? name : 'old';
  });
}

/** Returns the fixture's values for the fields that the route declares. */
export function buildBody(route: Route, fixture: Fixture): Fields {
  const values = Object.entries(getValues(route, fixture));
  return Object.fromEntries(values.filter(([name]) => route.fields.some((field) => field.name === name)));
}

function getValues({ template }: Route, { values, overrides = [] }: Fixture): Fields {
  const matching = overrides.filter(([paths]) => paths.test(template));
  return { ...values, ...Object.fromEntries(matching.flatMap(([, more]) => Object.entries(more))) };
}
