import { durationField, type FieldValues, integerField, listField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { formatTokenSettings, type tokenSettingFields, type TokenSettings } from '@lockstep/contract/token-settings';
import { aliasField } from '@lockstep/contract/canonical';
import { toSortedNames } from './sorted-names.ts';

type TermValues = FieldValues<typeof tokenSettingFields>;

/** Maps field names from before Vault 1.2, which clients still use, to their `token_*` equivalents. */
const newNames = {
  policies: 'token_policies',
  ttl: 'token_ttl',
  max_ttl: 'token_max_ttl',
  period: 'token_period',
  num_uses: 'token_num_uses',
  bound_cidrs: 'token_bound_cidrs',
} as const;
type OldName = keyof typeof newNames;
const oldNames = Object.keys(newNames) as readonly OldName[];

export const legacyTokenFields = {
  policies: aliasField(
    'token_policies',
    listField({ grantsPolicies: 'names', description: 'Deprecated alias of token_policies' }),
  ),
  ttl: aliasField('token_ttl', durationField({ description: 'Deprecated alias of token_ttl' })),
  max_ttl: aliasField('token_max_ttl', durationField({ description: 'Deprecated alias of token_max_ttl' })),
  period: aliasField('token_period', durationField({ description: 'Deprecated alias of token_period' })),
  num_uses: aliasField('token_num_uses', integerField({ description: 'Deprecated alias of token_num_uses' })),
  bound_cidrs: aliasField(
    'token_bound_cidrs',
    listField({ ifAllBlank: 'refuse', description: 'Deprecated alias of token_bound_cidrs' }),
  ),
};
type OldValues = Partial<FieldValues<typeof legacyTokenFields>>;

/** Copies legacy field values to their `token_*` equivalents. If both are set, the `token_*` field wins. */
export function resolveLegacyFields(given: TermValues & OldValues): TermValues {
  return {
    ...given,
    token_policies: given.token_policies ?? toSortedNames(given.policies),
    token_ttl: given.token_ttl ?? given.ttl,
    token_max_ttl: given.token_max_ttl ?? given.max_ttl,
    token_period: given.token_period ?? given.period,
    token_num_uses: given.token_num_uses ?? given.num_uses,
    token_bound_cidrs: given.token_bound_cidrs ?? given.bound_cidrs,
  };
}

/**
 * Lists the deprecated field names that a role was written with, such as `ttl` for `token_ttl`. Reading the role
 * returns these fields too.
 */
export function listLegacyFieldNamesInUse(before: readonly string[], given: TermValues & OldValues): readonly string[] {
  return oldNames.filter(
    (name) => given[newNames[name]] === undefined && (given[name] !== undefined || before.includes(name)),
  );
}

/** Formats a role's `token_*` fields, repeating them under the legacy names in `used`. */
export function formatTokenSettingsWithLegacyNames(tokenSettings: TokenSettings, used: readonly string[]): JsonObject {
  const reply = formatTokenSettings(tokenSettings);
  const old = oldNames.filter((name) => used.includes(name)).map((name) => [name, reply[newNames[name]]]);
  return { ...reply, ...Object.fromEntries(old) };
}
