import {
  booleanField,
  durationField,
  type FieldSpec,
  type FieldValues,
  integerField,
  listField,
  textField,
} from './fields.ts';
import { requireCidr } from './cidr.ts';
import { fieldError } from './errors.ts';
import type { JsonObject } from './json.ts';
import { policyName } from './policy-name.ts';
import type { StoredTokenTerms } from './token-terms.generated.ts';

/** What kind of token a login gives. `default` leaves it to the mount. */
export type TokenKind = 'default' | 'service' | 'batch' | 'default-service' | 'default-batch';
const kinds: readonly TokenKind[] = ['default', 'service', 'batch', 'default-service', 'default-batch'];

/** `default` for what is none. */
export function tokenKindOf(spelled: string | undefined): TokenKind {
  return kinds.find((kind) => kind === spelled) ?? 'default';
}

/** What every role of every login method says of the tokens that it gives. Times of 0 are the mount's, a number of 0 sets no bound. */
export type TokenTerms = Omit<StoredTokenTerms, 'kind'> & { readonly kind: TokenKind };

export const noTerms: TokenTerms = {
  policies: [],
  ttlSeconds: 0,
  maxTtlSeconds: 0,
  explicitMaxTtlSeconds: 0,
  periodSeconds: 0,
  numUses: 0,
  boundCidrs: [],
  noDefaultPolicy: false,
  kind: 'default',
  bindsToAddress: false,
};

/** Vault's `token_*` fields, for a role's route to spread into its own. What isn't given stays as it was. */
export const tokenTermFields: {
  readonly token_policies: FieldSpec<readonly string[] | undefined>;
  readonly token_ttl: FieldSpec<number | undefined>;
  readonly token_max_ttl: FieldSpec<number | undefined>;
  readonly token_explicit_max_ttl: FieldSpec<number | undefined>;
  readonly token_period: FieldSpec<number | undefined>;
  readonly token_num_uses: FieldSpec<number | undefined>;
  readonly token_bound_cidrs: FieldSpec<readonly string[] | undefined>;
  readonly token_no_default_policy: FieldSpec<boolean | undefined>;
  readonly token_type: FieldSpec<string | undefined>;
  readonly token_strictly_bind_ip: FieldSpec<boolean | undefined>;
} = {
  token_policies: listField({ description: 'Policies of the tokens that a login gives' }),
  token_ttl: durationField({ description: 'How long a token lives until it is renewed' }),
  token_max_ttl: durationField({ description: 'How long a token lives at most, renewed or not' }),
  token_explicit_max_ttl: durationField({ description: 'When a token ends whatever else is set, a period included' }),
  token_period: durationField({ description: 'Each renewal gives a token this long, for ever' }),
  token_num_uses: integerField({ description: 'Requests that a token may make; 0 is any number', max: 2 ** 31 - 1 }),
  token_bound_cidrs: listField({ description: 'Networks that a token may be used from; without any, all' }),
  token_no_default_policy: booleanField({ description: 'Leave out the policy `default`' }),
  token_type: textField({ description: "service, batch, or default for the mount's", oneOf: kinds }),
  token_strictly_bind_ip: booleanField({ description: 'A token may be used from where it was asked for only' }),
};

/** The terms of a role after a write: what was given, and what it had before. Refuses what could never give a token. */
export function changedTerms(before: TokenTerms, given: FieldValues<typeof tokenTermFields>): TokenTerms {
  const terms: TokenTerms = {
    policies: given.token_policies?.map((name) => policyName('token_policies', name)) ?? before.policies,
    ttlSeconds: given.token_ttl ?? before.ttlSeconds,
    maxTtlSeconds: given.token_max_ttl ?? before.maxTtlSeconds,
    explicitMaxTtlSeconds: given.token_explicit_max_ttl ?? before.explicitMaxTtlSeconds,
    periodSeconds: given.token_period ?? before.periodSeconds,
    numUses: given.token_num_uses ?? before.numUses,
    boundCidrs: (given.token_bound_cidrs ?? before.boundCidrs).map((cidr) => requireCidr('token_bound_cidrs', cidr)),
    noDefaultPolicy: given.token_no_default_policy ?? before.noDefaultPolicy,
    kind: kinds.find((kind) => kind === given.token_type) ?? before.kind,
    bindsToAddress: given.token_strictly_bind_ip ?? before.bindsToAddress,
  };
  // Whoever may write a role must not become root by it.
  if (terms.policies.includes('root'))
    throw fieldError('token_policies', 'cannot have "root": no login gives a root token');
  if (terms.maxTtlSeconds > 0 && terms.ttlSeconds > terms.maxTtlSeconds)
    throw fieldError('token_ttl', 'cannot be greater than token_max_ttl');
  if (terms.kind === 'batch' && terms.periodSeconds > 0)
    throw fieldError('token_type', "cannot be 'batch' when token_period is set");
  if (terms.kind === 'batch' && terms.numUses > 0)
    throw fieldError('token_type', "cannot be 'batch' when token_num_uses is set");
  return terms;
}

/** The fields as a role is read. */
export function termsReply(terms: TokenTerms): JsonObject {
  return {
    token_bound_cidrs: terms.boundCidrs,
    token_explicit_max_ttl: terms.explicitMaxTtlSeconds,
    token_max_ttl: terms.maxTtlSeconds,
    token_no_default_policy: terms.noDefaultPolicy,
    token_num_uses: terms.numUses,
    token_period: terms.periodSeconds,
    token_policies: terms.policies,
    token_ttl: terms.ttlSeconds,
    token_type: terms.kind,
    token_strictly_bind_ip: terms.bindsToAddress,
  };
}

export function restoredTerms(stored: StoredTokenTerms | undefined): TokenTerms {
  if (stored === undefined) return noTerms;
  return { ...stored, kind: tokenKindOf(stored.kind) };
}
