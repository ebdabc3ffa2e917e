// Rules for request fields that Vault or OpenBao knows and an engine's routes do not declare. A route's own declaration
// takes precedence. test/integration/api/openapi checks that no field is missing.
import { isEmptyValue, unsupportedField } from './unsupported-field.ts';

/** How to treat a group of undeclared fields. */
export interface UndeclaredVaultFieldRule {
  /** Pattern that the end of the request path must match. */
  readonly path: RegExp;
  readonly fields: readonly string[];
  /** Reason for rejecting a non-default value. If absent, the fields are accepted and ignored, as in Vault. */
  readonly rejection?: { readonly reason: string; readonly defaultValue: unknown };
}

/**
 * Validates the request fields that the route does not declare.
 *
 * @param engineRules - The engine's `vaultFields`. The first rule that matches a field applies.
 * @returns The field names that are also unknown to Vault. They may be misspelled, so the caller should warn about
 * them.
 * @throws {LockstepError} `invalid-input` if a field asks for a Vault feature that Lockstep lacks.
 */
export function validateUndeclaredFields(
  engineRules: readonly UndeclaredVaultFieldRule[],
  { path, data }: { readonly path: string; readonly data: { readonly [name: string]: unknown } },
  names: readonly string[],
): readonly string[] {
  if (names.length === 0) return names;
  const rules = engineRules.filter((rule) => rule.path.test(path));
  return names.filter((name) => {
    const rule = rules.find(({ fields }) => fields.includes(name));
    if (rule?.rejection !== undefined && !isEmptyValue(data[name]))
      unsupportedField(rule.rejection.reason, rule.rejection.defaultValue).parse(name, data[name]);
    return rule === undefined;
  });
}

/**
 * Accepts and ignores fields, as Vault does. OpenBao declares some fields only for another operation or a similar path.
 *
 * @param path - Regular expression for the end of the request path, in which `*` is one segment.
 * @param fields - Field names, separated by spaces.
 */
export function ignoreVaultFields(path: string, fields: string): UndeclaredVaultFieldRule {
  return { path: new RegExp(`(?:^|/)(?:${path.replaceAll('*', '[^/]+')})$`), fields: fields.split(' ') };
}

/** The reason for rejecting a field that has no alternative. */
export const notImplemented = 'Lockstep does not implement this option';

/**
 * Rejects fields unless they are empty or have Vault's `defaultValue`. See {@link ignoreVaultFields} for the syntax.
 */
export function rejectVaultFields(
  path: string,
  fields: string,
  reason: string,
  defaultValue: unknown = '',
): UndeclaredVaultFieldRule {
  return { ...ignoreVaultFields(path, fields), rejection: { reason, defaultValue } };
}

/** The rule for a field that each of Vault's auth methods has. */
export const aliasMetadataRule: UndeclaredVaultFieldRule = rejectVaultFields(
  '*',
  'alias_metadata',
  'set custom_metadata on the entity alias',
);

/** The rule for fields that each of Vault's engines with signing keys has. */
export const externalKeyRule: UndeclaredVaultFieldRule = rejectVaultFields(
  '*',
  'external_key_ref managed_key_id managed_key_name',
  'external keys are not implemented',
);
