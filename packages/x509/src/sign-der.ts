// Signs and verifies DER structures with CA keys.
import { constants, type KeyObject, sign, verify } from 'node:crypto';
import type { ExternalKey } from '@lockstep/contract/external-key';
import { bitString, type Der, derNull, encode, tagExplicit, integer, sequence } from './der.ts';
import { mlDsaParameterSets } from './ml-dsa.ts';
import * as oids from './oids.ts';
import type { KeyType } from './public-key.ts';
import { loadStoredPrivateKey } from './stored-key.ts';

/** A private key in its stored form. */
export interface StoredPrivateKey {
  /** `rsa`, `ec`, `ed25519` or `mldsa`. */
  readonly type: string;
  readonly bits: number;
  readonly pkcs8: Uint8Array;
}

/** A private key ready to sign. */
export interface SigningKey {
  readonly record: StoredPrivateKey;
  readonly key: KeyObject;
}

/** The type and size of a key, which determine its signature algorithms. */
export type KeyKind = Pick<StoredPrivateKey, 'type' | 'bits'>;

/** A key that signs in an HSM or a KMS. */
export interface ExternalSigningKey extends Pick<ExternalKey, 'sign'> {
  readonly record: KeyKind;
}

/** A key for the functions that sign asynchronously. */
export type Signer = SigningKey | ExternalSigningKey;

export interface SignatureAlgorithm {
  /** Algorithm name as used by Go and Vault's API. */
  readonly name: string;
  /** Key type that the algorithm requires. */
  readonly type: KeyType;
  /** The `asymmetricKeyType` that the algorithm requires. For ML-DSA, it includes the parameter set. */
  readonly nodeKeyType: string;
  readonly hash: string | null;
  /** Whether the algorithm is RSASSA-PSS (RFC 8017 §8.1). */
  readonly isPss: boolean;
  /** AlgorithmIdentifier in DER. */
  readonly der: Buffer;
}

const plain = (type: KeyType, name: string, hash: string | null, ...parts: readonly Buffer[]): SignatureAlgorithm => ({
  name,
  type,
  nodeKeyType: type,
  hash,
  isPss: false,
  der: encode(sequence(...parts)),
});

/** Defines an RSASSA-PSS algorithm whose MGF1 hash and salt length match the message hash (RFC 4055 §3.1). */
function pss(
  name: string,
  hash: string,
  hashOid: Buffer,
  hashParameters: readonly Der[] = [derNull],
): SignatureAlgorithm {
  const digest = sequence(hashOid, ...hashParameters);
  const parameters = sequence(
    tagExplicit(0, digest),
    tagExplicit(1, sequence(oids.mgf1, digest)),
    tagExplicit(2, integer(digestBytes[hash] ?? 0)),
  );
  return { name, type: 'rsa', nodeKeyType: 'rsa', hash, isPss: true, der: encode(sequence(oids.rsaPss, parameters)) };
}
const digestBytes: { readonly [hash: string]: number } = { sha256: 32, sha384: 48, sha512: 64 };

const ed25519 = plain('ed25519', 'Ed25519', null, oids.ed25519);
/** ECDSA algorithms by curve size, each with a hash of matching strength (RFC 5758 §3.2). */
const ecdsa: { readonly [bits: number]: SignatureAlgorithm } = {
  256: plain('ec', 'ECDSAWithSHA256', 'sha256', oids.ecdsaSha256),
  384: plain('ec', 'ECDSAWithSHA384', 'sha384', oids.ecdsaSha384),
  521: plain('ec', 'ECDSAWithSHA512', 'sha512', oids.ecdsaSha512),
};
/** ML-DSA algorithms by parameter set. They sign the message itself, with an empty context (RFC 9881 §3). */
const mlDsa: { readonly [bits: number]: SignatureAlgorithm } = Object.fromEntries(
  mlDsaParameterSets.map(({ bits, nodeName, algorithm }) => [
    bits,
    { name: `MLDSA${bits}`, type: 'mldsa', nodeKeyType: nodeName, hash: null, isPss: false, der: algorithm },
  ]),
);
/** RSA PKCS #1 v1.5 algorithms by `signature_bits` (RFC 4055 §5). */
const rsa: { readonly [bits: number]: SignatureAlgorithm } = {
  256: plain('rsa', 'SHA256WithRSA', 'sha256', oids.rsaSha256, derNull),
  384: plain('rsa', 'SHA384WithRSA', 'sha384', oids.rsaSha384, derNull),
  512: plain('rsa', 'SHA512WithRSA', 'sha512', oids.rsaSha512, derNull),
};
const rsaPss: { readonly [bits: number]: SignatureAlgorithm } = {
  256: pss('SHA256WithRSAPSS', 'sha256', oids.sha256),
  384: pss('SHA384WithRSAPSS', 'sha384', oids.sha384),
  512: pss('SHA512WithRSAPSS', 'sha512', oids.sha512),
};

export const allowedSignatureHashBits: readonly number[] = [0, 256, 384, 512];

export interface SignatureOptions {
  /** Hash size for RSA signatures. 0 selects SHA-256. Ignored for other key types. */
  readonly bits: number;
  /** Whether to use PSS padding. Applies only to RSA. */
  readonly isPss: boolean;
}
const defaultSignatureOptions: SignatureOptions = { bits: 0, isPss: false };

export function selectSignatureAlgorithm(
  key: KeyKind,
  { bits, isPss }: SignatureOptions = defaultSignatureOptions,
): SignatureAlgorithm {
  if (key.type === 'ed25519') return ed25519;
  const rsaAlgorithm = (isPss ? rsaPss : rsa)[bits === 0 ? 256 : bits];
  const found = key.type === 'mldsa' ? mlDsa[key.bits] : key.type === 'ec' ? ecdsa[key.bits] : rsaAlgorithm;
  if (found === undefined) throw new Error(`invariant broken: no signature algorithm for ${key.type} ${key.bits}`);
  return found;
}

/**
 * RSA-PSS algorithm identifiers that omit the hash's NULL parameter. Verifiers must accept these too (RFC 4055 §2.1).
 */
const pssWithoutNull = [
  pss('SHA256WithRSAPSS', 'sha256', oids.sha256, []),
  pss('SHA384WithRSAPSS', 'sha384', oids.sha384, []),
  pss('SHA512WithRSAPSS', 'sha512', oids.sha512, []),
];

const all = [ed25519, ...[ecdsa, rsa, rsaPss, mlDsa].flatMap((table) => Object.values(table)), ...pssWithoutNull];

/**
 * RSA identifiers without the NULL parameter. RFC 4055 §5 requires signers to include it but verifiers to accept its
 * absence.
 */
const rsaWithoutNull = Object.values(rsa).map((known): readonly [Buffer, SignatureAlgorithm] => [
  encode(sequence(known.der.subarray(2, -derNull.length))),
  known,
]);

/** Looks up a DER AlgorithmIdentifier. Returns undefined if the algorithm is unsupported. */
export function findSignatureAlgorithm(der: Uint8Array): SignatureAlgorithm | undefined {
  return all.find((known) => known.der.equals(der)) ?? rsaWithoutNull.find(([bare]) => bare.equals(der))?.[1];
}

const sha1Algorithms = [
  plain('ec', 'ECDSAWithSHA1', 'sha1', oids.ecdsaSha1),
  ...[oids.rsaSha1, oids.oiwRsaSha1].flatMap((id) => [
    plain('rsa', 'SHA1WithRSA', 'sha1', id, derNull),
    plain('rsa', 'SHA1WithRSA', 'sha1', id),
  ]),
];

/**
 * Like `findSignatureAlgorithm`, but also accepts SHA-1. A CSR's signature only proves possession of its key, which
 * does not depend on collision resistance.
 */
export function findCsrSignatureAlgorithm(der: Uint8Array): SignatureAlgorithm | undefined {
  return findSignatureAlgorithm(der) ?? sha1Algorithms.find((known) => known.der.equals(der));
}

/** Looks up an algorithm by its Go name. Returns undefined if it is unknown or incompatible with `key`. */
export function findSignatureAlgorithmByName(name: string, key: KeyKind): SignatureAlgorithm | undefined {
  const candidates =
    key.type === 'rsa' ? [...Object.values(rsa), ...Object.values(rsaPss)] : [selectSignatureAlgorithm(key)];
  return candidates.find((known) => known.name.toLowerCase() === name.toLowerCase());
}

/** Signs a certificate, CSR or CRL body and returns `SEQUENCE { toBeSigned, algorithm, signature }`. */
export function signDer(toBeSigned: Der, key: SigningKey, algorithm: SignatureAlgorithm): Buffer {
  const bytes = encode(toBeSigned);
  return encode(sequence(bytes, algorithm.der, bitString(signBytes(bytes, key, algorithm))));
}

export function signBytes(
  bytes: Uint8Array,
  { key }: Pick<SigningKey, 'key'>,
  { hash, isPss }: Pick<SignatureAlgorithm, 'hash' | 'isPss'>,
): Buffer {
  return sign(hash, bytes, isPss ? { key, ...pssPadding } : key);
}

/**
 * Signs in the Node.js thread pool, so that multi-megabyte input does not block the event loop, or with an external
 * key.
 */
export function signBytesAsync(
  bytes: Uint8Array,
  signer: Signer,
  { hash, isPss }: SignatureAlgorithm,
): Promise<Buffer> {
  if ('sign' in signer) return signer.sign(bytes, { hash, isPss });
  const { key } = signer;
  return new Promise((resolve, reject) => {
    sign(hash, bytes, isPss ? { key, ...pssPadding } : key, (error, signature) => {
      if (error === null) resolve(signature);
      else reject(error);
    });
  });
}

const pssPadding = {
  padding: constants.RSA_PKCS1_PSS_PADDING,
  saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
};

/** Reports whether `signature` is valid for the message, key and algorithm. */
export function verifySignature(
  signature: Uint8Array,
  {
    message,
    key,
    algorithm,
  }: { readonly message: Uint8Array; readonly key: KeyObject; readonly algorithm: SignatureAlgorithm },
): boolean {
  if (key.asymmetricKeyType !== algorithm.nodeKeyType) return false;
  return verify(algorithm.hash, message, algorithm.isPss ? { key, ...pssPadding } : key, signature);
}

export function loadSigningKey(record: StoredPrivateKey): SigningKey {
  return { record, key: loadStoredPrivateKey(record.pkcs8) };
}
