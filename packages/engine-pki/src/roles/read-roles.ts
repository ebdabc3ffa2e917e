import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { buildDeletion } from '@lockstep/contract/read-set';
import { roleKey, rolePrefix } from '../keys.ts';
import { roleNameField } from './role-fields.ts';
import { buildListReply, pageFields, type PaginationParams, readStorageKeyPage } from '../certificates/list-page.ts';
import { type PkiFact, roleCodec } from '../facts.generated.ts';
import { formatRole } from './write-role.ts';

const route = createRouteFactory<PkiFact>();

export const readRoleRoutes: readonly Route<PkiFact>[] = [
  route.harmless({ operation: 'list', path: 'roles', summary: 'List roles', fields: pageFields, handle: listRoles }),
  route.harmless({
    operation: 'read',
    path: 'roles/:name',
    summary: 'Read a role',
    fields: { name: roleNameField },
    handle: readRole,
  }),
];

export const deleteRoleRoute: Route<PkiFact> = route.reviewed({
  operation: 'delete',
  path: 'roles/:name',
  summary: 'Delete a role',
  fields: { name: roleNameField },
  handle: deleteRole,
});

function readRole(call: Call, { name }: { readonly name: string }): Decision<PkiFact> {
  const bytes = call.state.get(roleKey(name));
  if (bytes === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatRole(roleCodec.decode(bytes)) } };
}

/** Deletes a role and keeps its certificates. Succeeds if the role does not exist. */
function deleteRole(call: Call, { name }: { readonly name: string }): Decision<PkiFact> {
  return buildDeletion(call.state.get(roleKey(name)) === undefined ? [] : [{ type: 'roleDeleted', name }]);
}

async function listRoles(call: Call, page: PaginationParams): Promise<Decision<PkiFact>> {
  return buildListReply(await readStorageKeyPage(call.state, rolePrefix, page), (rest) => rest);
}
