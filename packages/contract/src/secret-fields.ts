/** Names of fields that hold a credential or a private key in any engine. */
const commonSecretName =
  /(?:^|_)(?:password|password_hash|bindpass|secret|secret_id|token|jwt|private_key|tls_key|pem_bundle|credentials)$/i;

const jwtSecretName = /^(?:code|device_code|user_code|state|nonce|client_nonce|auth_url|provider_config)$/;

/** Further secret fields, by mount type. */
const secretNameByType: ReadonlyMap<string, RegExp> = new Map([
  // A signed request can be replayed, and its URL or headers can hold a session token.
  ['aws', /^(?:secret_key|iam_request_(?:url|headers|body)|pkcs7|identity|signature|nonce)$/],
  // The pattern for database mounts is broad, because plugins define their own connection settings.
  ['database', /password(?!_policy$|_authentication$)|secret|private|token|key$|^pem_|_json$|_url$/i],
  ['jwt', jwtSecretName],
  ['oidc', jwtSecretName],
  ['kv', /^data$/],
  ['pki', /^(?:key|pkcs12)$/],
  ['ssh', /^(?:key|otp)$/],
  ['token', /^id$/],
  ['totp', /^(?:key|url|barcode|code)$/],
  ['transit', /^(?:plaintext|input|backup|key|keys|random_bytes)$/],
]);

/**
 * Reports whether a request or response field is known to hold a secret. The audit log hashes such a field and all values
 * nested in it, regardless of the mount's `audit_non_hmac_*` settings.
 *
 * @param mountType - Type of the mount, such as `transit` or `approle`.
 */
export function isSecretField(mountType: string, name: string): boolean {
  return commonSecretName.test(name) || secretNameByType.get(mountType)?.test(name) === true;
}
