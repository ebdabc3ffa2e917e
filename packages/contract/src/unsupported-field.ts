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
export function unsupportedField(what: string, idle: unknown): FieldSpec<undefined> {
  const spellings = ['', [], {}, idle, `${JSON.stringify(idle)}`, String(idle)].map((one) => JSON.stringify(one));
  const isIdle = (raw: unknown): boolean => spellings.includes(JSON.stringify(raw));
  return {
    type: typeof idle === 'boolean' ? 'boolean' : 'string',
    description: `must be ${JSON.stringify(idle)}: ${what}`,
    isRequired: false,
    initial: undefined,
    parse: (name, raw) => {
      if (isIdle(raw)) return undefined;
      throw fieldError(name, `must be ${JSON.stringify(idle)}: ${what}`);
    },
  };
}
