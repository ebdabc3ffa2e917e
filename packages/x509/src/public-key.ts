// Strictly parses certificate public keys from SubjectPublicKeyInfo (RFC 5280 §4.1, RFC 5480, RFC 8410, RFC 3279,
// RFC 9881).
import { ECDH, hash, type KeyObject } from 'node:crypto';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { derNull, encode, sequence } from './der.ts';
import type { DerReader } from './der-reader.ts';
import { rsaBitsMax, rsaBitsMin } from './limits.ts';
import { mlDsaParameterSets } from './ml-dsa.ts';
import { ecPublicKey, ed25519, p256, p384, p521, rsaEncryption } from './oids.ts';
import { parseUntrustedPublicKey } from './untrusted-key.ts';

export const keyTypes = ['rsa', 'ec', 'ed25519', 'mldsa'] as const;
export type KeyType = (typeof keyTypes)[number];

export interface PublicKey {
  readonly type: KeyType;
  /** Size of the RSA modulus or EC field, or ML-DSA's parameter set. 0 for Ed25519, whose size is fixed. */
  readonly bits: number;
  /** SubjectPublicKeyInfo in DER. */
  readonly spki: Uint8Array;
  /** Content of the subjectPublicKey BIT STRING: an EC point, an RSAPublicKey, or an Ed25519 or ML-DSA key. */
  readonly raw: Uint8Array;
}

export interface Curve {
  readonly bits: number;
  readonly nodeName: string;
  readonly oid: Buffer;
  /** AlgorithmIdentifier in DER. */
  readonly algorithm: Buffer;
  readonly coordinateBytes: number;
}

/** Supported curves, selected by `key_bits`. P-224 is omitted as too weak (see RFC 5480 §4). */
export const curves: readonly Curve[] = [
  curve(256, 'prime256v1', p256),
  curve(384, 'secp384r1', p384),
  curve(521, 'secp521r1', p521),
];

function curve(bits: number, nodeName: string, oid: Buffer): Curve {
  return { bits, nodeName, oid, algorithm: encode(sequence(ecPublicKey, oid)), coordinateBytes: Math.ceil(bits / 8) };
}

export const rsaAlgorithm: Buffer = encode(sequence(rsaEncryption, derNull));
export const ed25519Algorithm: Buffer = encode(sequence(ed25519));

/** Computes a subject key identifier as Vault does: the SHA-1 hash of the key (RFC 5280 §4.2.1.2, method 1). */
export function computeKeyIdentifier(key: PublicKey): Buffer {
  return hash('sha1', key.raw, 'buffer');
}

/**
 * Computes the identifier of a CA whose certificate has none (RFC 7093 §2, method 1). The method must not change,
 * because the certificates that such a CA has issued contain the result.
 */
export function computeImpliedKeyIdentifier(key: PublicKey): Buffer {
  return hash('sha256', key.raw, 'buffer').subarray(0, 20);
}

const bytesEqual = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

export const isSameKey = (a: PublicKey, b: PublicKey): boolean => bytesEqual(a.spki, b.spki);

/**
 * Reads a SubjectPublicKeyInfo. Throws `invalid-input` for unsupported algorithms or parameters and for weak or
 * oversized keys.
 */
export function readPublicKey(from: DerReader, field: string): PublicKey {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `${field}: ${rule}`);
  };
  const element = from.next(0x30);
  const reader = from.inside(element);
  const algorithm = reader.next(0x30).whole;
  const bits = reader.bitStringElement();
  const raw = bits.content;
  reader.finish();
  const spki = element.whole;
  if (bytesEqual(algorithm, rsaAlgorithm))
    return { type: 'rsa', bits: readRsaKeySize(from.inside(bits), refuse), spki, raw };
  if (bytesEqual(algorithm, ed25519Algorithm)) {
    if (raw.length !== 32) return refuse('an Ed25519 key must be 32 bytes long');
    return { type: 'ed25519', bits: 0, spki, raw };
  }
  const set = mlDsaParameterSets.find((known) => bytesEqual(algorithm, known.algorithm));
  if (set !== undefined) {
    if (raw.length !== set.publicKeyBytes)
      return refuse(`an ML-DSA-${set.bits} key must be ${set.publicKeyBytes} bytes long`);
    return { type: 'mldsa', bits: set.bits, spki, raw };
  }
  const found = curves.find((known) => bytesEqual(algorithm, known.algorithm));
  if (found === undefined)
    return refuse('the key must be RSA, Ed25519, ML-DSA, or EC on the named curve P-256, P-384 or P-521');
  if (raw[0] !== 0x04 || raw.length !== 1 + 2 * found.coordinateBytes)
    return refuse('an EC point must be uncompressed');
  return { type: 'ec', bits: found.bits, spki, raw };
}

/** Returns `key`, or throws `invalid-input` if it is an ML-DSA key. Only the PKI engine's certificates may have one. */
export function requireClassicalKey(key: PublicKey, field: string): PublicKey {
  if (key.type === 'mldsa') throw fieldError(field, 'must have an RSA, EC or Ed25519 key, not an ML-DSA key');
  return key;
}

function readRsaKeySize(reader: DerReader, refuse: (rule: string) => never): number {
  const inner = reader.enter(0x30);
  const modulus = inner.positiveInteger();
  const exponent = inner.positiveInteger();
  inner.finish();
  reader.finish();
  const bits = (modulus.length - 1) * 8 + (32 - Math.clz32(modulus[0] ?? 0));
  if (bits < rsaBitsMin) refuse(`RSA keys < ${rsaBitsMin} bits are unsafe and not supported`);
  if (bits > rsaBitsMax) refuse(`RSA keys > ${rsaBitsMax} bits are not supported`);
  if (((modulus.at(-1) ?? 0) & 1) === 0) refuse('an RSA modulus must be odd');
  const isSmallOdd =
    exponent.length <= 4 && ((exponent.at(-1) ?? 0) & 1) === 1 && !(exponent.length === 1 && exponent[0] === 1);
  if (!isSmallOdd) refuse('an RSA exponent must be odd, from 3 to 2^32-1');
  return bits;
}

/** Checks a key as {@link importPublicKey} does. For an EC key, it takes a quarter of the time. */
export function validatePublicKey(key: PublicKey, field: string): void {
  const found = key.type === 'ec' ? curves.find(({ bits }) => bits === key.bits) : undefined;
  if (found === undefined) return void importPublicKey(key, field);
  try {
    ECDH.convertKey(key.raw, found.nodeName);
  } catch {
    throw fieldError(field, 'is not a valid key: its point is not on the curve');
  }
}

/** OpenSSL prepares a key at its first use, which doubles the time of a P-256 verification. */
const importedKeys = new WeakMap<PublicKey, KeyObject>();

/** Converts a public key to a `KeyObject`. Throws `invalid-input` if its point is off the curve or has low order. */
export function importPublicKey(key: PublicKey, field: string): KeyObject {
  const imported = importedKeys.get(key) ?? parseUntrustedPublicKey(key.spki, field);
  importedKeys.set(key, imported);
  return imported;
}
