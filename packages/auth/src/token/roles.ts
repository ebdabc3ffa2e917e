import type { Call, Decision, Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldValues, listField, textField } from '@lockstep/contract/fields';
import { type JsonObject, nullIfEmpty } from '@lockstep/contract/json';
import {
  updateTokenSettings,
  parseStoredTokenSettings,
  formatTokenSettings,
  tokenSettingFields,
} from '@lockstep/contract/token-settings';
import { aliasField } from '@lockstep/contract/canonical';
import { encodeNamespaceId } from '@lockstep/contract/ids';
import { createBuiltInRouteFactory } from '@lockstep/contract/built-in-route';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { createTokenFields } from './create-fields.ts';
import { createToken } from './create-token.ts';
import { type TokenFact, type TokenRole, tokenRoleCodec } from './facts.generated.ts';
import { tokenRoleStorageKey, rolePrefix } from './keys.ts';
import type { TokenEngineRuntime } from './token-runtime.ts';
import { toSortedNames } from '../roles/sorted-names.ts';
import { sourcesFactVersion } from '@lockstep/contract/login-source';
import { requireAllowList } from './deny-list.ts';

/** Maximum length of a token role name. */
const roleNameLengthMax = 128;
/** Maximum roles in a list response without `limit`. A longer list is refused. */
const rolesListedMax = 10_000;

const route = createBuiltInRouteFactory<TokenFact>();
const name = textField({ description: 'Name of the role', required: true, max: roleNameLengthMax });
const { token_ttl: _ttl, token_max_ttl: _max, token_policies: _policies, ...tokenSettings } = tokenSettingFields;
/** The fields of a request that writes a token role. */
export const tokenRoleFields = {
  role_name: name,
  allowed_policies: listField({ grantsPolicies: 'choices', description: 'Policies that tokens may have' }),
  disallowed_policies: listField({
    grantsPolicies: 'indirect',
    description: 'Policies that tokens must not have; needs allowed_policies or allowed_policies_glob',
  }),
  allowed_policies_glob: listField({ grantsPolicies: 'indirect', description: 'Glob patterns for allowed policies' }),
  disallowed_policies_glob: listField({
    grantsPolicies: 'indirect',
    description: 'Glob patterns for disallowed policies',
  }),
  orphan: booleanField({ description: 'Create orphan tokens' }),
  renewable: booleanField({ description: 'Whether tokens can be renewed', creationDefault: { value: true } }),
  allowed_entity_aliases: listField({
    grantsPolicies: 'indirect',
    description: 'Allowed values of entity_alias, with * wildcards',
  }),
  path_suffix: textField({ description: 'Suffix appended to the creation path of tokens' }),
  period: aliasField('token_period', durationField({ description: 'Deprecated: use token_period' })),
  explicit_max_ttl: aliasField(
    'token_explicit_max_ttl',
    durationField({ description: 'Deprecated: use token_explicit_max_ttl' }),
  ),
  bound_cidrs: aliasField(
    'token_bound_cidrs',
    listField({ ifAllBlank: 'refuse', description: 'Deprecated: use token_bound_cidrs' }),
  ),
  ...tokenSettings,
  token_type: { ...tokenSettings.token_type, creationDefault: { value: 'default-service' }, emptyValue: '' },
};

/** Returns the named token role, or undefined if it does not exist. */
export function readRole(
  call: Pick<Call, 'state'> & { readonly namespace: Pick<Call['namespace'], 'id'> },
  role: string,
): TokenRole | undefined {
  const stored = call.state.get(tokenRoleStorageKey(call.namespace.id, role));
  return stored === undefined ? undefined : withLowerCasePolicies(tokenRoleCodec.decode(stored));
}

/** Lowercases the role's policy names, which are case-insensitive. */
function withLowerCasePolicies(role: TokenRole): TokenRole {
  const fold = (names: readonly string[]): readonly string[] => [...new Set(names.map((one) => one.toLowerCase()))];
  return {
    ...role,
    allowedPolicies: fold(role.allowedPolicies),
    disallowedPolicies: fold(role.disallowedPolicies),
    allowedGlobs: fold(role.allowedGlobs),
    disallowedGlobs: fold(role.disallowedGlobs),
  };
}

function writeRole(call: Call, input: FieldValues<typeof tokenRoleFields>): Decision<TokenFact> {
  if (!/^[\w.-]+$/.test(input.role_name))
    throw fieldError('role_name', 'may hold letters, digits, "_", "-" and "." only');
  const before = readRole(call, input.role_name);
  const role: TokenRole = {
    namespace: encodeNamespaceId(call.namespace.id),
    name: input.role_name,
    uid: before?.uid ?? (call.factVersion < sourcesFactVersion ? '' : call.random(8).toString('hex')),
    allowedPolicies: toSortedNames(input.allowed_policies) ?? before?.allowedPolicies ?? [],
    disallowedPolicies: toSortedNames(input.disallowed_policies) ?? before?.disallowedPolicies ?? [],
    allowedGlobs: toSortedNames(input.allowed_policies_glob) ?? before?.allowedGlobs ?? [],
    disallowedGlobs: toSortedNames(input.disallowed_policies_glob) ?? before?.disallowedGlobs ?? [],
    isOrphan: input.orphan ?? before?.isOrphan ?? false,
    isRenewable: input.renewable ?? before?.isRenewable ?? true,
    pathSuffix: input.path_suffix ?? before?.pathSuffix ?? '',
    allowedAliases:
      toSortedNames(input.allowed_entity_aliases?.map((alias) => alias.toLowerCase())) ?? before?.allowedAliases ?? [],
    tokenSettings: updateTokenSettings(parseStoredTokenSettings(before?.tokenSettings), {
      ...input,
      token_ttl: undefined,
      token_max_ttl: undefined,
      token_policies: undefined,
      token_period: input.token_period ?? input.period,
      token_explicit_max_ttl: input.token_explicit_max_ttl ?? input.explicit_max_ttl,
      token_bound_cidrs: input.token_bound_cidrs ?? input.bound_cidrs,
    }),
  };
  validateRole(role);
  requireAllowList(role, before);
  return { facts: [{ type: 'roleStored', ...role }], reply: {} };
}

function validateRole({ pathSuffix, tokenSettings: stored, isOrphan, isRenewable }: TokenRole): void {
  if (pathSuffix !== '' && !/^\w[\w.-]+\w$/.test(pathSuffix))
    throw new LockstepError(
      'invalid-input',
      'given role path suffix contains invalid characters; must match \\w[\\w-.]+\\w',
    );
  if (stored?.kind !== 'batch') return;
  const conflict = isOrphan ? (isRenewable ? 'renewable' : undefined) : 'non-orphan';
  if (conflict !== undefined)
    throw new LockstepError(
      'invalid-input',
      `'token_type' cannot be 'batch' when role is set to generate ${conflict} tokens`,
    );
}

function formatRole(role: TokenRole): JsonObject {
  const {
    token_ttl: _unset,
    token_max_ttl: _none,
    token_policies: _own,
    ...rest
  } = formatTokenSettings(parseStoredTokenSettings(role.tokenSettings));
  return {
    name: role.name,
    allowed_policies: role.allowedPolicies,
    disallowed_policies: role.disallowedPolicies,
    allowed_policies_glob: role.allowedGlobs,
    disallowed_policies_glob: role.disallowedGlobs,
    orphan: role.isOrphan,
    renewable: role.isRenewable,
    path_suffix: role.pathSuffix,
    allowed_entity_aliases: nullIfEmpty(role.allowedAliases),
    // Also return the deprecated field names, for clients that use them.
    period: rest['token_period'] ?? 0,
    explicit_max_ttl: rest['token_explicit_max_ttl'] ?? 0,
    ...(role.tokenSettings?.boundCidrs.length === 0 ? {} : { bound_cidrs: role.tokenSettings?.boundCidrs }),
    ...rest,
    ...(rest['token_type'] === 'default' ? { token_type: 'default-service' } : {}),
  };
}

/** Returns the routes that manage token roles and create tokens from them. */
export function roleRoutes(runtime: TokenEngineRuntime): readonly Route<TokenFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path: 'roles/:role_name',
      summary: 'Create or update a token role',
      fields: tokenRoleFields,
      exists: (call, input) => readRole(call, input.role_name) !== undefined,
      form: { update: 'merge', common: ['allowed_policies', 'orphan', 'renewable', 'token_period'] },
      handle: writeRole,
    }),
    route.harmless({
      operation: 'read',
      path: 'roles/:role_name',
      summary: 'Read a token role',
      fields: { role_name: name },
      handle: (call, input) => {
        const role = readRole(call, input.role_name);
        if (role === undefined) throw new LockstepError('not-found', '');
        return { reply: { data: formatRole(role) } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'roles',
      summary: 'List token roles',
      fields: listPageFields,
      handle: async (call, page) => {
        const keys = await listPage(call.state, rolePrefix(call.namespace.id), page, rolesListedMax);
        return { reply: { data: { keys } } };
      },
    }),
    route.reviewed({
      operation: 'delete',
      path: 'roles/:role_name',
      summary: 'Delete a token role, and end its tokens and their leases',
      fields: { role_name: name },
      handle: (call, input) => ({
        facts: [{ type: 'roleRemoved', name: input.role_name, namespace: encodeNamespaceId(call.namespace.id) }],
        reply: {},
      }),
    }),
    route.harmless({
      operation: 'write',
      path: 'create/:role_name',
      issues: 'token',
      summary: 'Create a token from a role',
      fields: { ...createTokenFields, role_name: name },
      onRepeat: 'supersede',
      handle: (call, input) => {
        const role = readRole(call, input.role_name);
        if (role === undefined) throw new LockstepError('invalid-input', `unknown role ${input.role_name}`);
        const suffix = role.pathSuffix === '' ? '' : `/${role.pathSuffix}`;
        const as = { isOrphan: false, path: `auth/token/create/${role.name}${suffix}`, role };
        return createToken(call, input, { mode: as, runtime });
      },
    }),
  ];
}
