// Routes of the AppRole auth method. An application identifies itself with a role ID and authenticates with a secret
// ID.
import {
  type Call,
  type Decision,
  defineEngine,
  type Engine,
  type Route,
  createRouteFactory,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { trimmedField } from '@lockstep/contract/canonical';
import { aliasMetadataRule, ignoreVaultFields } from '@lockstep/contract/vault-fields';
import type { IssuedSecretId } from './facts.generated.ts';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { applyAppRoleFact } from './apply.ts';
import { destroySecretId, purgeSecretIds, purgeTimers } from './destroy-secret-ids.ts';
import { type AppRoleFact, appRoleFacts } from './facts.generated.ts';
import { secretIdStorageKey } from './keys.ts';
import { appRoles, findRoleByRoleId, readSalt, requireRole } from './find-role.ts';
import { findSecretIdByAccessor, findSecretId, formatSecretId } from './find-secret-id.ts';
import { importSecretIdsRoute } from './import-secret-ids.ts';
import { issueSecretId } from './issue-secret-id.ts';
import { accessorPrefix } from './keys.ts';
import { roleOrSecretIdLengthMax } from './limits.ts';
import { logIn, renewLogin } from './log-in.ts';
import { readRole } from './read-role.ts';
import { roleFields } from './role-fields.ts';
import { roleSettingRoutes } from './role-settings.ts';
import { secretIdAccessorField, secretIdField, secretIdFields } from './secret-id-fields.ts';
import { writeRole } from './write-role.ts';
import { tokenFormFields } from '../roles/token-form-fields.ts';
import { secretIdStore } from './credential-store.ts';
import { inventory } from './inventory.ts';

const route = createRouteFactory<AppRoleFact>();
const nameFields = { role_name: roleNameField };
const bySecretId = { ...nameFields, secret_id: secretIdField };
const byAccessor = { ...nameFields, secret_id_accessor: secretIdAccessorField };

interface BySecretId {
  readonly role_name: string;
  readonly secret_id: string;
}
interface ByAccessor {
  readonly role_name: string;
  readonly secret_id_accessor: string;
}

const roles: readonly Route<AppRoleFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'role',
    summary: 'List roles',
    fields: paginationFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'role/:role_name',
    summary: 'Create or update a role',
    fields: { ...roleFields, ...nameFields },
    exists: (call, fields) => appRoles.find(call.state, fields.role_name) !== undefined,
    form: {
      update: 'merge',
      common: [...tokenFormFields, 'secret_id_ttl', 'secret_id_num_uses'],
      actions: [
        { title: 'Show the role ID', method: 'GET', path: 'role/{name}/role-id' },
        { title: 'Generate a secret ID', method: 'POST', path: 'role/{name}/secret-id' },
      ],
    },
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:role_name',
    summary: 'Read a role',
    fields: nameFields,
    handle: readRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:role_name',
    summary: 'Delete a role and all its secret IDs',
    fields: nameFields,
    handle: (call, fields) => deleteRole(call, fields.role_name),
  }),
];

const secretIds: readonly Route<AppRoleFact>[] = [
  route.harmless({
    operation: 'write',
    path: 'role/:role_name/secret-id',
    issues: 'secret-id',
    summary: 'Generate a secret ID',
    fields: { ...secretIdFields, ...nameFields },
    onRepeat: 'supersede',
    handle: issueSecretId,
  }),
  route.harmless({
    operation: 'write',
    path: 'role/:role_name/custom-secret-id',
    issues: 'secret-id',
    restrictedBy: ['role/:role_name/secret-id'],
    summary: 'Register a custom secret ID',
    fields: { ...secretIdFields, ...bySecretId },
    onRepeat: 'supersede',
    handle: issueSecretId,
  }),
  route.harmless({
    operation: 'list',
    path: 'role/:role_name/secret-id',
    summary: 'List secret ID accessors',
    lockExemption: 'revocation',
    fields: { ...paginationFields, ...nameFields },
    handle: async (call, fields) => ({
      reply: {
        data: { keys: await listNames(call, accessorPrefix(requireRole(call.state, fields.role_name).uid), fields) },
      },
    }),
  }),
  route.harmless({
    operation: 'write',
    path: 'role/:role_name/secret-id/lookup',
    summary: 'Look up a secret ID',
    lockExemption: 'revocation',
    fields: bySecretId,
    handle: (call, fields) => lookUp(call, findBySecretId(call, fields)),
  }),
  route.harmless({
    operation: 'write',
    path: 'role/:role_name/secret-id-accessor/lookup',
    summary: 'Look up a secret ID by accessor',
    lockExemption: 'revocation',
    fields: byAccessor,
    handle: (call, fields) => lookUp(call, requireByAccessor(call, fields)),
  }),
  ...(['write', 'delete'] as const).flatMap((operation) => [
    route.reviewed({
      operation,
      path: 'role/:role_name/secret-id/destroy',
      summary: 'Destroy a secret ID',
      lockExemption: 'revocation',
      fields: bySecretId,
      allowedWhenDiskFull: true,
      isPriority: true,
      handle: (call, fields) => destroy(findBySecretId(call, fields)),
    }),
    route.reviewed({
      operation,
      path: 'role/:role_name/secret-id-accessor/destroy',
      summary: 'Destroy a secret ID by accessor',
      lockExemption: 'revocation',
      fields: byAccessor,
      allowedWhenDiskFull: true,
      isPriority: true,
      handle: (call, fields) => destroy(requireByAccessor(call, fields)),
    }),
  ]),
  route.reviewed({
    operation: 'write',
    path: 'tidy/secret-id',
    summary: 'Do nothing; expired secret IDs are deleted automatically',
    fields: {},
    handle: () => tidyDecision,
  }),
];

const login: Route<AppRoleFact> = route.harmless({
  operation: 'write',
  path: 'login',
  summary: 'Log in with a role ID and secret ID',
  fields: {
    role_id: {
      ...trimmedField(textField({ description: 'Role ID', default: '', max: roleOrSecretIdLengthMax })),
      isRequiredByHandler: true,
    },
    secret_id: { ...secretIdField, prompt: 'Secret ID' },
  },
  isPublic: true,
  findLoginRole: (state, { role_id: roleId = '' }) => {
    const salt = readSalt(state);
    return salt === undefined ? '' : (findRoleByRoleId(state, { salt, roleId })?.name ?? '');
  },
  handle: logIn,
});

function deleteRole(call: Call, name: string): Decision<AppRoleFact> {
  const role = appRoles.find(call.state, name);
  if (role === undefined) return { reply: {} };
  return { facts: [{ type: 'roleDeleted', name }], reply: {} };
}

function findBySecretId(call: Call, fields: BySecretId): IssuedSecretId | undefined {
  const role = requireRole(call.state, fields.role_name);
  if (fields.secret_id === '') throw new LockstepError('invalid-input', 'missing secret_id');
  return findSecretId(call, { role, secretId: fields.secret_id });
}

/**
 * Looks up a secret ID by accessor, or throws `not-found`. The error text matches Vault's, because clients depend on
 * it.
 */
function requireByAccessor(call: Call, fields: ByAccessor): IssuedSecretId {
  const role = requireRole(call.state, fields.role_name);
  if (fields.secret_id_accessor === '') throw new LockstepError('invalid-input', 'missing secret_id_accessor');
  const found = findSecretIdByAccessor(call, role, fields.secret_id_accessor);
  if (found === undefined)
    throw new LockstepError(
      'not-found',
      `failed to find accessor entry for secret_id_accessor: "${fields.secret_id_accessor}"`,
    );
  return found;
}

function lookUp(call: Call, found: IssuedSecretId | undefined): Decision<AppRoleFact> {
  return {
    reply: found === undefined ? {} : { data: formatSecretId(call, found), credentialAccessor: found.accessor },
  };
}

function destroy(found: IssuedSecretId | undefined): Decision<AppRoleFact> {
  return found === undefined ? { reply: {} } : destroySecretId(found);
}

const tidyDecision: Decision<AppRoleFact> = {
  reply: {
    http: { status: 202, headers: {} },
    warnings: ['Expired secret IDs are deleted automatically; there is nothing to tidy.'],
  },
};

export const approle: Engine = defineEngine<AppRoleFact>({
  class: 'auth',
  kind: 'approle',
  description: 'Application login with a role ID and secret ID',
  irreplaceableLists: { role: 'role IDs and secret IDs' },
  facts: appRoleFacts,
  inventory,
  standby: { ordinaryWrites: ['role/:role_name/secret-id', '*/custom-secret-id', '*/lookup', 'tidy/*', 'import/*'] },
  vaultFields: [ignoreVaultFields('secret-id', 'after limit'), aliasMetadataRule],
  routes: [...roles, ...roleSettingRoutes, ...secretIds, importSecretIdsRoute, login],
  apply: applyAppRoleFact,
  repeatsLostFact: (fact, state) =>
    fact.type === 'secretIdsDeleted' &&
    fact.hashes.some((hash) => state.get(secretIdStorageKey({ uid: fact.uid, hash })) !== undefined) &&
    // A purge continues until the role has no secret IDs, but the role still exists here.
    !fact.hasMore,
  credentials: secretIdStore,
  renew: renewLogin,
  workerSafeLogin: { mainThreadTasks: [] },
  due: purgeSecretIds,
  timers: purgeTimers,
});
