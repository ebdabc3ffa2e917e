import { fieldError } from '@lockstep/contract/errors';
import type { Pair } from './facts.generated.ts';
import { toMetadataPairs } from './log-in-entity.ts';

/** Maximum metadata entries, as in Vault. Metadata is read on every request. */
const metadataKeysMax = 64;
/** Maximum length of a metadata key, in characters. */
const metadataKeyLengthMax = 128;
/** Maximum length of a metadata value, in characters. */
const metadataValueLengthMax = 512;
/** Maximum policies per entity or group. */
const policiesPerEntityOrGroupMax = 64;

/** Validates metadata sizes and returns the entries sorted by key. */
export function parseIdentityMetadata(field: string, given: { readonly [key: string]: string }): readonly Pair[] {
  const pairs = toMetadataPairs(given);
  if (pairs.length > metadataKeysMax) throw fieldError(field, `must have at most ${metadataKeysMax} keys`);
  const bad = pairs.find(
    ({ key, value }) => key === '' || key.length > metadataKeyLengthMax || value.length > metadataValueLengthMax,
  );
  if (bad !== undefined)
    throw fieldError(
      field,
      `has a key that is empty or longer than ${metadataKeyLengthMax} characters, or a value longer than ${metadataValueLengthMax}`,
    );
  return pairs;
}

/** Lowercases, deduplicates and sorts policy names. Rejects `root`, which identities can never grant. */
export function parseIdentityPolicyNames(given: readonly string[]): readonly string[] {
  const names = [...new Set(given.map((name) => name.toLowerCase()))].sort();
  if (names.length > policiesPerEntityOrGroupMax)
    throw fieldError('policies', `must have at most ${policiesPerEntityOrGroupMax} elements`);
  if (names.includes('root')) throw fieldError('policies', 'cannot contain root');
  return names;
}
