import { fieldError } from '@lockstep/contract/errors';
import { listField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { isSecretField, type SecretDeclarations } from '@lockstep/contract/secret-fields';
import type { MountAuditSettings } from './facts.ts';

/** Maximum number of request or response fields that a mount excludes from hashing. Keeps the mount table small. */
const auditNonHmacKeysMax = 64;
/** Maximum length of a field name in `audit_non_hmac_request_keys` or `audit_non_hmac_response_keys`. */
const auditNonHmacKeyLengthMax = 64;

export const auditNonHmacKeysField = listField({
  description: 'Fields that the audit log records without hashing; fields that hold secrets are rejected',
  max: auditNonHmacKeysMax,
  elementMax: auditNonHmacKeyLengthMax,
});

/**
 * Returns a mount's lists of unhashed audit fields, updated from `config`.
 *
 * @throws {LockstepError} `invalid-input` if a listed field holds a secret.
 */
export function updateAuditNonHmacKeys(
  mount: MountAuditSettings,
  engine: SecretDeclarations,
  config: JsonObject,
): MountAuditSettings {
  const parse = (name: string): readonly string[] | undefined => {
    if (config[name] === undefined || config[name] === null) return undefined;
    const keys = auditNonHmacKeysField.parse(name, config[name]) ?? [];
    const secret = keys.find((key) => isSecretField(engine, key));
    if (secret !== undefined) throw fieldError(name, `must not include "${secret}", because that field holds a secret`);
    return keys;
  };
  return {
    auditRequestKeys: parse('audit_non_hmac_request_keys') ?? mount.auditRequestKeys,
    auditResponseKeys: parse('audit_non_hmac_response_keys') ?? mount.auditResponseKeys,
  };
}
