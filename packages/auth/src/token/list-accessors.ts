import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { accessorPrefix } from './keys.ts';
import { listedAccessorsMax, listBatchSize } from './limits.ts';

/**
 * Lists accessors in byte order, including those of expired tokens that are not yet deleted. Throws if the list is
 * empty or exceeds the limit.
 */
export async function listAccessors(
  call: Call,
  page: { readonly after: string; readonly limit: number },
): Promise<readonly string[]> {
  const wanted = page.limit > 0 ? Math.min(page.limit, listedAccessorsMax) : listedAccessorsMax + 1;
  const prefix = accessorPrefix(call.namespace.id);
  const accessors: string[] = [];
  let from = page.after === '' ? prefix : `${prefix}${page.after}\0`;
  while (accessors.length < wanted) {
    const limit = Math.min(listBatchSize, wanted - accessors.length);
    const keys = await call.state.keys({ prefix, from, limit });
    accessors.push(...keys.map((key) => key.slice(prefix.length)));
    const last = keys.at(-1);
    if (last === undefined || keys.length < limit) break;
    from = `${last}\0`;
  }
  if (accessors.length > listedAccessorsMax) {
    throw new LockstepError(
      'failed-precondition',
      `there are more than ${listedAccessorsMax} accessors; list them in pages with after and limit`,
    );
  }
  if (accessors.length === 0) throw new LockstepError('not-found', '');
  return accessors;
}
