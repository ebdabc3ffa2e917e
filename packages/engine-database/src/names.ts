import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { connectionOrRoleNameLengthMax } from './limits.ts';

/**
 * Maximum names per list response. Longer lists fail with a pagination hint, because a truncated list would look
 * complete.
 */
const namesPerListResponseMax = 100_000;

const namePattern = /^\w(?:[\w.-]*\w)?$/;
const text = textField({
  description: 'Name of the connection or role',
  required: true,
  max: connectionOrRoleNameLengthMax,
});

/** Path field for a connection or role name: ASCII letters, digits and `_`, plus `-` and `.` except at either end. */
export const nameField: FieldSpec<string> = {
  ...text,
  parse: (field, raw) => {
    const name = text.parse(field, raw);
    if (namePattern.test(name)) return name;
    throw fieldError(
      field,
      'must contain only ASCII letters, digits, "_", "-" and ".", and must not start or end with "-" or "."',
    );
  },
};

/** Lists the names under `prefix` in byte order. Throws `not-found` if there are none, as Vault does. */
export async function listNamesUnderPrefix(call: Call, prefix: string, page: PageRequest): Promise<readonly string[]> {
  const names = await listPage(call.state, prefix, page, namesPerListResponseMax);
  if (names.length === 0) throw new LockstepError('not-found', '');
  return names;
}
