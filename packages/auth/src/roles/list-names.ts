import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { createPageLimitField } from '@lockstep/contract/list-page';
import { namesPerListResponseMax, listBatchSize } from './limits.ts';

export const paginationFields = {
  after: textField({ description: 'List only names after this one', default: '' }),
  limit: createPageLimitField(namesPerListResponseMax),
};

/** Lists the names under `prefix` in byte order. As in Vault, an empty result throws `not-found`. */
export async function listNames(
  call: Call,
  prefix: string,
  page: { readonly after: string; readonly limit: number },
): Promise<readonly string[]> {
  const wanted = page.limit > 0 ? page.limit : namesPerListResponseMax + 1;
  const names: string[] = [];
  let from = page.after === '' ? prefix : `${prefix}${page.after}\0`;
  while (names.length < wanted) {
    const limit = Math.min(listBatchSize, wanted - names.length);
    const keys = await call.state.keys({ prefix, from, limit });
    names.push(...keys.map((key) => key.slice(prefix.length)));
    const last = keys.at(-1);
    if (last === undefined || keys.length < limit) break;
    from = `${last}\0`;
  }
  if (names.length > namesPerListResponseMax)
    throw new LockstepError(
      'failed-precondition',
      `there are more than ${namesPerListResponseMax} names; list them in pages with after and limit`,
    );
  if (names.length === 0) throw new LockstepError('not-found', '');
  return names;
}
