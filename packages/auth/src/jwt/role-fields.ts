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
import type { JsonObject } from '@lockstep/contract/json';
import { tokenTermFields } from '@lockstep/contract/token-terms';
import { oldTermFields } from '../roles/old-terms.ts';
import { roleNameField } from '../roles/role-name.ts';
import { unsupportedField } from '@lockstep/contract/unsupported-field';
import { nameLengthMax, roleListMax } from './limits.ts';

/** A leeway that is none, since 0 is the usual one. */
export const switchedOff = -1;

export function leewayReply(leeway: number | undefined): number {
  return leeway ?? switchedOff;
}

function leewayField(description: string): FieldSpec<number | undefined> {
  const spec = durationField({ description: `${description}; 0 is the usual, -1 none` });
  const isOff = (raw: unknown): boolean => raw === -1 || raw === '-1' || raw === '-1s';
  return { ...spec, parse: (name, raw) => (isOff(raw) ? switchedOff : spec.parse(name, raw)) };
}

export const roleFields: typeof tokenTermFields &
  typeof oldTermFields & {
    readonly name: FieldSpec<string>;
    readonly role_type: FieldSpec<string | undefined>;
    readonly bound_audiences: FieldSpec<readonly string[] | undefined>;
    readonly bound_subject: FieldSpec<string | undefined>;
    readonly bound_claims: FieldSpec<JsonObject | undefined>;
    readonly bound_claims_type: FieldSpec<string | undefined>;
    readonly claim_mappings: FieldSpec<{ readonly [claim: string]: string } | undefined>;
    readonly user_claim: FieldSpec<string | undefined>;
    readonly user_claim_json_pointer: FieldSpec<boolean | undefined>;
    readonly groups_claim: FieldSpec<string | undefined>;
    readonly expiration_leeway: FieldSpec<number | undefined>;
    readonly not_before_leeway: FieldSpec<number | undefined>;
    readonly clock_skew_leeway: FieldSpec<number | undefined>;
    readonly oidc_scopes: FieldSpec<readonly string[] | undefined>;
    readonly allowed_redirect_uris: FieldSpec<readonly string[] | undefined>;
    readonly max_age: FieldSpec<number | undefined>;
    readonly callback_mode: FieldSpec<string | undefined>;
    readonly poll_interval: FieldSpec<number | undefined>;
    readonly oauth2_metadata: FieldSpec<undefined>;
    readonly oidc_disable_confirmation: FieldSpec<undefined>;
    readonly token_policies_template_claims: FieldSpec<boolean | undefined>;
    readonly verbose_oidc_logging: FieldSpec<undefined>;
  } = {
  ...tokenTermFields,
  ...oldTermFields,
  name: roleNameField,
  role_type: textField({
    description: 'oidc: people log in by the browser. jwt: programs, by a token',
    oneOf: ['oidc', 'jwt'],
  }),
  bound_audiences: listField({ description: 'The token must be for one of these', max: roleListMax }),
  bound_subject: textField({ description: 'The token must be about this subject', max: nameLengthMax }),
  bound_claims: objectField({ description: 'The token must have these claims, each with one of its values here' }),
  bound_claims_type: textField({
    description: 'string: those values are meant as they are. glob: * in them stands for any text',
    oneOf: ['string', 'glob'],
  }),
  claim_mappings: mapField({ description: "Claims that go into the token's metadata, and under which keys" }),
  user_claim: textField({ description: 'The claim that names who it is, for life', max: nameLengthMax }),
  user_claim_json_pointer: booleanField({ description: 'user_claim is a JSON pointer, such as /org/user' }),
  groups_claim: textField({ description: "The claim that lists the user's groups", max: nameLengthMax }),
  expiration_leeway: leewayField('How long a token is good that does not say until when (exp); usually 150'),
  not_before_leeway: leewayField('How long before its end a token is good that does not say from when; usually 150'),
  clock_skew_leeway: leewayField('How far the clocks may be apart; usually 60'),
  oidc_scopes: listField({ description: 'What to ask the provider for, besides openid', max: roleListMax }),
  allowed_redirect_uris: listField({ description: 'Where the browser may be sent after the login', max: roleListMax }),
  max_age: durationField({
    description: 'How long ago people may have shown the provider who they are; 0 is any time',
  }),
  callback_mode: textField({
    description:
      'client: the browser brings the login back to the program that began it. direct: it brings it here, and the program asks for it. device: there is no browser, and the user types a code elsewhere',
    oneOf: ['client', 'direct', 'device'],
  }),
  poll_interval: integerField({ description: 'Seconds between two questions of such a program; 0 is 5', max: 60 }),
  oauth2_metadata: unsupportedField(
    "the provider's own tokens are kept from the metadata, which every audit line has",
    [],
  ),
  oidc_disable_confirmation: unsupportedField('whose browser it was is always asked', false),
  token_policies_template_claims: booleanField({
    description: 'Fill claims into the names of its policies: repo-{{.repository}}',
  }),
  verbose_oidc_logging: unsupportedField('what the provider tells of people is not logged', false),
};
