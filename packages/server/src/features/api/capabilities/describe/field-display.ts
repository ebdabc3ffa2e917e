import type { FieldSpec } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { isSecretField, type SecretDeclarations } from '@lockstep/contract/secret-fields';

/**
 * Returns the extensions that tell a client how to show a request field: Vault's `x-vault-displayAttrs`, and
 * `x-lockstep-secret`. Vault's `sensitive` selects a password input, so only a string can have it.
 */
export function describeFieldDisplay(engine: SecretDeclarations, name: string, field: FieldSpec<unknown>): JsonObject {
  const holdsText = !['boolean', 'integer', 'duration'].includes(field.type);
  const isSecret = field.isSecret === true || (holdsText && isSecretField(engine, name));
  const attributes = {
    ...(field.type === 'string' && isSecret ? { sensitive: true } : {}),
    ...(field.display === 'multiline' ? { editType: 'textarea' } : {}),
    ...(field.display === 'hidden' ? { hidden: true } : {}),
  };
  return {
    ...(Object.keys(attributes).length === 0 ? {} : { 'x-vault-displayAttrs': attributes }),
    ...(isSecret ? { 'x-lockstep-secret': true } : {}),
  };
}

/** Returns case-insensitive regular expressions for the names of an engine's secret fields. */
export function listSecretNamePatterns({ secretFields = [], hasSecretBodies }: SecretDeclarations): readonly string[] {
  if (hasSecretBodies === true) return ['.*'];
  return secretFields.map((name) => (typeof name === 'string' ? `^${name}$` : name.source));
}
