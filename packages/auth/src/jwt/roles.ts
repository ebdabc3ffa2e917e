import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { FieldValues } from '@lockstep/contract/fields';
import { type JsonObject, nullIfEmpty } from '@lockstep/contract/json';
import { sourcesFactVersion } from '@lockstep/contract/login-source';
import { buildDeletion } from '@lockstep/contract/read-set';
import { updateTokenSettings, parseStoredTokenSettings, type TokenSettings } from '@lockstep/contract/token-settings';
import { type RoleReader, createRoleReader } from '../roles/find-role.ts';
import {
  listLegacyFieldNamesInUse,
  formatTokenSettingsWithLegacyNames,
  resolveLegacyFields,
} from '../roles/legacy-token-fields.ts';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { tokenFormFields } from '../roles/token-form-fields.ts';
import { type ClaimMapping, type JwtFact, type JwtRole, jwtRoleCodec } from './facts.generated.ts';
import { getCallbackMode } from './flow-state.ts';
import { isNarrower } from './narrower-role.ts';
import { validatePolicyTemplates } from './policy-names.ts';
import { formatLeeway, roleFields, disabledLeewayValue } from './role-fields.ts';
import { requireRoleBinding } from './role-binding.ts';
import { replyWithRole } from '../roles/restore-bindings.ts';

/** Maximum length of a role's bound claims as JSON. They are compared at every login. */
export const boundClaimsLengthMax: number = 16 * 1024;
/** Maximum claim-to-metadata mappings per role. A token holds 64 metadata entries, and the role name uses one. */
const claimMappingsMax = 63;

export const jwtRoles: RoleReader<JwtRole> = createRoleReader(jwtRoleCodec);

const route = createRouteFactory<JwtFact>();
const nameFields = { name: roleNameField };

export const roleRoutes: readonly Route<JwtFact>[] = [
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
    exists: (call, { name }) => jwtRoles.find(call.state, name) !== undefined,
    form: {
      common: [
        'role_type',
        'user_claim',
        'bound_audiences',
        'allowed_redirect_uris',
        'bound_claims',
        ...tokenFormFields,
      ],
    },
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:name',
    summary: 'Read a role',
    fields: nameFields,
    handle: (call, { name }) => replyWithRole(call, name, formatRole(jwtRoles.require(call.state, name))),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:name',
    summary: 'Delete a role',
    fields: nameFields,
    handle: (call, { name }) =>
      buildDeletion(jwtRoles.find(call.state, name) === undefined ? [] : [{ type: 'roleDeleted', name }]),
  }),
];

type RoleValues = FieldValues<typeof roleFields>;

/** Creates a role, or updates the supplied fields of an existing one. */
function writeRole(call: Call, fields: RoleValues): Decision<JwtFact> {
  const found = jwtRoles.find(call.state, fields.name);
  const before = found ?? roleDefaults;
  const leeway = (given: number | undefined, former: number | undefined): number | undefined =>
    given === undefined ? former : given === disabledLeewayValue ? undefined : given;
  const fillsInPolicies = fields.token_policies_template_claims ?? before.usesPolicyTemplates;
  const role: JwtRole = {
    name: found?.name ?? fields.name,
    kind: fields.role_type ?? before.kind,
    boundAudiences: fields.bound_audiences ?? before.boundAudiences,
    boundSubject: fields.bound_subject ?? before.boundSubject,
    boundClaims: fields.bound_claims === undefined ? before.boundClaims : serializeBoundClaims(fields.bound_claims),
    matchesGlobs: fields.bound_claims_type === undefined ? before.matchesGlobs : fields.bound_claims_type === 'glob',
    claimMappings:
      fields.claim_mappings === undefined ? before.claimMappings : parseClaimMappings(fields.claim_mappings),
    userClaim: fields.user_claim ?? before.userClaim,
    isUserClaimPointer: fields.user_claim_json_pointer ?? before.isUserClaimPointer,
    groupsClaim: fields.groups_claim ?? before.groupsClaim,
    expirationLeeway: leeway(fields.expiration_leeway, before.expirationLeeway),
    notBeforeLeeway: leeway(fields.not_before_leeway, before.notBeforeLeeway),
    clockSkewLeeway: leeway(fields.clock_skew_leeway, before.clockSkewLeeway),
    scopes: fields.oidc_scopes ?? before.scopes,
    redirectUris: fields.allowed_redirect_uris ?? before.redirectUris,
    callbackMode: fields.callback_mode ?? before.callbackMode,
    pollSeconds: fields.poll_interval ?? before.pollSeconds,
    maxAgeSeconds: fields.max_age ?? before.maxAgeSeconds,
    tokenSettings: resolveTokenSettings(parseStoredTokenSettings(before.tokenSettings), fields, {
      usesPolicyTemplates: fillsInPolicies,
    }),
    legacyFieldNames: listLegacyFieldNamesInUse(before.legacyFieldNames, fields),
    usesPolicyTemplates: fillsInPolicies,
    isVerbose: fields.verbose_oidc_logging ?? before.isVerbose,
    wasNarrowed: before.wasNarrowed,
  };
  validateConstraints(role);
  requireRoleBinding(call.state, role, found);
  const wasNarrowed =
    role.wasNarrowed || (found !== undefined && call.factVersion >= sourcesFactVersion && isNarrower(role, found));
  const warnings = ['verbose_oidc_logging has no effect: tokens and claims are never logged'];
  return {
    facts: [{ type: 'roleWritten', ...role, wasNarrowed }],
    reply: fields.verbose_oidc_logging === true ? { warnings } : {},
  };
}

const roleDefaults: JwtRole = {
  ...jwtRoleCodec.initial,
  kind: 'oidc',
  callbackMode: 'client',
  expirationLeeway: 0,
  notBeforeLeeway: 0,
  clockSkewLeeway: 0,
};

/** Merges the role's token settings. Templated policy names are fully validated at login, after substitution. */
function resolveTokenSettings(
  before: TokenSettings,
  fields: FieldValues<typeof roleFields>,
  { usesPolicyTemplates: fillsInPolicies }: Pick<JwtRole, 'usesPolicyTemplates'>,
): TokenSettings {
  const given = resolveLegacyFields(fields);
  const names = given.token_policies ?? before.policies;
  if (!fillsInPolicies) return updateTokenSettings(before, { ...given, token_policies: names });
  validatePolicyTemplates(names);
  return {
    ...updateTokenSettings({ ...before, policies: [] }, { ...given, token_policies: undefined }),
    policies: names,
  };
}

function validateConstraints(role: JwtRole): void {
  if (role.userClaim === '') throw new LockstepError('invalid-input', 'a user claim must be defined on the role');
  const isBound =
    role.boundAudiences.length > 0 ||
    role.boundSubject !== '' ||
    role.boundClaims !== '' ||
    (role.tokenSettings?.boundCidrs ?? []).length > 0;
  if (role.kind === 'jwt' && !isBound)
    throw new LockstepError('invalid-input', 'must have at least one bound constraint when creating/updating a role');
  if (role.kind === 'oidc' && role.callbackMode !== 'device' && role.redirectUris.length === 0)
    throw new LockstepError(
      'invalid-input',
      "'allowed_redirect_uris' must be set if 'role_type' is 'oidc' or unspecified.",
    );
  if (!role.matchesGlobs || role.boundClaims === '') return;
  const bound: JsonObject = JSON.parse(role.boundClaims);
  const nonString = Object.values(bound)
    .flat()
    .find((value) => typeof value !== 'string');
  if (nonString !== undefined)
    throw fieldError('bound_claims', `must contain only strings if bound_claims_type is glob`);
}

function serializeBoundClaims(claims: JsonObject): string {
  const json = JSON.stringify(claims);
  if (json.length > boundClaimsLengthMax)
    throw fieldError('bound_claims', `must be at most ${boundClaimsLengthMax} characters of JSON`);
  return json === '{}' ? '' : json;
}

function parseClaimMappings(given: { readonly [claim: string]: string }): readonly ClaimMapping[] {
  const mappings = Object.entries(given).map(([claim, key]) => ({ claim, key }));
  if (mappings.length > claimMappingsMax)
    throw fieldError('claim_mappings', `must have at most ${claimMappingsMax} keys`);
  const keys = mappings.map(({ key }) => key);
  if (keys.includes('role'))
    throw new LockstepError('invalid-input', 'metadata key "role" is reserved and may not be a mapping destination');
  const duplicate = keys.find((key, at) => keys.indexOf(key) !== at);
  if (duplicate !== undefined)
    throw new LockstepError('invalid-input', `multiple keys are mapped to metadata key "${duplicate}"`);
  return mappings;
}

function formatRole(role: JwtRole): JsonObject {
  return {
    role_type: role.kind,
    bound_audiences: nullIfEmpty(role.boundAudiences),
    bound_subject: role.boundSubject,
    bound_claims: role.boundClaims === '' ? null : JSON.parse(role.boundClaims),
    bound_claims_type: role.matchesGlobs ? 'glob' : 'string',
    claim_mappings:
      role.claimMappings.length === 0
        ? null
        : Object.fromEntries(role.claimMappings.map(({ claim, key }) => [claim, key])),
    user_claim: role.userClaim,
    user_claim_json_pointer: role.isUserClaimPointer,
    groups_claim: role.groupsClaim,
    expiration_leeway: formatLeeway(role.expirationLeeway),
    not_before_leeway: formatLeeway(role.notBeforeLeeway),
    clock_skew_leeway: formatLeeway(role.clockSkewLeeway),
    oidc_scopes: nullIfEmpty(role.scopes),
    allowed_redirect_uris: nullIfEmpty(role.redirectUris),
    callback_mode: getCallbackMode(role),
    oidc_disable_confirmation: false,
    ...(role.pollSeconds === 0 ? {} : { poll_interval: role.pollSeconds }),
    max_age: role.maxAgeSeconds,
    oauth2_metadata: null,
    token_policies_template_claims: role.usesPolicyTemplates,
    verbose_oidc_logging: role.isVerbose,
    ...formatTokenSettingsWithLegacyNames(parseStoredTokenSettings(role.tokenSettings), role.legacyFieldNames),
  };
}
