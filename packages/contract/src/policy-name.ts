import { fieldError } from './errors.ts';

/** Maximum length of a policy name, chosen to fit a path segment, a certificate subject and a log line. */
export const policyNameLengthMax = 128;

/**
 * Validates a policy name and lowercases it, as Vault does. Only ASCII is allowed, because a Unicode look-alike of
 * `root` could pass a check here and be normalized to `root` elsewhere.
 *
 * @param field - Request field to name in the error.
 * @throws {LockstepError} `invalid-input` if the name is malformed or too long.
 */
export function parsePolicyName(field: string, name: string): string {
  if (name.length > policyNameLengthMax)
    throw fieldError(field, `must be at most ${policyNameLengthMax} characters long`);
  if (!/^[a-z0-9_][a-z0-9_.-]*(?:\/[a-z0-9_.-]+)*$/i.test(name)) {
    throw fieldError(
      field,
      'must be ascii letters, digits, "_", "-", "." and "/", beginning with a letter, digit or "_"',
    );
  }
  return name.toLowerCase();
}
