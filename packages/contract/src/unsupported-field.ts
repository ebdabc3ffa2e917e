import { fieldError } from './errors.ts';
import type { FieldSpec } from './fields.ts';

/** For what Vault has and this doesn't: taken at the value that changes nothing, so that nobody thinks it was done at another. */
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
