import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, listField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { buildDeletion } from '@lockstep/contract/read-set';
import { updateTokenSettings, parseStoredTokenSettings, tokenSettingFields } from '@lockstep/contract/token-settings';
import { type RoleReader, createRoleReader } from '../roles/find-role.ts';
import {
  listLegacyFieldNamesInUse,
  legacyTokenFields,
  formatTokenSettingsWithLegacyNames,
  resolveLegacyFields,
} from '../roles/legacy-token-fields.ts';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { tokenFormFields } from '../roles/token-form-fields.ts';
import { type KubernetesFact, type KubernetesRole, kubernetesRoleCodec } from './facts.generated.ts';
import { parseLabelSelector } from './namespace-selector.ts';
import { shouldUseDefaultAudiences } from './audience.ts';
import { replyWithRole } from '../roles/restore-bindings.ts';

/** Maximum bound service account names or namespaces per role. */
const boundNamesPerRoleMax = 256;
/** Maximum length of a label selector, enough for a few dozen expressions. */
const labelSelectorLengthMax = 8192;

export const kubernetesRoles: RoleReader<KubernetesRole> = createRoleReader(kubernetesRoleCodec);

const aliasNameSources: readonly string[] = ['serviceaccount_uid', 'serviceaccount_name'];

const roleFields = {
  ...tokenSettingFields,
  ...legacyTokenFields,
  name: roleNameField,
  bound_service_account_names: listField({
    description: 'Allowed service account names, with * wildcards',
    max: boundNamesPerRoleMax,
  }),
  bound_service_account_namespaces: listField({
    description: 'Allowed namespaces, with * wildcards',
    max: boundNamesPerRoleMax,
  }),
  bound_service_account_namespace_selector: textField({
    description: 'LabelSelector for additional allowed namespaces, in JSON or YAML',
    max: labelSelectorLengthMax,
  }),
  audience: textField({
    description: "Required token audience; by default, the API server's, lockstep, vault or openbao",
  }),
  alias_name_source: textField({
    description:
      'Source of the alias name: serviceaccount_uid, or serviceaccount_name to keep the alias when an account is recreated',
    creationDefault: { value: 'serviceaccount_uid' },
  }),
};

const route = createRouteFactory<KubernetesFact>();
const nameFields = { name: roleNameField };

export const roleRoutes: readonly Route<KubernetesFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'role',
    summary: 'List roles',
    fields: paginationFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'role/:name',
    summary: 'Create or update a role',
    fields: roleFields,
    exists: (call, { name }) => kubernetesRoles.find(call.state, name) !== undefined,
    form: {
      update: 'merge',
      common: ['bound_service_account_names', 'bound_service_account_namespaces', 'audience', ...tokenFormFields],
    },
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:name',
    summary: 'Read a role',
    fields: nameFields,
    handle: (call, { name }) => replyWithRole(call, name, formatRole(kubernetesRoles.require(call.state, name))),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:name',
    summary: 'Delete a role',
    fields: nameFields,
    handle: (call, { name }) =>
      buildDeletion(kubernetesRoles.find(call.state, name) === undefined ? [] : [{ type: 'roleDeleted', name }]),
  }),
];

/** Creates a role, or updates the supplied fields of an existing one. */
function writeRole(call: Call, fields: FieldValues<typeof roleFields>): Decision<KubernetesFact> {
  const before = kubernetesRoles.find(call.state, fields.name);
  const audience = fields.audience ?? before?.audience ?? '';
  const role: KubernetesRole = {
    name: before?.name ?? fields.name,
    accountNames: fields.bound_service_account_names ?? before?.accountNames ?? [],
    namespaces: fields.bound_service_account_namespaces ?? before?.namespaces ?? [],
    namespaceSelector: fields.bound_service_account_namespace_selector ?? before?.namespaceSelector ?? '',
    audience,
    usesDefaultAudiences: shouldUseDefaultAudiences(call, audience, before),
    aliasNameSource: (fields.alias_name_source ?? before?.aliasNameSource ?? '') || 'serviceaccount_uid',
    tokenSettings: updateTokenSettings(parseStoredTokenSettings(before?.tokenSettings), resolveLegacyFields(fields)),
    legacyFieldNames: listLegacyFieldNamesInUse(before?.legacyFieldNames ?? [], fields),
  };
  validateConstraints(role);
  return { facts: [{ type: 'roleWritten', ...role }], reply: {} };
}

function validateConstraints(role: KubernetesRole): void {
  const { accountNames, namespaces, namespaceSelector, aliasNameSource } = role;
  if (accountNames.length === 0)
    throw new LockstepError('invalid-input', '"bound_service_account_names" can not be empty');
  if (namespaceSelector !== '') parseLabelSelector('bound_service_account_namespace_selector', namespaceSelector);
  else if (namespaces.length === 0)
    throw new LockstepError(
      'invalid-input',
      '"bound_service_account_namespaces" can not be empty if "bound_service_account_namespace_selector" is not set',
    );
  // Reject `*` together with specific names. That is probably a mistake, because `*` allows every name.
  if ([accountNames, namespaces].some((names) => names.length > 1 && names.includes('*')))
    throw new LockstepError('invalid-input', 'can not mix "*" with values');
  if (!aliasNameSources.includes(aliasNameSource))
    throw fieldError('alias_name_source', `must be one of: ${aliasNameSources.join(', ')}`);
}

function formatRole(role: KubernetesRole): JsonObject {
  return {
    alias_name_source: role.aliasNameSource,
    ...(role.audience === '' ? {} : { audience: role.audience }),
    bound_service_account_names: role.accountNames,
    bound_service_account_namespaces: role.namespaces.length === 0 ? null : role.namespaces,
    bound_service_account_namespace_selector: role.namespaceSelector,
    ...formatTokenSettingsWithLegacyNames(parseStoredTokenSettings(role.tokenSettings), role.legacyFieldNames),
  };
}
