import { fieldError } from '@lockstep/contract/errors';
import { resourceNameLengthMax } from '../limits.ts';

/**
 * Validates a role, issuer or key name by Vault's rule: letters, digits and `_`, with `-` and `.` allowed except at
 * either end.
 */
export function checkResourceName(field: string, name: string): string {
  if (name.length > resourceNameLengthMax || !/^\w(?:[\w.-]*\w)?$/.test(name))
    throw fieldError(
      field,
      `must be letters, digits and _, with - and . only within, at most ${resourceNameLengthMax} characters`,
    );
  return name;
}
