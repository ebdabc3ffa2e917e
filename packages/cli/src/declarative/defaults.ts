import type { Json, JsonObject } from '@lockstep/client/client';
import { isObject } from '../api.ts';
import { formatValue } from '../output.ts';
import { getNestedObject, isConfigurationPath, type RouteSchema } from './writable-paths.ts';

/**
 * Returns the default of each writable field that a resource's declaration omits.
 *
 * @param current - The resource as read from the server. Fields that it lacks have no entry in the result.
 */
export function getDefaultsForOmittedFields(
  { template, fields }: Pick<RouteSchema, 'template' | 'fields'>,
  { path, data }: { readonly path: string; readonly data: JsonObject },
  current: JsonObject,
): JsonObject {
  // Return no defaults for a TOTP key (recognized by its `qr_size` field). Applying defaults would write the key again,
  // which would replace its secret.
  if (!isConfigurationPath(template) || 'qr_size' in fields) return {};
  const declared = new Set(Object.keys(data).map((name) => getCanonicalFieldName(fields, name)));
  const handlerDefaults = { ...constantDefaults, ...getContextualDefaults(path, data, current) };
  // Include the fields of the resource's `/config` path, such as a transit key's `deletion_allowed`.
  const writable = Object.keys({ ...fields, ...getNestedObject(current, 'connection_details'), deletion_allowed: {} });
  return Object.fromEntries(
    writable
      .filter((name) => name in current && !declared.has(name) && getCanonicalFieldName(fields, name) === name)
      .map((name) => [
        name,
        handlerDefaults[name] ?? getNestedObject(fields, name)['default'] ?? getZeroValue(current[name]),
      ]),
  );
}

/** Resolves a deprecated field name, such as `policies` for `token_policies`. */
export function getCanonicalFieldName(fields: JsonObject, name: string): string {
  // Fall back to the `token_` prefix, because older servers do not publish `x-alias-of`.
  if (`token_${name}` in fields) return `token_${name}`;
  return formatValue(getNestedObject(fields, name)['x-alias-of'] ?? name);
}

/** Returns the empty value of the same type as `value`, such as `false` or `[]`. */
export function getZeroValue(value: Json | undefined): Json {
  if (Array.isArray(value)) return [];
  if (isObject(value)) return {};
  if (typeof value === 'boolean') return false;
  if (typeof value === 'number') return 0;
  return /^(\d+[hms])+$/.test(formatValue(value ?? '')) ? '0s' : '';
}

/**
 * Non-zero field defaults that are missing from the OpenAPI document, because the server applies them only when it
 * creates a resource. drift.test.ts checks these values against a running server.
 */
const constantDefaults: JsonObject = {
  // Auth roles
  alias_name_source: 'serviceaccount_uid',
  bind_secret_id: true,
  bound_claims_type: 'string',
  callback_mode: 'client',
  renewable: true,
  role_type: 'oidc',
  token_type: 'default',
  // AWS
  auth_type: 'iam',
  ec2_alias: 'role_id',
  ec2_metadata: ['account_id', 'auth_type'],
  iam_alias: 'role_id',
  iam_metadata: ['account_id', 'auth_type'],
  max_retries: -1,
  resolve_aws_unique_ids: true,
  // LDAP
  connection_timeout: 30,
  deny_null_bind: true,
  dereference_aliases: 'never',
  groupattr: 'cn',
  groupfilter: '(|(memberUid={{.Username}})(member={{.UserDN}})(uniqueMember={{.UserDN}}))',
  request_timeout: 90,
  tls_max_version: 'tls12',
  tls_min_version: 'tls12',
  url: 'ldap://127.0.0.1',
  userattr: 'cn',
  userfilter: '({{.UserAttr}}={{.Username}})',
  // PKI
  acme_account_safety_buffer: '720h',
  allowed_issuers: ['*'],
  auto_rebuild_grace_period: '12h',
  cn_validations: ['email', 'hostname'],
  default_directory_policy: 'sign-verbatim',
  delta_rebuild_interval: '15m',
  eab_policy: 'not-required',
  expiry: '72h',
  interval_duration: '12h',
  issuer_safety_buffer: '8760h',
  key_usage: ['DigitalSignature', 'KeyAgreement', 'KeyEncipherment'],
  ocsp_expiry: '12h',
  page_size: 1000,
  safety_buffer: '72h',
  // Databases and SSH
  algorithm_signer: 'default',
  credential_type: 'password',
  // Quotas
  inheritable: false,
  rate_limit_exempt_paths: [
    'sys/generate-recovery-token/attempt',
    'sys/generate-recovery-token/update',
    'sys/generate-root/attempt',
    'sys/generate-root/update',
    'sys/health',
    'sys/seal-status',
    'sys/unseal',
  ],
};

const defaultKeyBitsByType: { readonly [type: string]: number } = { rsa: 2048, ec: 256 };

/** Returns the defaults that depend on the resource's path or on its other fields. */
function getContextualDefaults(path: string, data: JsonObject, current: JsonObject): JsonObject {
  if (path.startsWith('auth/token/roles/')) return { token_type: 'default-service' };
  if (path.startsWith('identity/oidc/key/'))
    return { algorithm: 'RS256', rotation_period: '24h', verification_ttl: '24h' };
  // An OIDC role's client ID has no fixed default, because the server generates it.
  if (path.startsWith('identity/oidc/role/')) return { ttl: '24h', client_id: current['client_id'] };
  if (path.startsWith('sys/events/webhooks/')) return { event_types: '*', timeout: 15, max_attempts: 300 };
  if ('eab_policy' in current) return { allowed_roles: ['*'] };
  if (data['key_type'] === 'otp') return { port: 22 };
  // A transit key's size has no fixed default, because it depends on the key type.
  if ('supports_encryption' in current) return { key_size: current['key_size'] };
  return {
    display_name: path.slice(path.lastIndexOf('/') + 1).toLowerCase(),
    key_bits: defaultKeyBitsByType[formatValue(data['key_type'] ?? 'rsa')],
    revoked_safety_buffer: data['safety_buffer'] ?? '72h',
  };
}
