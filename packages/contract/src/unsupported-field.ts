import { fieldError } from './errors.ts';
import type { FieldSpec } from './fields.ts';

/**
 * Declares a Vault field that Lockstep does not implement. It accepts only empty values and `neutralValue`, so that a
 * setting is never silently ignored.
 *
 * @param reason - Explanation for the error message and the API reference.
 * @param neutralValue - The value that leaves the feature off.
 * @example
 * const local = unsupportedField('all mounts are replicated', false);
 */
export function unsupportedField(reason: string, neutralValue: unknown): FieldSpec<undefined> {
  const spellings = ['', [], {}, neutralValue, `${JSON.stringify(neutralValue)}`, String(neutralValue)].map((value) =>
    JSON.stringify(value),
  );
  const isNeutral = (raw: unknown): boolean => spellings.includes(JSON.stringify(raw));
  return {
    type: typeof neutralValue === 'boolean' ? 'boolean' : 'string',
    description: `must be ${JSON.stringify(neutralValue)}: ${reason}`,
    isRequired: false,
    initial: undefined,
    parse: (name, raw) => {
      if (isNeutral(raw)) return undefined;
      throw fieldError(name, `must be ${JSON.stringify(neutralValue)}: ${reason}`);
    },
  };
}

const emptySpellings: ReadonlySet<unknown> = new Set([undefined, null, '', false, 'false', 0, '0', '0s']);

/** Reports whether `raw` is an empty or zero value. Clients send such values for options that the user did not set. */
export function isEmptyValue(raw: unknown): boolean {
  return typeof raw === 'object' && raw !== null ? Object.keys(raw).length === 0 : emptySpellings.has(raw);
}
