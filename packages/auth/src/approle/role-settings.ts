import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, parseFields } from '@lockstep/contract/fields';
import { roleNameField } from '../roles/role-name.ts';
import type { AppRoleFact } from './facts.generated.ts';
import { appRoles } from './find-role.ts';
import { readRoleSettings } from './read-role.ts';
import { roleFields, type AppRoleFieldValues } from './role-fields.ts';
import { updateRole } from './write-role.ts';
import { roleIdExposure } from './inventory.ts';

type SettingName = keyof typeof roleFields;

/**
 * Endpoints that read, write or reset a single role field. Each row lists the subpath, the field name and an optional
 * deprecated name.
 */
const settings: readonly (readonly [path: string, ...names: readonly [SettingName, ...SettingName[]]])[] = [
  ['policies', 'token_policies', 'policies'],
  ['period', 'token_period', 'period'],
  ['token-ttl', 'token_ttl'],
  ['token-max-ttl', 'token_max_ttl'],
  ['token-num-uses', 'token_num_uses'],
  ['token-bound-cidrs', 'token_bound_cidrs'],
  ['bind-secret-id', 'bind_secret_id'],
  ['secret-id-bound-cidrs', 'secret_id_bound_cidrs'],
  ['bound-cidr-list', 'bound_cidr_list'],
  ['secret-id-num-uses', 'secret_id_num_uses'],
  ['secret-id-ttl', 'secret_id_ttl'],
];

const route = createRouteFactory<AppRoleFact>();
const nameFields = { role_name: roleNameField };
const emptyValues: AppRoleFieldValues = parseFields(roleFields, {}).values;

function getDefaultValue(name: SettingName): unknown {
  if (name === 'bind_secret_id') return true;
  return roleFields[name].type === 'list' ? [] : 0;
}

function readRoute(path: string, names: readonly SettingName[]): Route<AppRoleFact> {
  return route.harmless({
    operation: 'read',
    path: `role/:role_name/${path}`,
    restrictedBy: ['role/:role_name'],
    summary: `Read a role's ${names[0]}`,
    fields: nameFields,
    handle: (call, fields) => readRoleSettings(call, fields, names),
  });
}

function writeRoute(path: string, names: readonly SettingName[]): Route<AppRoleFact> {
  const own = Object.fromEntries(names.map((name) => [name, roleFields[name]]));
  return route.reviewed({
    operation: 'write',
    path: `role/:role_name/${path}`,
    restrictedBy: ['role/:role_name'],
    summary: `Update a role's ${names[0]}`,
    fields: { ...own, ...nameFields },
    handle: (call, fields: FieldValues<typeof nameFields>) => {
      const given: AppRoleFieldValues & FieldValues<typeof nameFields> = { ...emptyValues, ...fields };
      // As in Vault, only a delete request removes this restriction.
      const clearsCidrs = (given.secret_id_bound_cidrs ?? given.bound_cidr_list)?.length === 0;
      if (clearsCidrs || names.every((name) => given[name] === undefined))
        throw new LockstepError('invalid-input', `missing ${names[0]}`);
      return updateRole(call, given);
    },
  });
}

function deleteRoute(path: string, names: readonly [SettingName, ...SettingName[]]): Route<AppRoleFact> {
  return route.reviewed({
    operation: 'delete',
    path: `role/:role_name/${path}`,
    restrictedBy: ['role/:role_name'],
    summary: `Reset a role's ${names[0]}`,
    fields: nameFields,
    handle: (call, fields) =>
      appRoles.find(call.state, fields.role_name) === undefined
        ? { reply: {} }
        : updateRole(call, { ...emptyValues, [names[0]]: getDefaultValue(names[0]), ...fields }),
  });
}

export const roleSettingRoutes: readonly Route<AppRoleFact>[] = [
  // Reading a role does not return its role ID, so a rule on the role does not bind this route.
  { ...readRoute('role-id', ['role_id']), restrictedBy: [], exposes: roleIdExposure },
  writeRoute('role-id', ['role_id']),
  readRoute('local-secret-ids', ['local_secret_ids']),
  ...settings.flatMap(([path, ...names]) =>
    [readRoute(path, names), writeRoute(path, names), deleteRoute(path, names)].map((one) =>
      path === 'bound-cidr-list' ? { ...one, aliasOf: 'role/:role_name/secret-id-bound-cidrs' } : one,
    ),
  ),
];
