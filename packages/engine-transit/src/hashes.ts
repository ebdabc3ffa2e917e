import { LockstepError } from '@lockstep/contract/errors';

/** Maps Vault's hash names to Node.js hash names. */
const hashes: { readonly [name: string]: string } = {
  'sha2-224': 'sha224',
  'sha2-256': 'sha256',
  'sha2-384': 'sha384',
  'sha2-512': 'sha512',
  'sha3-224': 'sha3-224',
  'sha3-256': 'sha3-256',
  'sha3-384': 'sha3-384',
  'sha3-512': 'sha3-512',
};

/**
 * Returns the Node.js name of a hash, or throws `invalid-input`. SHA-1 is allowed only for legacy signatures and HMACs.
 */
export function requireHashAlgorithm(name: string, allowed: { readonly sha1: boolean }): string {
  const found = Object.hasOwn(hashes, name) ? hashes[name] : undefined;
  if (found !== undefined) return found;
  if (name === 'sha1' && allowed.sha1) return 'sha1';
  throw new LockstepError('invalid-input', `unsupported hash algorithm "${name}"`);
}
