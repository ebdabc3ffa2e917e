// Extensions of the OpenAPI document from which the console generates its forms. A route without hints still gets a
// form. test/console/forms.test.ts checks these hints against the handlers.
import type { FieldSpec } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { isSecretField } from '@lockstep/contract/secret-fields';
import * as engines from '../../engines.ts';

/** The `x-lockstep-form` extension of a write operation. */
type FormHints = {
  /** Singular noun for the resource, in lower case. */
  readonly noun?: string;
  /** Fields to show first, in this order. */
  readonly common?: readonly string[];
  /**
   * The effect of a write on an existing resource. `merge` keeps omitted fields. `replace`, the default, may reset them.
   * `none` means that the resource cannot be edited.
   */
  readonly update?: 'merge' | 'replace' | 'none';
  /** True if another route manages the same resources. */
  readonly hidden?: boolean;
  /** Schemas that extend those of the request body. */
  readonly properties?: { readonly [field: string]: JsonObject };
  /** For each write-only field, a readable field that is empty unless it is set. The default is `<field>_set`. */
  readonly indicators?: { readonly [field: string]: string };
  /** Related requests. Paths are relative to the mount, and `{name}` stands for the name of the resource. */
  readonly actions?: readonly { readonly title: string; readonly method: 'GET' | 'POST'; readonly path: string }[];
};

const text = (description: string, display: JsonObject = {}): JsonObject => ({
  type: 'string',
  description,
  'x-vault-displayAttrs': display,
});
/** Offers the keys of a list request as values. A path without a leading slash is relative to the mount. */
const listedAt = (path: string): JsonObject => ({ 'x-lockstep-choices': path });
/** Names the response field that holds the value of a request field. */
const returnedAs = (name: string): JsonObject => ({ 'x-lockstep-response-name': name });
const listEngineKinds = (engineClass: string): readonly string[] =>
  Object.values(engines)
    .filter((engine) => engine.class === engineClass && !engine.kind.startsWith('kv'))
    .map(({ kind }) => kind);

const token = ['token_policies', 'token_ttl'];
const tune: FormHints = {
  update: 'merge',
  common: ['description', 'default_lease_ttl', 'max_lease_ttl'],
  properties: { default_lease_ttl: { format: 'duration' }, max_lease_ttl: { format: 'duration' } },
};
const ca = ['common_name', 'ttl', 'key_type'];
const alias = ['name', 'mount_accessor', 'canonical_id'];
const authMounts = listedAt('/sys/auth');
const entities = listedAt('/identity/entity/id');
const groups = listedAt('/identity/group/id');

/** Settings of the built-in database plugins. The route accepts any others, for external plugins. */
const connectionSettings = {
  plugin_name: {
    enum: ['postgresql', 'mysql', 'redis', 'valkey'].map((name) => `${name}-database-plugin`),
    'x-lockstep-open': true,
  },
  root_rotation_statements: returnedAs('root_credentials_rotate_statements'),
  connection_url: text(
    'PostgreSQL and MySQL: address of the database, with {{username}} and {{password}} placeholders',
  ),
  username: text('Account that creates and drops the other accounts'),
  password: text('Password of that account', { sensitive: true }),
  host: text('Redis and Valkey: host name'),
  port: { type: 'integer', description: 'Redis and Valkey: port' },
  tls: { type: 'boolean', description: 'Redis and Valkey: connect with TLS' },
  tls_ca: text('PostgreSQL and MySQL: CA certificates of the server, in PEM', { editType: 'textarea' }),
  username_template: text('Template for the names of new accounts'),
  max_open_connections: { type: 'integer', description: 'Maximum number of connections from each node' },
};

// biome-ignore format: a table, one row for each route
const jwtHints: { readonly [routePath: string]: FormHints } = {
  config: { common: ['oidc_discovery_url', 'oidc_client_id', 'oidc_client_secret', 'default_role'], indicators: { oidc_client_secret: 'oidc_client_id' } },
  'role/:name': { common: ['role_type', 'user_claim', 'bound_audiences', 'allowed_redirect_uris', 'bound_claims', ...token] },
};

// biome-ignore format: a table, one row for each route
const hintsByKind: { readonly [kind: string]: { readonly [routePath: string]: FormHints } } = {
  system: {
    'mounts/:path*': { common: ['type'], properties: { type: { enum: ['kv-v2', 'kv', ...listEngineKinds('secret')] } } },
    'mounts/:path*/tune': tune,
    'auth/:path*/tune': tune,
    'auth/:path*': { common: ['type'], properties: { type: { enum: listEngineKinds('auth') } } },
  },
  namespace: {
    'namespaces/:name*': { properties: { custom_metadata: { additionalProperties: { type: 'string' } } } },
  },
  approle: {
    'role/:role_name': { update: 'merge', common: [...token, 'secret_id_ttl', 'secret_id_num_uses'], actions: [
      { title: 'Show the role ID', method: 'GET', path: 'role/{name}/role-id' },
      { title: 'Generate a secret ID', method: 'POST', path: 'role/{name}/secret-id' },
    ] },
  },
  aws: {
    'config/client': { update: 'merge', common: ['iam_server_id_header_value', 'access_key', 'secret_key'] },
    'config/sts/:account_id': { noun: 'STS role' },
    'role/:role': { update: 'merge', common: ['bound_iam_principal_arn', 'resolve_aws_unique_ids', ...token] },
  },
  cert: {
    'certs/:name': { noun: 'role', update: 'merge', common: ['certificate', 'allowed_common_names', 'allowed_dns_sans', ...token] },
    config: { update: 'merge' },
    'crls/:name': { update: 'none' },
  },
  jwt: jwtHints,
  oidc: jwtHints,
  kubernetes: {
    config: { common: ['kubernetes_host', 'kubernetes_ca_cert', 'token_reviewer_jwt'] },
    'role/:name': { update: 'merge', common: ['bound_service_account_names', 'bound_service_account_namespaces', 'audience', ...token] },
  },
  ldap: {
    config: { update: 'merge', common: ['url', 'binddn', 'bindpass', 'userdn', 'userattr', 'groupdn', 'certificate'] },
  },
  token: {
    'roles/:role_name': { update: 'merge', common: ['allowed_policies', 'orphan', 'renewable', 'token_period'] },
  },
  userpass: {
    'users/:username': { update: 'merge', common: ['password', ...token] },
  },
  identity: {
    'entity/name/:name': { noun: 'entity', update: 'merge', common: ['policies', 'metadata', 'disabled'] },
    'group/name/:name': { noun: 'group', update: 'merge', common: ['policies', 'member_entity_ids', 'type'], properties: { member_entity_ids: entities, member_group_ids: groups } },
    'entity-alias/id/:id': { noun: 'entity alias', common: alias, properties: { mount_accessor: authMounts, canonical_id: entities } },
    'group-alias/id/:id': { noun: 'group alias', common: alias, properties: { mount_accessor: authMounts, canonical_id: groups } },
    'mfa/method/totp/:method_id': { noun: 'MFA method', common: ['issuer', 'method_name'], properties: { method_name: returnedAs('name') } },
    'mfa/login-enforcement/:name': { noun: 'MFA enforcement', update: 'merge', properties: { mfa_method_ids: listedAt('mfa/method'), auth_method_accessors: authMounts, identity_group_ids: groups, identity_entity_ids: entities } },
    'entity/id/:id': { hidden: true },
    'group/id/:id': { hidden: true },
    'alias/id/:id': { hidden: true },
  },
  database: {
    'config/:name': { noun: 'connection', update: 'merge', common: ['plugin_name', 'connection_url', 'username', 'password', 'allowed_roles'], properties: connectionSettings, actions: [
      { title: 'Rotate the root password', method: 'POST', path: 'rotate-root/{name}' },
    ] },
    'roles/:name': { update: 'merge', common: ['db_name', 'creation_statements', 'default_ttl', 'max_ttl'], properties: { db_name: listedAt('config') } },
    'static-roles/:name': { update: 'merge', common: ['db_name', 'username', 'rotation_period'], properties: { db_name: listedAt('config') }, actions: [
      { title: 'Rotate the password', method: 'POST', path: 'rotate-role/{name}' },
    ] },
  },
  pki: {
    'roles/:name': { common: ['allowed_domains', 'allow_subdomains', 'allow_bare_domains', 'ttl', 'max_ttl', 'key_type'] },
    'root/generate/:exported': { common: ca },
    'config/acme': { common: ['enabled', 'allowed_roles', 'eab_policy'] },
    'config/auto-tidy': { common: ['enabled', 'interval_duration', 'tidy_cert_store', 'tidy_revoked_certs', 'safety_buffer'] },
    'config/crl': { common: ['expiry', 'auto_rebuild', 'disable', 'ocsp_disable'] },
  },
  ssh: {
    'config/ca': { update: 'none', common: ['key_type', 'private_key', 'public_key'] },
    'roles/:role': { common: ['key_type', 'allow_user_certificates', 'allow_host_certificates', 'allowed_users', 'default_user', 'ttl'] },
  },
  totp: {
    'keys/:name': { update: 'none', common: ['generate', 'issuer', 'account_name', 'url'], actions: [
      { title: 'Generate a code', method: 'GET', path: 'code/{name}' },
    ] },
  },
  transit: {
    'keys/:name': { common: ['type', 'auto_rotate_period', 'exportable'], actions: [
      { title: 'Rotate the key', method: 'POST', path: 'keys/{name}/rotate' },
    ] },
    'keys/:name/config': { update: 'merge' },
  },
};

/** Returns the hints for a write route, such as `roles/:name` of the engine `pki`. */
export function findFormHints(engineKind: string, routePath: string): JsonObject | undefined {
  return hintsByKind[engineKind]?.[routePath];
}

const multilineName = /statements$|certificates?$|_pem$|_cert$|_pubkeys$|^pem_|^crl$|^template$|(private|tls)_key$/;
const ineffectiveDescription = /^(Not supported|(Stored but has|Has) no effect)/;

/** Returns Vault's `x-vault-displayAttrs` extension for a request field, if it has any attributes. */
export function describeFieldDisplay(engineKind: string, name: string, field: FieldSpec<unknown>): JsonObject {
  const attributes = {
    ...(field.type === 'string' && isSecretField(engineKind, name) ? { sensitive: true } : {}),
    ...(multilineName.test(name) && ['string', 'list'].includes(field.type) ? { editType: 'textarea' } : {}),
    ...(ineffectiveDescription.test(field.description) ? { hidden: true } : {}),
  };
  return Object.keys(attributes).length === 0 ? {} : { 'x-vault-displayAttrs': attributes };
}
