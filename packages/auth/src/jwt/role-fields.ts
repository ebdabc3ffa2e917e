import {
  booleanField,
  durationField,
  type FieldSpec,
  integerField,
  listField,
  mapField,
  objectField,
  textField,
} from '@lockstep/contract/fields';
import { tokenSettingFields } from '@lockstep/contract/token-settings';
import { legacyTokenFields } from '../roles/legacy-token-fields.ts';
import { roleNameField } from '../roles/role-name.ts';
import { unsupportedField } from '@lockstep/contract/unsupported-field';
import { nameLengthMax } from './limits.ts';

/** Maximum audiences, scopes or redirect URIs per role. */
const valuesPerRoleFieldMax = 256;

/** Value that turns off a time tolerance such as `clock_skew_leeway`. The value 0 means "use the default". */
export const disabledLeewayValue = -1;

export function formatLeeway(leeway: number | undefined): number {
  return leeway ?? disabledLeewayValue;
}

function createLeewayField(description: string): FieldSpec<number | undefined> {
  const spec = durationField({ description: `${description}; 0 selects the default, -1 disables it` });
  const isOff = (raw: unknown): boolean => raw === -1 || raw === '-1' || raw === '-1s';
  return { ...spec, parse: (name, raw) => (isOff(raw) ? disabledLeewayValue : spec.parse(name, raw)) };
}

export const roleFields = {
  ...tokenSettingFields,
  ...legacyTokenFields,
  name: roleNameField,
  role_type: textField({
    description: 'Role type: oidc for browser login, jwt for login with a token',
    oneOf: ['oidc', 'jwt'],
    creationDefault: { value: 'oidc' },
  }),
  bound_audiences: listField({
    ifAllBlank: 'refuse',
    description: 'Allowed audiences; the aud claim must contain one of them',
    max: valuesPerRoleFieldMax,
  }),
  bound_subject: textField({ description: 'Required subject (sub) claim', max: nameLengthMax }),
  bound_claims: objectField({ description: 'Required claims, each with one or more allowed values' }),
  bound_claims_type: textField({
    description: 'Matching mode for bound_claims: string for exact values, glob for * wildcards',
    refusesEmpty: true,
    oneOf: ['string', 'glob'],
    creationDefault: { value: 'string' },
  }),
  claim_mappings: mapField({ description: 'Map from claim names to token metadata keys' }),
  user_claim: textField({ description: 'Claim that uniquely and permanently identifies the user', max: nameLengthMax }),
  user_claim_json_pointer: booleanField({ description: 'user_claim is a JSON pointer, such as /org/user' }),
  groups_claim: textField({ description: "The claim that lists the user's groups", max: nameLengthMax }),
  expiration_leeway: createLeewayField('Lifetime of a token without an exp claim (default 150s)'),
  not_before_leeway: createLeewayField('Validity before exp of a token without nbf and iat claims (default 150s)'),
  clock_skew_leeway: createLeewayField('Allowed clock skew (default 60s)'),
  oidc_scopes: listField({ description: 'Scopes to request in addition to openid', max: valuesPerRoleFieldMax }),
  allowed_redirect_uris: listField({ description: 'Allowed values of redirect_uri', max: valuesPerRoleFieldMax }),
  max_age: durationField({
    description: 'Maximum time since the user authenticated with the provider; 0 means no limit',
  }),
  callback_mode: textField({
    description:
      'client: the browser redirects to the client. direct: the browser redirects to Lockstep and the client polls. device: the user enters a code on another device and the client polls',
    refusesEmpty: true,
    oneOf: ['client', 'direct', 'device'],
    creationDefault: { value: 'client' },
  }),
  poll_interval: integerField({
    description: 'Polling interval in seconds for direct and device logins; 0 selects the default of 5',
    max: 60,
  }),
  oauth2_metadata: unsupportedField(
    'provider tokens are not stored in metadata, because metadata appears in the audit log',
    [],
  ),
  oidc_disable_confirmation: unsupportedField('direct logins always require confirmation', false),
  token_policies_template_claims: booleanField({
    grantsPolicies: 'indirect',
    description: 'Substitute claims into policy names, as in repo-{{.repository}}',
  }),
  verbose_oidc_logging: booleanField({
    display: 'hidden',
    description: 'Stored but has no effect: tokens and claims are never logged',
  }),
};
