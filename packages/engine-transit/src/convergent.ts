// Convergent encryption produces the same ciphertext for the same plaintext and context, which allows equality lookups.
// The nonce is an HMAC of the plaintext, under a key derived together with the encryption key.
import type { KeyVersion } from './facts.generated.ts';
import { deriveContextKey, computeHmac } from './usable-key.ts';

/** Version of Vault's convergent encryption scheme that new keys use. */
export const convergentSchemeVersion = 3;

export interface ConvergentEncryptionInput {
  readonly plaintext: Buffer;
  readonly context: Buffer;
  readonly associatedData: Buffer;
}

export function deriveConvergentNonce(
  version: KeyVersion,
  bytes: { readonly key: number; readonly nonce: number },
  { plaintext, context, associatedData }: ConvergentEncryptionInput,
): Buffer {
  const isOlder = version.convergentVersion < convergentSchemeVersion;
  const key = isOlder ? context : deriveContextKey(version.secret, context, bytes.key + 32).subarray(bytes.key);
  // Unlike Vault, mix the associated data into the nonce. Otherwise equal plaintexts with different associated data
  // would reuse a nonce, which leaks GCM's authentication key. Vault can still decrypt the result.
  const nonceKey = associatedData.length === 0 ? key : computeHmac('sha256', key, associatedData);
  return computeHmac('sha256', nonceKey, plaintext).subarray(0, bytes.nonce);
}
