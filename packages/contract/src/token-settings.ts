import { booleanField, durationField, type FieldValues, integerField, listField, textField } from './fields.ts';
import { requireCidr } from './base/cidr.ts';
import { fieldError } from './errors.ts';
import type { JsonObject } from './base/json.ts';
import { parsePolicyName } from './policy-name.ts';
import type { StoredTokenSettings } from './token-settings.generated.ts';

/** The type of token that a login issues. `default` uses the mount's setting. */
export type TokenKind = 'default' | 'service' | 'batch' | 'default-service' | 'default-batch';
const kinds: readonly TokenKind[] = ['default', 'service', 'batch', 'default-service', 'default-batch'];

/** Parses a token type. Returns `default` for a missing or unknown value. */
export function parseTokenKind(value: string | undefined): TokenKind {
  return kinds.find((kind) => kind === value) ?? 'default';
}

/**
 * Token settings shared by the roles of all auth methods. A TTL of 0 uses the mount's value; `numUses` 0 is unlimited.
 * As in Vault, `policies` keeps the client's spelling, and a login converts the names to lower case.
 */
export type TokenSettings = Omit<StoredTokenSettings, 'kind'> & { readonly kind: TokenKind };

/** The token settings of a new role. */
export const defaultTokenSettings: TokenSettings = {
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

/** Vault's `token_*` fields. Spread them into a role's fields and pass the values to {@link updateTokenSettings}. */
export const tokenSettingFields = {
  token_policies: listField({ grantsPolicies: 'names', description: 'Policies to attach to issued tokens' }),
  token_ttl: durationField({ description: 'Initial TTL of issued tokens' }),
  token_max_ttl: durationField({ description: 'Maximum token lifetime, including renewals' }),
  token_explicit_max_ttl: durationField({
    description: 'Hard limit on the token lifetime, which also applies to periodic tokens',
  }),
  token_period: durationField({ description: 'Renewal period; a periodic token can be renewed indefinitely' }),
  token_num_uses: integerField({
    description: 'Maximum number of requests per token; 0 is unlimited',
    max: 2 ** 31 - 1,
  }),
  token_bound_cidrs: listField({
    ifAllBlank: 'refuse',
    description: 'CIDR blocks that a token may be used from; empty allows any address',
  }),
  token_no_default_policy: booleanField({ description: 'Do not attach the `default` policy' }),
  token_type: textField({
    description: "Token type: service, batch, or default to use the mount's setting",
    oneOf: kinds,
    creationDefault: { value: 'default' },
  }),
  token_strictly_bind_ip: booleanField({ description: 'Restrict each token to the IP address that logged in' }),
};

/**
 * Merges a request's `token_*` fields into a role's token settings. Omitted fields keep their current values.
 *
 * @throws {LockstepError} `invalid-input` if the settings are malformed, conflict, or include the `root` policy.
 * @example
 * const settings = updateTokenSettings(role?.settings ?? defaultTokenSettings, fields);
 */
export function updateTokenSettings(
  current: TokenSettings,
  given: FieldValues<typeof tokenSettingFields>,
): TokenSettings {
  const tokenSettings: TokenSettings = {
    policies: given.token_policies ?? current.policies,
    ttlSeconds: given.token_ttl ?? current.ttlSeconds,
    maxTtlSeconds: given.token_max_ttl ?? current.maxTtlSeconds,
    explicitMaxTtlSeconds: given.token_explicit_max_ttl ?? current.explicitMaxTtlSeconds,
    periodSeconds: given.token_period ?? current.periodSeconds,
    numUses: given.token_num_uses ?? current.numUses,
    boundCidrs: (given.token_bound_cidrs ?? current.boundCidrs).map((cidr) => requireCidr('token_bound_cidrs', cidr)),
    noDefaultPolicy: given.token_no_default_policy ?? current.noDefaultPolicy,
    kind: kinds.find((kind) => kind === given.token_type) ?? current.kind,
    bindsToAddress: given.token_strictly_bind_ip ?? current.bindsToAddress,
  };
  // Reject the `root` policy. Otherwise, anyone who can write a role could obtain a root token.
  if (given.token_policies?.some((name) => parsePolicyName('token_policies', name) === 'root') === true)
    throw fieldError('token_policies', 'cannot have "root": no login gives a root token');
  if (tokenSettings.maxTtlSeconds > 0 && tokenSettings.ttlSeconds > tokenSettings.maxTtlSeconds)
    throw fieldError('token_ttl', 'cannot be greater than token_max_ttl');
  if (tokenSettings.kind === 'batch' && tokenSettings.periodSeconds > 0)
    throw fieldError('token_type', "cannot be 'batch' when token_period is set");
  if (tokenSettings.kind === 'batch' && tokenSettings.numUses > 0)
    throw fieldError('token_type', "cannot be 'batch' when token_num_uses is set");
  return tokenSettings;
}

/** Formats token settings as the `token_*` fields of a role's read response. */
export function formatTokenSettings(tokenSettings: TokenSettings): JsonObject {
  return {
    token_bound_cidrs: tokenSettings.boundCidrs,
    token_explicit_max_ttl: tokenSettings.explicitMaxTtlSeconds,
    token_max_ttl: tokenSettings.maxTtlSeconds,
    token_no_default_policy: tokenSettings.noDefaultPolicy,
    token_num_uses: tokenSettings.numUses,
    token_period: tokenSettings.periodSeconds,
    token_policies: tokenSettings.policies,
    token_ttl: tokenSettings.ttlSeconds,
    token_type: tokenSettings.kind,
    token_strictly_bind_ip: tokenSettings.bindsToAddress,
  };
}

/** Converts stored token settings to {@link TokenSettings}. Returns the defaults if none are stored. */
export function parseStoredTokenSettings(stored: StoredTokenSettings | undefined): TokenSettings {
  if (stored === undefined) return defaultTokenSettings;
  return { ...stored, kind: parseTokenKind(stored.kind) };
}
