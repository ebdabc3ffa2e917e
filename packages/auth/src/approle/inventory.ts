import { hash } from 'node:crypto';
import { type EngineInventory, type Exposure, unknownTtl } from '@lockstep/contract/inventory';
import { rolePrefix } from '../roles/role-name.ts';
import { appRoles, findRoleByRoleId, readSalt } from './find-role.ts';
import { accessorIndexKey } from './keys.ts';

/** A role ID is a credential if its role needs no secret ID. */
export const roleIdExposure: Exposure = {
  kind: 'secret',
  field: 'role_name',
  prefix: rolePrefix,
  findTtlSeconds: (state, name) => (appRoles.find(state, name)?.needsSecretId === false ? unknownTtl : undefined),
};

export const inventory: EngineInventory = {
  findRevision: (state, name) => {
    const role = appRoles.find(state, name);
    return hash('sha256', role?.needsSecretId === false ? role.roleId : '', 'base64');
  },
  explainOtherAliases: () => undefined,
  findLogin: (state, roleId) => {
    const salt = readSalt(state);
    const role = salt && findRoleByRoleId(state, { salt, roleId });
    // A containment destroys the secret IDs.
    return role && { name: role.name, path: `role/${role.name}`, needsReplacement: !role.needsSecretId };
  },
  findRoleAlias: (state, name) => (/^[\w.-]{1,512}$/.test(name) ? appRoles.find(state, name)?.roleId : undefined),
  hasAccessor: (state, name, accessor) => {
    const role = appRoles.find(state, name);
    return role !== undefined && state.get(accessorIndexKey(role.uid, accessor)) !== undefined;
  },
};
