import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { createPageLimitField, listPage, type PageRequest } from '@lockstep/contract/list-page';

/** Maximum names per list response. Larger lists fail with a pagination hint instead of being truncated silently. */
const namesPerListResponseMax = 100_000;

export const paginationFields = {
  after: textField({ description: 'List only names after this one', default: '' }),
  limit: createPageLimitField(namesPerListResponseMax),
};

/** Lists the names under `prefix` in byte order. As in Vault, an empty result throws `not-found`. */
export async function listNames(call: Call, prefix: string, page: PageRequest): Promise<readonly string[]> {
  const names = await listPage(call.state, prefix, page, namesPerListResponseMax);
  if (names.length === 0) throw new LockstepError('not-found', '');
  return names;
}
