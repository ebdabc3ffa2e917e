import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, listField, textField, refuseNull } from '@lockstep/contract/fields';
import { showOnlyIf } from '@lockstep/contract/form-hints';
import type { JsonObject } from '@lockstep/contract/json';
import { buildDeletion } from '@lockstep/contract/read-set';
import { parseStoredTokenSettings, tokenSettingFields, updateTokenSettings } from '@lockstep/contract/token-settings';
import { generateUuid } from '@lockstep/contract/uuid';
import { createRoleReader, type RoleReader } from '../roles/find-role.ts';
import {
  formatTokenSettingsWithLegacyNames,
  legacyTokenFields,
  listLegacyFieldNamesInUse,
  resolveLegacyFields,
} from '../roles/legacy-token-fields.ts';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { tokenFormFields } from '../roles/token-form-fields.ts';
import { parsePrincipalArn } from './arn.ts';
import { isWildcardArn } from './bound-principals.ts';
import { type AwsFact, type AwsRole, awsRoleCodec } from './facts.generated.ts';
import { lookUpPrincipal } from './iam-lookup.ts';
import { arnLengthMax } from './limits.ts';
import { replyWithRole } from '../roles/restore-bindings.ts';

/** Maximum bound principals per role. Writing the role can take one IAM call for each. */
const principalsPerRoleMax = 256;
/** Maximum concurrent IAM calls while a role is written. IAM throttles at a low rate. */
const concurrentLookupsMax = 4;

export const awsRoles: RoleReader<AwsRole> = createRoleReader(awsRoleCodec);

const roleFields = {
  ...tokenSettingFields,
  ...legacyTokenFields,
  role: roleNameField,
  auth_type: textField({
    description: 'Must be iam; the EC2 method is not implemented',
    creationDefault: { value: 'iam' },
  }),
  bound_iam_principal_arn: listField({
    description: 'ARNs of the allowed IAM users and roles, each with an optional trailing * wildcard',
    max: principalsPerRoleMax,
    elementMax: arnLengthMax,
  }),
  resolve_aws_unique_ids: booleanField({
    immutable: 'once-true',
    description: 'Bind to the unique IDs of the principals, so that a recreated one is not admitted; defaults to true',
    creationDefault: { value: true },
  }),
  imported_role_id: refuseNull(
    textField({ description: 'The role_id of a role from another server; requires sudo', max: 128 }),
  ),
  imported_principal_ids: refuseNull(
    listField({
      description: 'The bound_iam_principal_id of a role from another server, instead of a lookup; requires sudo',
      max: principalsPerRoleMax,
      elementMax: 128,
    }),
  ),
};

const route = createRouteFactory<AwsFact>();
const nameFields = { role: roleNameField };

export const roleRoutes: readonly Route<AwsFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'role',
    summary: 'List roles',
    fields: paginationFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }),
  }),
  route.harmless({
    operation: 'list',
    path: 'roles',
    aliasOf: 'role',
    summary: 'List roles',
    fields: paginationFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'role/:role',
    summary: 'Create or update a role',
    fields: roleFields,
    exists: (call, { role }) => awsRoles.find(call.state, role) !== undefined,
    form: {
      update: 'merge',
      common: ['bound_iam_principal_arn', 'resolve_aws_unique_ids', ...tokenFormFields],
      properties: showOnlyIf('resolve_aws_unique_ids', ['true'], ['imported_principal_ids']),
    },
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:role',
    summary: 'Read a role',
    fields: nameFields,
    handle: (call, { role }) => replyWithRole(call, role, formatRole(awsRoles.require(call.state, role))),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:role',
    summary: 'Delete a role',
    fields: nameFields,
    handle: (call, { role }) =>
      buildDeletion(awsRoles.find(call.state, role) === undefined ? [] : [{ type: 'roleDeleted', name: role }]),
  }),
];

type RoleRequest = FieldValues<typeof roleFields>;

/** Creates a role, or updates the supplied fields of an existing one. */
async function writeRole(call: Call, fields: RoleRequest): Promise<Decision<AwsFact>> {
  const before = awsRoles.find(call.state, fields.role);
  validateRequest(call, fields, before);
  const principalArns = fields.bound_iam_principal_arn ?? before?.principalArns ?? [];
  if (principalArns.length === 0)
    throw new LockstepError('invalid-input', 'at least one bound parameter should be specified on the role', {
      field: 'bound_iam_principal_arn',
    });
  const role: AwsRole = {
    name: fields.role.toLowerCase(),
    roleId: fields.imported_role_id || (before?.roleId ?? generateUuid(call.random)),
    principalArns,
    principalIds: [],
    resolvesUniqueIds: fields.resolve_aws_unique_ids ?? before?.resolvesUniqueIds ?? true,
    tokenSettings: updateTokenSettings(parseStoredTokenSettings(before?.tokenSettings), resolveLegacyFields(fields)),
    legacyFieldNames: listLegacyFieldNamesInUse(before?.legacyFieldNames ?? [], fields),
  };
  const warnings = principalArns.flatMap((arn) => describeUnmatchableArn(arn, role) ?? []);
  const principalIds = role.resolvesUniqueIds ? await selectPrincipalIds(call, { fields, before }, principalArns) : [];
  return { facts: [{ type: 'roleWritten', ...role, principalIds }], reply: warnings.length === 0 ? {} : { warnings } };
}

function validateRequest(call: Call, fields: RoleRequest, before: AwsRole | undefined): void {
  if ((fields.auth_type || 'iam') !== 'iam')
    throw fieldError('auth_type', 'must be iam: the EC2 method is not implemented; bind the IAM role of the instances');
  if (before?.resolvesUniqueIds === true && fields.resolve_aws_unique_ids === false)
    throw new LockstepError('invalid-input', 'changing resolve_aws_unique_ids from true to false is not allowed');
  // A role ID selects an entity and its policies, and a unique ID selects a principal that the ACL has not seen.
  const isImport = (fields.imported_role_id ?? '') !== '' || (fields.imported_principal_ids ?? []).length > 0;
  if (isImport && call.caller?.hasSudo !== true)
    throw new LockstepError('denied', 'imported_role_id and imported_principal_ids require the sudo capability', {
      subcode: 'policy',
    });
}

/** Returns a warning for an ARN that Vault accepts, although it admits no principal. */
function describeUnmatchableArn(arn: string, { resolvesUniqueIds }: AwsRole): string | undefined {
  if (arn.includes('*'))
    return isWildcardArn(arn)
      ? undefined
      : `"${arn}" matches no principal: a wildcard must follow a prefix and come last`;
  if (resolvesUniqueIds || /^arn:[^:]+:iam::\d{12}:(?:user|role)\/[^/]+$/.test(arn)) return undefined;
  return `"${arn}" matches no principal: without resolve_aws_unique_ids, give the ARN of a user or role without its path`;
}

/** Resolves the ARNs only when they are written, so that another update does not bind a recreated principal. */
async function selectPrincipalIds(
  call: Call,
  { fields, before }: { readonly fields: RoleRequest; readonly before: AwsRole | undefined },
  arns: readonly string[],
): Promise<readonly string[]> {
  const { imported_principal_ids: imported = [] } = fields;
  if (imported.length > 0) return imported;
  if (before?.resolvesUniqueIds === true && fields.bound_iam_principal_arn === undefined) return before.principalIds;
  const exact = arns.filter((arn) => !arn.endsWith('*'));
  const ids: string[] = [];
  for (let start = 0; start < exact.length; start += concurrentLookupsMax) {
    const batch = exact.slice(start, start + concurrentLookupsMax);
    ids.push(...(await Promise.all(batch.map((arn) => resolveUniqueId(call, arn)))));
  }
  return ids;
}

async function resolveUniqueId(call: Call, arn: string): Promise<string> {
  const principal = parsePrincipalArn(arn);
  if (principal === undefined || principal.session !== undefined)
    throw fieldError('bound_iam_principal_arn', `must list ARNs of IAM users or roles, not "${arn}"`);
  try {
    return (await lookUpPrincipal(call, principal)).uniqueId;
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    throw new LockstepError(error.code, `unable to resolve ARN "${arn}" to internal ID: ${error.message}`);
  }
}

/** Vault's EC2 settings with their unset values. Clients such as Terraform expect them in every role. */
const unsetEc2Settings: JsonObject = {
  allow_instance_migration: false,
  bound_account_id: [],
  bound_ami_id: [],
  bound_ec2_instance_id: null,
  bound_iam_instance_profile_arn: [],
  bound_iam_role_arn: [],
  bound_region: [],
  bound_subnet_id: [],
  bound_vpc_id: [],
  disallow_reauthentication: false,
  inferred_aws_region: '',
  inferred_entity_type: '',
  role_tag: '',
};

function formatRole(role: AwsRole): JsonObject {
  return {
    ...unsetEc2Settings,
    auth_type: 'iam',
    bound_iam_principal_arn: role.principalArns,
    bound_iam_principal_id: role.principalIds,
    resolve_aws_unique_ids: role.resolvesUniqueIds,
    role_id: role.roleId,
    ...formatTokenSettingsWithLegacyNames(parseStoredTokenSettings(role.tokenSettings), role.legacyFieldNames),
  };
}
