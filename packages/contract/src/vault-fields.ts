// Request fields that Vault or OpenBao knows and Lockstep's routes do not declare. A route's own declaration takes
// precedence, so implementing a field needs no change here. test/integration/openapi checks that no field is missing.
import { isEmptyValue, unsupportedField } from './unsupported-field.ts';

/** How to treat a group of undeclared fields. */
export interface UndeclaredVaultFieldRule {
  /** Engine kinds, or `sys` for the paths below `sys/`. */
  readonly engines: readonly string[];
  /** Pattern that the end of the request path must match. */
  readonly path: RegExp;
  readonly fields: readonly string[];
  /** Reason for rejecting a non-default value. If absent, the fields are accepted and ignored, as in Vault. */
  readonly rejection?: { readonly reason: string; readonly defaultValue: unknown };
}

/**
 * Validates the request fields that the route does not declare.
 *
 * @param engine - Engine kind, or `sys`.
 * @returns The field names that are also unknown to Vault. They may be misspelled, so the caller should warn about
 * them.
 * @throws {LockstepError} `invalid-input` if a field asks for a Vault feature that Lockstep lacks.
 */
export function validateUndeclaredFields(
  engine: string,
  { path, data }: { readonly path: string; readonly data: { readonly [name: string]: unknown } },
  names: readonly string[],
): readonly string[] {
  if (names.length === 0) return names;
  const rules = undeclaredVaultFieldRules.filter((rule) => rule.engines.includes(engine) && rule.path.test(path));
  return names.filter((name) => {
    const rule = rules.find(({ fields }) => fields.includes(name));
    if (rule?.rejection !== undefined && !isEmptyValue(data[name]))
      unsupportedField(rule.rejection.reason, rule.rejection.defaultValue).parse(name, data[name]);
    return rule === undefined;
  });
}

/** `target` has the form `ENGINE[,ENGINE…] PATH`. The path is a regular expression in which `*` is one segment. */
function accept(target: string, fields: string): UndeclaredVaultFieldRule {
  const [engines = '', path = ''] = target.split(' ');
  const pattern = new RegExp(`(?:^|/)(?:${path.replaceAll('*', '[^/]+')})$`);
  return { engines: engines.split(','), path: pattern, fields: fields.split(' ') };
}

function reject(target: string, fields: string, reason: string, defaultValue: unknown = ''): UndeclaredVaultFieldRule {
  return { ...accept(target, fields), rejection: { reason, defaultValue } };
}

const notImplemented = 'Lockstep does not implement this option';
const noEc2 = 'the EC2 method and inference are not implemented; use auth_type=iam with bound_iam_principal_arn';
const noReplication = 'Lockstep does not replicate between clusters';

/** The rules for all engines. The first rule that matches a field applies. */
// biome-ignore format: one row for each rule
export const undeclaredVaultFieldRules: readonly UndeclaredVaultFieldRule[] = [
  // OpenBao ignores these fields on these paths. It declares them only for another operation or a similar path.
  accept('approle secret-id', 'after limit'),
  accept('kv data/.+', 'version'),
  accept('kv metadata/.+', 'after limit'),
  accept('token (lookup|renew)-self', 'token'),
  accept('totp code/*', 'expire_time generated period'),
  accept('pki roles/*', 'backend'),
  accept('pki (issue|sign|sign-verbatim)/*', 'issuer_ref'),
  accept('pki sign-verbatim(/*)?', 'alt_names common_name exclude_cn_from_sans ip_sans serial_number uri_sans user_ids'),
  accept('pki intermediate/(cross-sign|generate/*)|generate/intermediate/*', 'exported not_after not_before not_before_duration ttl'),
  // OIDC providers add `error_uri` to the callback when a login fails.
  accept('jwt,oidc oidc/callback', 'error_uri'),
  // Ignore identifying fields in the body, which clients send when they write back an object that they read. Only the
  // path may select the record, because policies check only the path.
  accept('identity (entity|group)/name/*', 'id'),

  reject('jwt,oidc oidc/callback', 'id_token', 'tokens never pass through the browser'),
  reject('jwt,oidc role/*', 'cel_program message', 'CEL login roles are not implemented'),
  reject('pki sign-verbatim', 'role', 'use the path sign-verbatim/ROLE'),
  reject('pki sign-verbatim(/*)?', 'other_sans', 'put the names in the CSR'),
  reject('pki,ssh,transit *', 'external_key_ref managed_key_id managed_key_name', 'external keys are not implemented'),
  reject('sys namespaces/*', 'pgp_keys seal', 'namespaces have no seals of their own; lock a namespace instead'),
  reject('sys specs/openapi', 'context', notImplemented),

  // The remaining fields are from HashiCorp Vault.
  reject('approle,aws,cert,jwt,oidc,kubernetes,ldap,userpass *', 'alias_metadata', 'set custom_metadata on the entity alias'),
  accept('aws login', 'nonce'),
  reject('aws login', 'identity pkcs7 signature', noEc2),
  reject('aws role/*', 'allow_instance_migration bound_account_id bound_ami_id bound_ec2_instance_id bound_iam_instance_profile_arn bound_iam_role_arn bound_region bound_subnet_id bound_vpc_id disallow_reauthentication inferred_aws_region inferred_entity_type role_tag', noEc2),
  reject('aws config/client', 'endpoint', 'Lockstep never calls EC2; set iam_endpoint and sts_endpoint'),
  reject('aws config/client', 'disable_automated_rotation identity_token_audience role_arn rotation_period rotation_policy rotation_schedule rotation_window', notImplemented),
  reject('aws config/client', 'identity_token_ttl', notImplemented, 3600),
  reject('cert certs/*', 'ocsp_max_retries', notImplemented, 4),
  reject('cert certs/*', 'ocsp_this_update_max_age', notImplemented, 0),
  reject('database static-roles/*', 'password self_managed_password skip_import_rotation', notImplemented),
  reject('jwt,oidc config', 'jwks_pairs', 'use one mount for each jwks_url'),
  reject('ldap config', 'enable_samaccountname_login rotation_period rotation_schedule rotation_window', notImplemented),
  reject('ldap config', 'schema', notImplemented, 'openldap'),
  reject('pki *', 'cert_metadata', notImplemented),
  reject('pki config/acme', 'max_ttl', 'ACME certificates are valid for at most 90 days', 7_776_000),
  reject('pki roles/*', 'serial_number_source', notImplemented, 'json-csr'),
  reject('pki config/crl', 'cross_cluster_revocation unified_crl unified_crl_on_existing_paths', noReplication, false),
  reject('pki config/crl', 'max_crl_entries', notImplemented, 100_000),
  reject('ssh roles/*', 'admin_user install_script key key_option_specs', 'dynamic keys are not implemented'),
  reject('ssh roles/*', 'key_bits', 'dynamic keys are not implemented', 1024),
  reject('sys tune', 'allowed_managed_keys delegated_auth_accessors identity_token_key', notImplemented),
  reject('transit keys/*', 'hybrid_key_type_ec hybrid_key_type_pqc parameter_set', 'select the algorithm with type'),
  reject('transit *', 'iv nonce', 'the server generates nonces'),
  reject('transit *', 'decrypt_padding_scheme encrypt_padding_scheme padding_scheme', 'RSA encryption always uses OAEP', 'oaep'),
  reject('transit *', 'signature_context', notImplemented),
];
