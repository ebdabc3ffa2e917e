import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { usernamePattern, usernameRule } from '@lockstep/contract/username';
import { roleNameLengthMax } from './limits.ts';

const text = textField({ description: 'The username', required: true, max: roleNameLengthMax });

/** Field for a username. Unlike a role's name, it may be a mail address. */
export const usernameField: FieldSpec<string> = caseInsensitiveField({
  ...text,
  parse: (field: string, raw: unknown): string => {
    const name = text.parse(field, raw);
    if (!usernamePattern.test(name)) throw fieldError(field, usernameRule);
    return name;
  },
});
