import {
  booleanField,
  durationField,
  type FieldValues,
  integerField,
  listField,
  refuseNull,
  textField,
} from '@lockstep/contract/fields';
import { tokenSettingFields } from '@lockstep/contract/token-settings';
import { aliasField, trimmedField } from '@lockstep/contract/canonical';
import { legacyTokenFields } from '../roles/legacy-token-fields.ts';
import { metadataKeyLengthMax, roleOrSecretIdLengthMax, secretIdUsesMax } from './limits.ts';

/** Writable fields of a role, excluding its name. Omitted fields keep their values. */
export const roleFields = {
  ...tokenSettingFields,
  policies: legacyTokenFields.policies,
  period: legacyTokenFields.period,
  role_id: trimmedField(
    textField({
      description: 'Identifier of the role at login; generated if omitted',
      max: roleOrSecretIdLengthMax,
    }),
  ),
  bind_secret_id: booleanField({
    description: 'Require a secret ID at login; defaults to true',
    creationDefault: { value: true },
  }),
  secret_id_bound_cidrs: listField({ ifAllBlank: 'refuse', description: 'CIDR blocks from which logins are allowed' }),
  bound_cidr_list: aliasField(
    'secret_id_bound_cidrs',
    listField({ ifAllBlank: 'refuse', description: 'Deprecated alias of secret_id_bound_cidrs' }),
  ),
  secret_id_num_uses: integerField({
    description: 'Maximum logins per secret ID; 0 means unlimited',
    max: secretIdUsesMax,
  }),
  secret_id_ttl: durationField({ description: 'Lifetime of a secret ID; 0 means no expiry' }),
  alias_from_metadata: refuseNull(
    textField({
      description:
        "Key of the secret ID metadata whose value selects the login's entity, through the alias ROLE/VALUE. By default, all logins share the role ID's entity",
      max: metadataKeyLengthMax,
    }),
  ),
  local_secret_ids: booleanField({
    immutable: 'always',
    description:
      'Keep secret IDs local to this cluster, which is always the case. Can be set only when the role is created',
  }),
};

export type AppRoleFieldValues = FieldValues<typeof roleFields>;
