import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/contract/json';

/** A policy or role that belongs to a service or host group. */
export interface DerivedObject {
  readonly kind:
    | 'policy'
    | 'approle'
    | 'kubernetes-role'
    | 'jwt-role'
    | 'spiffe-login-role'
    | 'spiffe-role'
    | 'pki-role';
  /** The API path, such as `auth/jwt/role/service-orders`. */
  readonly path: string;
  /** The fields that define the object. See {@link getCompleteData} for the others. */
  readonly data: JsonObject;
  /** The entry of the definition that an error about the object names. */
  readonly keyPath: readonly (string | number)[];
}

const tokenDefaults = {
  token_ttl: 0,
  token_max_ttl: 0,
  token_explicit_max_ttl: 0,
  token_period: 0,
  token_num_uses: 0,
  token_bound_cidrs: [],
  token_no_default_policy: false,
  token_strictly_bind_ip: false,
};

/** A write of these roles keeps the fields that it omits, so replacing one must send them all. */
const defaults: { readonly [Kind in DerivedObject['kind']]: JsonObject } = {
  policy: {},
  'pki-role': {},
  approle: { bind_secret_id: true },
  'kubernetes-role': {
    ...tokenDefaults,
    bound_service_account_namespace_selector: '',
    alias_name_source: 'serviceaccount_uid',
  },
  'jwt-role': {
    ...tokenDefaults,
    bound_subject: '',
    bound_claims_type: 'string',
    user_claim_json_pointer: false,
    groups_claim: '',
    expiration_leeway: 0,
    not_before_leeway: 0,
    clock_skew_leeway: 0,
    token_policies_template_claims: false,
    claim_mappings: {},
  },
  'spiffe-login-role': tokenDefaults,
  'spiffe-role': { use_jti_claim: false, dns_names: [], allowed_workloads: [] },
};

/** Returns the body of a write that creates or replaces the object. */
export const getCompleteData = ({ kind, data }: Pick<DerivedObject, 'kind' | 'data'>): JsonObject => ({
  ...defaults[kind],
  ...data,
});

/** Returns the names of the fields in which the response of a read differs from the object. */
export function listEditedFields(object: Pick<DerivedObject, 'kind' | 'data'>, stored: JsonObject): readonly string[] {
  return Object.entries(getCompleteData(object))
    .filter(([name, value]) => !(isEmpty(value) && isEmpty(stored[name])) && !isDeepStrictEqual(value, stored[name]))
    .map(([name]) => name);
}

/** Like Vault, a read returns some empty lists as null, and omits some empty fields. */
export const isEmpty = (value: Json | undefined): boolean =>
  typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value;
