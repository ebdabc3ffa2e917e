// The fields that an owner record and a team's environment have in common.
import { requireCidr } from '@lockstep/contract/cidr';
import { fieldError } from '@lockstep/contract/errors';
import { batchField, durationField, type FieldValues, listField, refuseNull } from '@lockstep/contract/fields';
import { listPolicyNames, parsePolicyName } from '@lockstep/contract/policy-name';
import { rootPolicyName } from '@lockstep/policy/built-in';
import { ownerPlacesMax, tokenMaxTtlSeconds } from '@lockstep/service/limits';
import type { OwnerRecord } from '../../apply/services/facts.generated.ts';

/** Maximum `token_bound_cidrs` of an owner record. A login compares those of all inherited records with each other. */
const ownerCidrsMax = 64;
/** Maximum number of policies in an owner record. Each write and check of a service compiles them. */
const ownerPoliciesMax = 32;

const { itemFields: _itemFields, ...listOfPlaces } = batchField({
  description: "The places in which the group's services may run. A value may end with *. An empty list allows none",
  max: ownerPlacesMax,
  item: {},
});

export const placesField = listOfPlaces;

export const ownerLimitFields = {
  policies: refuseNull(
    listField({
      description:
        "The policies whose paths the group's services may use, even if its members may not. By default, the group's own policies",
      grantsPolicies: 'names',
      default: [],
      max: ownerPoliciesMax,
    }),
  ),
  token_bound_cidrs: refuseNull(
    listField({
      description:
        "CIDR blocks from which the group's services may log in and use their tokens; empty allows any address",
      ifAllBlank: 'refuse',
      default: [],
      max: ownerCidrsMax,
    }),
  ),
  token_max_ttl: refuseNull(
    durationField({
      description: "Maximum lifetime of the services' tokens, including renewals; 0 means 24 hours",
      default: 0,
    }),
  ),
};

/** @throws {LockstepError} `invalid-input`, naming the field. */
export function parseOwnerLimits(
  fields: FieldValues<typeof ownerLimitFields>,
): Pick<OwnerRecord, 'policies' | 'tokenBoundCidrs' | 'tokenMaxTtlSeconds'> {
  const policies = [...new Set(listPolicyNames(fields.policies).map((one) => parsePolicyName('policies', one)))].sort();
  if (policies.includes(rootPolicyName)) throw fieldError('policies', 'cannot include root');
  if (fields.token_max_ttl > tokenMaxTtlSeconds)
    throw fieldError('token_max_ttl', `must be at most ${tokenMaxTtlSeconds / 3_600}h`);
  const tokenBoundCidrs = fields.token_bound_cidrs.map((cidr) => requireCidr('token_bound_cidrs', cidr));
  return { policies, tokenBoundCidrs, tokenMaxTtlSeconds: fields.token_max_ttl };
}
