// The identity store, mounted at identity/. It maps logins from all auth methods to entities and groups.
import { type Call, defineEngine, type Engine, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { aliasRoutes } from './alias-routes.ts';
import { apply } from './apply.ts';
import { entityRoutes } from './entity-routes.ts';
import { type IdentityFact, identityFacts } from './facts.generated.ts';
import { groupRoutes } from './group-routes.ts';
import { keyRoutes } from './oidc/key-routes.ts';
import { roleRoutes } from './oidc/role-routes.ts';
import { rotateDue } from './oidc/signing-keys.ts';
import { tokenRoutes } from './oidc/token-routes.ts';
import { aliasKnownAs, entityNamed, groupNamed, readAlias, readEntity, readGroup } from './read-identity.ts';
import { entityReply, groupReply } from './replies.ts';

const route = routesOf<IdentityFact>();
const lookupFields = {
  id: textField({ description: 'ID of the entity or group', default: '' }),
  name: textField({ description: 'Name of the entity or group', default: '' }),
  alias_id: textField({ description: 'ID of an alias', default: '' }),
  alias_name: textField({ description: 'Name of an alias; requires alias_mount_accessor', default: '' }),
  alias_mount_accessor: textField({ description: 'Accessor of the alias\'s auth mount', default: '' }),
};
type Named = { readonly [K in keyof typeof lookupFields]: string };

/** Resolves lookup criteria to an entity or group ID. */
function meant(call: Call, by: Named, isOfGroup: boolean): string | undefined {
  if (by.id !== '') return by.id;
  if (by.name !== '') return (isOfGroup ? groupNamed(call.state, by.name) : entityNamed(call.state, by.name))?.id;
  if (by.alias_id !== '') return readAlias(call.state, by.alias_id)?.ownerId;
  if (by.alias_name === '' || by.alias_mount_accessor === '')
    throw new LockstepError(
      'invalid-input',
      'id, name, alias_id, or alias_name with alias_mount_accessor must be given',
    );
  return aliasKnownAs(call.state, {
    name: by.alias_name,
    mountAccessor: by.alias_mount_accessor,
    isGroupAlias: isOfGroup,
  })?.ownerId;
}

export const identity: Engine = defineEngine<IdentityFact>({
  kind: 'identity',
  description: 'identity store',
  facts: identityFacts,
  routes: [
    ...entityRoutes,
    ...aliasRoutes,
    ...groupRoutes,
    ...keyRoutes,
    ...roleRoutes,
    ...tokenRoutes,
    route({
      operation: 'write',
      path: 'lookup/entity',
      summary: 'Look up an entity',
      fields: lookupFields,
      handle: (call, by) => {
        const found = readEntity(call.state, meant(call, by, false) ?? '');
        return { reply: found === undefined ? {} : { data: entityReply(call, found) } };
      },
    }),
    route({
      operation: 'write',
      path: 'lookup/group',
      summary: 'Look up a group',
      fields: lookupFields,
      handle: async (call, by) => {
        const found = readGroup(call.state, meant(call, by, true) ?? '');
        return { reply: found === undefined ? {} : { data: await groupReply(call, found) } };
      },
    }),
  ],
  apply,
  due: rotateDue,
});
