// Convergent encryption: the same plaintext in the same context gives the same ciphertext, so that it can be looked up. The nonce is a MAC
// of the plaintext, under a key that is derived beside the one that encrypts.
import type { KeyVersion } from './facts.generated.ts';
import { derive, hmacOf } from './usable-key.ts';

/** Vault's third, which new keys get. */
export const convergentVersion = 3;

export interface ConvergentInput {
  readonly plaintext: Buffer;
  readonly context: Buffer;
  readonly associatedData: Buffer;
}

export function convergentNonce(
  version: KeyVersion,
  bytes: { readonly key: number; readonly nonce: number },
  { plaintext, context, associatedData }: ConvergentInput,
): Buffer {
  const isOlder = version.convergentVersion < convergentVersion;
  const key = isOlder ? context : derive(version.secret, context, bytes.key + 32).subarray(bytes.key);
  // Vault takes the plaintext alone. Then texts that differ in their associated data only would share a nonce, which gives GCM's
  // authentication key away. Whoever decrypts takes the nonce as it comes, so this one may depend on more.
  const own = associatedData.length === 0 ? key : hmacOf('sha256', key, associatedData);
  return hmacOf('sha256', own, plaintext).subarray(0, bytes.nonce);
}
