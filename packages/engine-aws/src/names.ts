import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { nameLengthMax } from './limits.ts';

/** Maximum number of names in a list response without `limit`. */
const listedMax = 10_000;

const text = textField({ description: 'Name of the role', required: true, max: nameLengthMax });

/** The path field for the name of a role or static role. */
export const nameField: FieldSpec<string> = {
  ...text,
  parse: (field, raw) => {
    const name = text.parse(field, raw);
    if (/^\w(?:[\w.@-]*\w)?$/.test(name)) return name;
    throw fieldError(field, 'must have only ASCII letters, digits and "_", and between them ".", "@" and "-"');
  },
};

/** Returns the handler that lists the names under `prefix`. It throws `not-found` if there are none, as Vault does. */
export function listNames(prefix: string): (call: Call, page: PageRequest) => Promise<Decision<never>> {
  return async (call, page) => {
    const keys = await listPage(call.state, prefix, page, listedMax);
    if (keys.length === 0) throw new LockstepError('not-found', '');
    return { reply: { data: { keys } } };
  };
}
