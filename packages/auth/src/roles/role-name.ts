import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { roleNameLengthMax } from './limits.ts';

const namePattern = /^\w(?:[\w.-]*\w)?$/;

/**
 * Field for a role name. Allows ASCII letters, digits, `_`, `-` and `.`. The name cannot start or end with `-` or `.`.
 */
export const roleNameField = caseInsensitiveField(
  withNameValidation(textField({ description: "The role's name", required: true, max: roleNameLengthMax })),
);

/** Restricts a field to the names that Vault's paths allow. */
export function withNameValidation(spec: FieldSpec<string>): FieldSpec<string> {
  const parse = (field: string, raw: unknown): string => {
    const name = spec.parse(field, raw);
    if (!namePattern.test(name))
      throw fieldError(
        field,
        'must be ascii letters, digits, "_", "-" and ".", and must not start or end with "-" or "."',
      );
    return name;
  };
  return { ...spec, parse };
}

export const rolePrefix = 'role/';

/** Returns a role's state key. As in Vault, `MyApp` and `myapp` are the same role. */
export function roleStorageKey(name: string): string {
  return `${rolePrefix}${name.toLowerCase()}`;
}

export function formatMetadataAlias(roleName: string, value: string): string {
  return `${roleName.toLowerCase()}/${value}`;
}
