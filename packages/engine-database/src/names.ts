import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { listedNamesMax, nameLengthMax } from './limits.ts';

const namePattern = /^\w(?:[\w.-]*\w)?$/;
const text = textField({ description: 'The name', required: true, max: nameLengthMax });

/** Of a connection or a role, in a path: ASCII letters, digits, `_`, and `-` or `.` inside. */
export const nameField: FieldSpec<string> = {
  ...text,
  parse: (field, raw) => {
    const name = text.parse(field, raw);
    if (namePattern.test(name)) return name;
    throw fieldError(
      field,
      'must be ascii letters, digits, "_", "-" and ".", beginning and ending with none of the last two',
    );
  },
};

/** What follows `prefix` in the mount's keys, in byte order. As in Vault, an empty list is `not-found`. */
export async function listNames(call: Call, prefix: string, page: PageRequest): Promise<readonly string[]> {
  const names = await listPage(call.state, prefix, page, listedNamesMax);
  if (names.length === 0) throw new LockstepError('not-found', '');
  return names;
}
