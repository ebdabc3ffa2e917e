// An ML-DSA private key is stored as its seed, as in OpenBao.
import type { KeyObject } from 'node:crypto';
import { encode, tagImplicit, integer, octetString, oid, sequence } from '@lockstep/x509/der';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import type { KeyVersion } from './facts.generated.ts';
import type { MlDsaType } from './key-types.ts';

export const mlDsaSeedBytes = 32;

/** Encodes a key as seed-only PKCS #8 (RFC 9881 §6). OpenSSL's export would add the expanded key, which Go rejects. */
export function encodeMlDsaPkcs8(type: MlDsaType, seed: Uint8Array): Buffer {
  return encode(sequence(integer(0), sequence(oid(type.oid)), octetString(tagImplicit(0, seed))));
}

export function loadMlDsaKey(type: MlDsaType, seed: Uint8Array): KeyObject {
  return loadStoredPrivateKey(encodeMlDsaPkcs8(type, seed));
}

export function buildMlDsaMaterial(type: MlDsaType, seed: Uint8Array): Pick<KeyVersion, 'secret' | 'publicKey'> {
  return {
    secret: seed,
    publicKey: extractPublicKey(loadMlDsaKey(type, seed)).export({ format: 'der', type: 'spki' }),
  };
}

/** Returns the key's seed, or undefined if the key was imported in expanded form only. */
export function extractMlDsaSeed(key: KeyObject): Buffer | undefined {
  try {
    const { priv } = key.export({ format: 'jwk' });
    return typeof priv === 'string' ? Buffer.from(priv, 'base64url') : undefined;
  } catch {
    return undefined;
  }
}
