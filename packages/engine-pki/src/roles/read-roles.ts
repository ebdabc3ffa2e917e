import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { buildDeletion } from '@lockstep/contract/read-set';
import { roleKey, rolePrefix } from '../keys.ts';
import { buildListReply, type PaginationParams, readStorageKeyPage } from '../certificates/list-page.ts';
import { type PkiFact, roleCodec } from '../facts.generated.ts';
import { formatRole } from './write-role.ts';

export function readRole(call: Call, { name }: { readonly name: string }): Decision<PkiFact> {
  const bytes = call.state.get(roleKey(name));
  if (bytes === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatRole(roleCodec.decode(bytes)) } };
}

/** Deletes a role and keeps its certificates. Succeeds if the role does not exist. */
export function deleteRole(call: Call, { name }: { readonly name: string }): Decision<PkiFact> {
  return buildDeletion(call.state.get(roleKey(name)) === undefined ? [] : [{ type: 'roleDeleted', name }]);
}

export async function listRoles(call: Call, page: PaginationParams): Promise<Decision<PkiFact>> {
  return buildListReply(await readStorageKeyPage(call.state, rolePrefix, page), (rest) => rest);
}
