import {
  booleanField,
  durationField,
  type FieldSpec,
  type FieldValues,
  integerField,
  listField,
  textField,
} from '@lockstep/contract/fields';
import { tokenTermFields } from '@lockstep/contract/token-terms';
import { aliasField } from '@lockstep/contract/canonical';
import { oldTermFields } from '../roles/old-terms.ts';
import { idLengthMax, usesMax } from './limits.ts';

/** All that a role has, but for its name. What isn't given stays as it was. */
export const roleFields: typeof tokenTermFields &
  Pick<typeof oldTermFields, 'policies' | 'period'> & {
    readonly role_id: FieldSpec<string | undefined>;
    readonly bind_secret_id: FieldSpec<boolean | undefined>;
    readonly secret_id_bound_cidrs: FieldSpec<readonly string[] | undefined>;
    readonly bound_cidr_list: FieldSpec<readonly string[] | undefined>;
    readonly secret_id_num_uses: FieldSpec<number | undefined>;
    readonly secret_id_ttl: FieldSpec<number | undefined>;
    readonly local_secret_ids: FieldSpec<boolean | undefined>;
  } = {
  ...tokenTermFields,
  policies: oldTermFields.policies,
  period: oldTermFields.period,
  role_id: textField({ description: 'Names the role at logins; drawn when not given', max: idLengthMax }),
  bind_secret_id: booleanField({ description: 'Whether a login needs a secret id; it does unless told otherwise' }),
  secret_id_bound_cidrs: listField({ description: 'Logins may come from these networks only' }),
  bound_cidr_list: aliasField('secret_id_bound_cidrs', listField({ description: 'Old name of secret_id_bound_cidrs' })),
  secret_id_num_uses: integerField({ description: 'How often a secret id is good; 0 is always', max: usesMax }),
  secret_id_ttl: durationField({ description: 'How long a secret id is good; 0 is for ever' }),
  local_secret_ids: booleanField({
    description: 'Whether secret ids stay in this cluster; they all do. Can be set only when the role is made',
  }),
};

export type RoleValues = FieldValues<typeof roleFields>;
