import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { accessorPrefix } from './keys.ts';
import { listedAccessorsMax } from './limits.ts';

/**
 * Lists accessors in byte order, including those of expired tokens that are not yet deleted. Throws if the list is
 * empty or exceeds the limit.
 */
export async function listAccessors(call: Call, page: PageRequest): Promise<readonly string[]> {
  const accessors = await listPage(call.state, accessorPrefix(call.namespace.id), page, listedAccessorsMax);
  if (accessors.length === 0) throw new LockstepError('not-found', '');
  return accessors;
}
