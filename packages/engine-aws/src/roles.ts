import { aliasField, replacingField } from '@lockstep/contract/canonical';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldSpec,
  type FieldValues,
  listField,
  mapField,
  refuseNull,
  textField,
} from '@lockstep/contract/fields';
import type { Json } from '@lockstep/contract/json';
import { listPageFields } from '@lockstep/contract/list-page';
import { buildDeletion } from '@lockstep/contract/read-set';
import { Secret } from '@lockstep/contract/secret';
import { usernameHmacSecretStorageKey } from '@lockstep/username-template/keys';
import { type AwssecretsFact, type Role, roleCodec, type Tag } from './facts.generated.ts';
import { rolePrefix } from './keys.ts';
import { arnLengthMax, policyDocumentLengthMax } from './limits.ts';
import { listNames, nameField } from './names.ts';
import { findRole } from './records.ts';

/** Maximum policies, groups or tags of a role. A policy or group takes one call to IAM, which allows 20 and 10. */
const attachmentsMax = 50;

/** The type of a role that was written with `policy`. */
export const pathSelectedType = 'iam_user,federation_token';

const credentialType = textField({
  description: 'Kind of credential; required for a new role',
  oneOf: ['iam_user', 'assumed_role', 'federation_token'],
  refusesEmpty: true,
});
const credentialTypeField: FieldSpec<string | undefined> = {
  ...credentialType,
  isCommaSeparated: true,
  parse: (field, raw) => {
    // An import and a cluster file write what they have read.
    if (raw === pathSelectedType) return raw;
    if (raw === 'session_token')
      throw fieldError(field, `${raw} is not implemented; use assumed_role, which also returns temporary credentials`);
    return credentialType.parse(field, raw);
  },
};
// A session without these policies has all permissions of the assumed role.
const attachments = { max: attachmentsMax, elementMax: arnLengthMax, ifAllBlank: 'refuse' } as const;

const roleFields = {
  name: nameField,
  credential_type: credentialTypeField,
  policy_arns: listField({ description: 'Managed policies of the user, or that limit the session', ...attachments }),
  policy_document: textField({
    description: 'Inline policy in JSON of the user, or that limits the session',
    max: policyDocumentLengthMax,
    display: 'multiline',
  }),
  iam_groups: listField({ description: 'Groups of the user, or whose policies limit the session', ...attachments }),
  iam_tags: mapField({ description: 'Tags of the user' }),
  user_path: textField({ description: 'Path of the user; defaults to /' }),
  permissions_boundary_arn: textField({ description: 'Permissions boundary of the user', max: arnLengthMax }),
  role_arns: listField({ description: 'IAM roles that a caller may assume', elementMax: arnLengthMax }),
  default_sts_ttl: durationField({ description: 'Lifetime of a session; defaults to one hour' }),
  max_sts_ttl: durationField({
    description: "Longest session that a caller may request; defaults to the mount's maximum",
  }),
  session_tags: mapField({ description: 'Tags of the session' }),
  external_id: textField({ description: "External ID that the IAM role's trust policy requires" }),
  policy: aliasField(
    'policy_document',
    replacingField(
      textField({
        description: 'Legacy: inline policy of IAM users at creds/ and federation tokens at sts/',
        max: policyDocumentLengthMax,
        display: 'hidden',
      }),
    ),
  ),
  arn: replacingField(
    textField({
      description: 'Legacy: a managed policy of IAM users, or an IAM role to assume',
      max: arnLengthMax,
      display: 'hidden',
    }),
  ),
  set_source_identity: refuseNull(
    booleanField({
      description: "Name the session and its source identity after the caller's entity; needs sts:SetSourceIdentity",
    }),
  ),
};

const route = createRouteFactory<AwssecretsFact>();
const named = { name: nameField };

export const roleRoutes: readonly Route<AwssecretsFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'roles',
    summary: 'List roles',
    fields: listPageFields,
    handle: listNames(rolePrefix),
  }),
  route.reviewed({
    operation: 'write',
    path: 'roles/:name',
    summary: 'Create or update a role',
    fields: roleFields,
    form: {
      noun: 'role',
      update: 'merge',
      common: ['credential_type', 'role_arns', 'policy_arns', 'policy_document'],
      actions: [{ title: 'Generate credentials', method: 'GET', path: 'creds/{name}' }],
    },
    handle: writeRole,
  }),
  route.harmless({ operation: 'read', path: 'roles/:name', summary: 'Read a role', fields: named, handle: readRole }),
  route.reviewed({
    operation: 'delete',
    path: 'roles/:name',
    summary: 'Delete a role; its leases remain',
    fields: named,
    handle: (_call, { name }) => buildDeletion([{ type: 'roleDeleted', name }]),
  }),
];

/** Creates a role, or updates the supplied fields. */
function writeRole(call: Call, fields: FieldValues<typeof roleFields>): Decision<AwssecretsFact> {
  const legacy = parseLegacyRole(fields);
  const before = findRole(call.state, fields.name) ?? roleCodec.initial;
  const role: Role = legacy ?? {
    name: fields.name,
    credentialType: fields.credential_type ?? before.credentialType,
    policyArns: fields.policy_arns ?? before.policyArns,
    policyDocument:
      fields.policy_document === undefined ? before.policyDocument : compactPolicy(fields.policy_document),
    iamGroups: fields.iam_groups ?? before.iamGroups,
    iamTags: parseTags('iam_tags', fields.iam_tags) ?? before.iamTags,
    userPath: fields.user_path ?? before.userPath,
    permissionsBoundaryArn: fields.permissions_boundary_arn ?? before.permissionsBoundaryArn,
    roleArns: fields.role_arns ?? before.roleArns,
    defaultStsTtlSeconds: fields.default_sts_ttl ?? before.defaultStsTtlSeconds,
    maxStsTtlSeconds: fields.max_sts_ttl ?? before.maxStsTtlSeconds,
    sessionTags: parseTags('session_tags', fields.session_tags) ?? before.sessionTags,
    externalId: fields.external_id ?? before.externalId,
    setsSourceIdentity: fields.set_source_identity ?? before.setsSourceIdentity,
    isLegacy: false,
  };
  validateRole(role);
  // A snapshot that has the role must also have the secret, so that it recognizes the users that are created later.
  const needsSecret =
    role.credentialType.includes('iam_user') && call.state.get(usernameHmacSecretStorageKey) === undefined;
  const secrets = needsSecret ? [{ type: 'tagSecretGenerated', secret: new Secret(call.random(32)) } as const] : [];
  const warnings = [
    'arn and policy are legacy fields; set credential_type, with role_arns, policy_arns or policy_document',
  ];
  return { facts: [{ type: 'roleWritten', ...role }, ...secrets], reply: legacy ? { warnings } : {} };
}

/**
 * Returns the role for the fields of Vault before version 0.11, if the request has one. It replaces the stored role.
 */
function parseLegacyRole({ name, policy, arn, ...others }: FieldValues<typeof roleFields>): Role | undefined {
  const text = policy || arn;
  if (!text) return undefined;
  const field = policy ? 'policy' : 'arn';
  const other = Object.entries({ ...others, arn: policy && arn }).find(([, value]) =>
    typeof value === 'object' ? Object.keys(value).length > 0 : value,
  );
  if (other !== undefined)
    throw fieldError(field, `cannot be combined with ${other[0]}; use policy_document, policy_arns or role_arns`);
  const role = { ...roleCodec.initial, name, isLegacy: true };
  if (policy) return { ...role, credentialType: pathSelectedType, policyDocument: compactPolicy(policy, field) };
  const kind = /^arn:[^:]+:iam:[^:]*:[^:]*:(role|policy)\/./.exec(text)?.[1];
  if (kind === 'role') return { ...role, credentialType: 'assumed_role', roleArns: [text] };
  if (kind === 'policy') return { ...role, credentialType: 'iam_user', policyArns: [text] };
  throw fieldError(field, 'must be the ARN of an IAM role or a managed policy');
}

function validateRole(role: Role): void {
  if (role.credentialType === '')
    throw fieldError('credential_type', 'is required: iam_user, assumed_role or federation_token');
  const requireType = (types: readonly string[], fields: object): void => {
    const given = Object.entries(fields).find(([, value]) => value);
    if (given !== undefined && !types.some((type) => role.credentialType.includes(type)))
      throw fieldError(given[0], `needs the credential_type ${types.join(' or ')}`);
  };
  requireType(['iam_user'], { user_path: role.userPath, permissions_boundary_arn: role.permissionsBoundaryArn });
  requireType(['assumed_role'], {
    role_arns: role.roleArns.length,
    session_tags: role.sessionTags.length,
    external_id: role.externalId,
    set_source_identity: role.setsSourceIdentity,
  });
  requireType(['assumed_role', 'federation_token'], {
    default_sts_ttl: role.defaultStsTtlSeconds,
    max_sts_ttl: role.maxStsTtlSeconds,
  });
  if (role.maxStsTtlSeconds > 0 && role.defaultStsTtlSeconds > role.maxStsTtlSeconds)
    throw fieldError('default_sts_ttl', 'must be at most max_sts_ttl');
  if (!/^(?:\/(?:[!-~]{0,510}\/)?)?$/.test(role.userPath))
    throw fieldError('user_path', 'must start and end with "/", and have at most 512 visible ASCII characters');
  if (!/^(?:arn:[^:]+:iam:[^:]*:[^:]*:policy\/.+)?$/.test(role.permissionsBoundaryArn))
    throw fieldError('permissions_boundary_arn', 'must be the ARN of a managed policy');
}

/** Removes the white space between JSON's tokens. Numbers and the order of keys stay as they are. */
function compactPolicy(text: string, field = 'policy_document'): string {
  try {
    if (text !== '') JSON.parse(text);
  } catch (cause) {
    throw fieldError(field, 'must be valid JSON', { cause });
  }
  return text.replaceAll(/("(?:[^"\\]|\\.)*")|\s+/g, '$1');
}

function parseTags(field: string, tags: { readonly [key: string]: string } | undefined): readonly Tag[] | undefined {
  const list = tags && Object.entries(tags).map(([key, value]) => ({ key, value }));
  if (list !== undefined && list.length > attachmentsMax)
    throw fieldError(field, `must have at most ${attachmentsMax} keys`);
  return list;
}

function readRole(call: Call, { name }: { readonly name: string }): Decision<AwssecretsFact> {
  const role = findRole(call.state, name);
  if (role === undefined) throw new LockstepError('not-found', '');
  const formatList = (list: readonly string[]): Json => (list.length === 0 ? null : list);
  const formatTags = (tags: readonly Tag[]): Json =>
    tags.length === 0 ? null : Object.fromEntries(tags.map(({ key, value }) => [key, value]));
  const data = {
    credential_type: role.credentialType,
    policy_arns: formatList(role.policyArns),
    policy_document: role.policyDocument,
    iam_groups: formatList(role.iamGroups),
    iam_tags: formatTags(role.iamTags),
    user_path: role.userPath,
    permissions_boundary_arn: role.permissionsBoundaryArn,
    role_arns: formatList(role.roleArns),
    default_sts_ttl: role.defaultStsTtlSeconds,
    max_sts_ttl: role.maxStsTtlSeconds,
    session_tags: formatTags(role.sessionTags),
    external_id: role.externalId,
    mfa_serial_number: '',
    set_source_identity: role.setsSourceIdentity,
  };
  return { reply: { data } };
}
