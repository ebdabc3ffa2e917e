import { LockstepError } from '@lockstep/contract/errors';
import type { IssuedToken, MetaPair } from './facts.generated.ts';
import { metaKeyLengthMax, metaKeysMax, metaValueLengthMax } from './limits.ts';

export function getTokenMetadata(token: IssuedToken): { readonly [key: string]: string } {
  return Object.fromEntries(token.meta.map(({ key, value }) => [key, value]));
}

/** Converts token metadata to entries sorted by key. Throws if the metadata exceeds the size limits. */
export function toTokenMetadataPairs(meta: { readonly [key: string]: string }): readonly MetaPair[] {
  const pairs = Object.entries(meta).map(([key, value]) => ({ key, value }));
  if (pairs.length > metaKeysMax)
    throw new LockstepError('invalid-input', `meta must have at most ${metaKeysMax} keys`);
  for (const { key, value } of pairs) {
    if (key === '' || key.length > metaKeyLengthMax)
      throw new LockstepError('invalid-input', `meta: each key must be 1 to ${metaKeyLengthMax} characters long`);
    if (value.length > metaValueLengthMax)
      throw new LockstepError(
        'invalid-input',
        `meta: each value must be at most ${metaValueLengthMax} characters long`,
      );
  }
  return pairs.sort((a, b) => (a.key < b.key ? -1 : 1));
}
