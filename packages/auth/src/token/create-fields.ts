import {
  booleanField,
  durationField,
  integerField,
  listField,
  mapField,
  textField,
  refuseNull,
} from '@lockstep/contract/fields';
import { aliasField } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { displayNameLengthMax, policiesPerTokenMax } from './limits.ts';

/** Maximum use limit of a token, as in Vault. */
export const tokenUsesMax: number = 2 ** 31 - 1;

/** Request fields of `create` and `create-orphan`, named as in Vault. */
export const createTokenFields = {
  id: secretField(
    textField({ description: 'Custom token value instead of a generated one (root or sudo)', default: '' }),
  ),
  policies: listField({
    grantsPolicies: 'names',
    description: "Token policies; defaults to the caller's",
    default: [],
    max: policiesPerTokenMax,
    ifAllBlank: ['default'],
  }),
  meta: mapField({ description: 'Metadata, shown in the audit log', default: {} }),
  no_parent: booleanField({ description: 'Create an orphan token (root or sudo)', default: false }),
  no_default_policy: booleanField({ description: 'Omit the `default` policy', default: false }),
  renewable: booleanField({ description: 'Whether the token can be renewed', default: true }),
  ttl: durationField({ description: "Token lifetime; defaults to the mount's default TTL", default: 0 }),
  lease: aliasField('ttl', durationField({ description: 'Deprecated alias of ttl', default: 0 })),
  explicit_max_ttl: durationField({ description: 'Maximum lifetime, regardless of renewals', default: 0 }),
  display_name: textField({ description: 'Display name for the audit log', default: '', max: 256 }),
  num_uses: integerField({ description: 'Maximum number of uses; 0 means unlimited', default: 0, max: tokenUsesMax }),
  period: durationField({
    description: 'TTL granted by each renewal of a periodic token, which can be renewed indefinitely (root or sudo)',
    default: 0,
  }),
  type: textField({
    description: 'Token type: service, or batch for a lightweight token that cannot be renewed or revoked',
    oneOf: ['service', 'batch', 'default-service', 'default-batch'],
  }),
  entity_alias: textField({
    grantsPolicies: 'indirect',
    description: "Entity alias to associate with the token; must match the role's allowed_entity_aliases",
    default: '',
    max: displayNameLengthMax,
  }),
  bound_cidrs: refuseNull(
    listField({
      description: 'CIDR blocks from which the token may be used; an empty list allows all',
      default: [],
    }),
  ),
};

/** The field of `create-orphan` with which the owner of a node of `lockstep up` acts under her own name. */
export const entityIdField = textField({
  grantsPolicies: 'indirect',
  description: "ID of the token's entity; needs sudo, and a token of lockstep up that has no entity",
  default: '',
  max: 64,
});
