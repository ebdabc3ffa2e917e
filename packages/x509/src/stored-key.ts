// Loads keys that this cluster generated or has already validated. For keys from a request, use untrusted-key.ts
// instead.
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';

/** Loads a trusted private key from PKCS #8 DER, without checks. */
export function loadStoredPrivateKey(pkcs8: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.from(pkcs8), format: 'der', type: 'pkcs8' });
}

/** Loads a trusted public key from SubjectPublicKeyInfo DER, without checks. */
export function loadStoredPublicKey(spki: Uint8Array): KeyObject {
  return createPublicKey({ key: Buffer.from(spki), format: 'der', type: 'spki' });
}

/** Returns the public half of a parsed private key. */
export function extractPublicKey(privateKey: KeyObject): KeyObject {
  return createPublicKey(privateKey);
}
