// Signs and verifies prehashed input, which Node.js does not support directly. ECDSA uses a library. For RSA, this
// module encodes the message (RFC 8017) and Node.js performs the key operation.
import {
  constants,
  hash as hashOf,
  type KeyObject,
  privateEncrypt,
  publicDecrypt,
  randomBytes,
  timingSafeEqual,
} from 'node:crypto';
import { brainpoolP256r1, brainpoolP384r1, brainpoolP512r1 } from '@noble/curves/misc.js';
import { p256, p384, p521 } from '@noble/curves/nist.js';
import { secp256k1 } from '@noble/curves/secp256k1.js';
import type { SignatureJob } from './signature-job.ts';

const curves = {
  prime256v1: p256,
  secp384r1: p384,
  secp521r1: p521,
  secp256k1,
  brainpoolP256r1,
  brainpoolP384r1,
  brainpoolP512r1,
};

export function signDigest(work: SignatureJob): Uint8Array | undefined {
  const { key, input, hash } = work;
  if (key.asymmetricKeyType !== 'rsa') {
    const secret = key.export({ format: 'raw-private' });
    return getCurve(key).sign(input, secret, { ...digestOptions, format: getSignatureFormat(work) });
  }
  if (work.rsaPadding === 'pkcs1v15') {
    const message = encodeDigestInfo(hash, input);
    return message === undefined ? undefined : privateEncrypt({ key, padding: constants.RSA_PKCS1_PADDING }, message);
  }
  if (hash === undefined || input.length !== hashBytes(hash)) return undefined;
  const encoded = encodePss({ ...getModulusSizes(key), hash, digest: input }, work.saltBytes);
  return encoded === undefined ? undefined : privateEncrypt({ key, padding: constants.RSA_NO_PADDING }, encoded);
}

export function verifyDigest(work: SignatureJob, signature: Uint8Array): boolean {
  const { key, input, hash } = work;
  if (key.asymmetricKeyType !== 'rsa') {
    const point = key.export({ format: 'raw-public' });
    return getCurve(key).verify(signature, input, point, { ...digestOptions, format: getSignatureFormat(work) });
  }
  if (work.rsaPadding === 'pkcs1v15') {
    const message = encodeDigestInfo(hash, input);
    const signed = publicDecrypt({ key, padding: constants.RSA_PKCS1_PADDING }, signature);
    return message !== undefined && signed.length === message.length && timingSafeEqual(signed, message);
  }
  if (hash === undefined || input.length !== hashBytes(hash)) return false;
  const encoded = publicDecrypt({ key, padding: constants.RSA_NO_PADDING }, signature);
  return verifyPss(encoded, { ...getModulusSizes(key), hash, digest: input }, work.saltBytes);
}

// Accept both forms of an ECDSA signature (low and high S value), because other implementations produce both.
const digestOptions = { prehash: false, lowS: false } as const;

function getSignatureFormat({ encoding }: SignatureJob): 'der' | 'compact' {
  return encoding === 'der' ? 'der' : 'compact';
}

function getCurve(key: KeyObject) {
  return curves[key.asymmetricKeyDetails?.namedCurve as keyof typeof curves];
}

/**
 * Converts an ECDSA signature to its equivalent with a low S value. Verifiers built on libsecp256k1 reject the other
 * form.
 */
export function normalizeLowS(work: SignatureJob, signature: Uint8Array): Uint8Array {
  const { Signature, Point } = getCurve(work.key);
  const parsed = Signature.fromBytes(signature, getSignatureFormat(work));
  return parsed.hasHighS()
    ? new Signature(parsed.r, Point.Fn.neg(parsed.s)).toBytes(getSignatureFormat(work))
    : signature;
}

/** Last component of each hash algorithm's OID. The common prefix is 2.16.840.1.101.3.4.2. */
const hashArcs: { readonly [hash: string]: number } = {
  sha256: 1,
  sha384: 2,
  sha512: 3,
  sha224: 4,
  'sha3-224': 7,
  'sha3-256': 8,
  'sha3-384': 9,
  'sha3-512': 10,
};

/** Encodes a DigestInfo (RFC 8017 §9.2). Returns the digest unchanged if no hash is specified. */
function encodeDigestInfo(hash: string | undefined, digest: Uint8Array): Buffer | undefined {
  if (hash === undefined) return Buffer.from(digest);
  if (digest.length !== hashBytes(hash)) return undefined;
  const arc = hashArcs[hash];
  const algorithm =
    arc === undefined
      ? Buffer.from('300906052b0e03021a0500', 'hex')
      : Buffer.from([0x30, 13, 6, 9, 0x60, 0x86, 0x48, 1, 0x65, 3, 4, 2, arc, 5, 0]);
  const head = [0x30, algorithm.length + 2 + digest.length];
  return Buffer.concat([Buffer.from(head), algorithm, Buffer.from([4, digest.length]), digest]);
}

function hashBytes(hash: string): number {
  return hashOf(hash, '', 'buffer').length;
}

interface PssMessage {
  readonly hash: string;
  readonly digest: Uint8Array;
  /** Bit length of the encoded message (emBits), one less than that of the modulus. */
  readonly bits: number;
  readonly modulusBytes: number;
}

function getModulusSizes(key: KeyObject): Pick<PssMessage, 'bits' | 'modulusBytes'> {
  const length = key.asymmetricKeyDetails?.modulusLength ?? 0;
  return { bits: length - 1, modulusBytes: Math.ceil(length / 8) };
}

/** Implements EMSA-PSS-ENCODE (RFC 8017 §9.1.1). Returns undefined if the salt does not fit. */
function encodePss(message: PssMessage, saltBytes: SignatureJob['saltBytes']): Buffer | undefined {
  const { hash, digest, bits, modulusBytes } = message;
  const size = Math.ceil(bits / 8);
  const saltBytesMax = size - digest.length - 2;
  const saltLength = saltBytes === 'max' ? saltBytesMax : saltBytes === 'hash' ? digest.length : saltBytes;
  if (saltLength < 0 || saltLength > saltBytesMax) return undefined;
  const salt = randomBytes(saltLength);
  const check = hashOf(hash, Buffer.concat([Buffer.alloc(8), digest, salt]), 'buffer');
  const block = Buffer.concat([Buffer.alloc(saltBytesMax - saltLength), Buffer.from([1]), salt]);
  const masked = applyMgf1Mask(block, check, hash);
  masked[0] = (masked[0] ?? 0) & (0xff >> (8 * size - bits));
  const encoded = Buffer.concat([masked, check, Buffer.from([0xbc])]);
  return Buffer.concat([Buffer.alloc(modulusBytes - size), encoded]);
}

/** Implements EMSA-PSS-VERIFY (RFC 8017 §9.1.2). */
function verifyPss(padded: Buffer, message: PssMessage, saltBytes: SignatureJob['saltBytes']): boolean {
  const { hash, digest, bits, modulusBytes } = message;
  const size = Math.ceil(bits / 8);
  const encoded = padded.subarray(modulusBytes - size);
  const blockEnd = size - digest.length - 1;
  const unused = 0xff & ~(0xff >> (8 * size - bits));
  if (encoded.at(-1) !== 0xbc || ((encoded[0] ?? 0) & unused) !== 0) return false;
  const check = encoded.subarray(blockEnd, -1);
  const block = applyMgf1Mask(encoded.subarray(0, blockEnd), check, hash);
  block[0] = (block[0] ?? 0) & ~unused;
  const separatorIndex = block.findIndex((byte) => byte !== 0);
  if (separatorIndex < 0 || block[separatorIndex] !== 1) return false;
  const salt = block.subarray(separatorIndex + 1);
  const wanted = saltBytes === 'max' ? salt.length : saltBytes === 'hash' ? digest.length : saltBytes;
  const expected = hashOf(hash, Buffer.concat([Buffer.alloc(8), digest, salt]), 'buffer');
  return salt.length === wanted && timingSafeEqual(expected, check);
}

/** XORs `block` with the MGF1 mask generated from `seed` (RFC 8017 §B.2.1). */
function applyMgf1Mask(block: Uint8Array, seed: Uint8Array, hash: string): Buffer {
  const masked = Buffer.from(block);
  const counter = Buffer.alloc(4);
  for (let at = 0, round = 0; at < masked.length; round++) {
    counter.writeUInt32BE(round);
    for (const byte of hashOf(hash, Buffer.concat([seed, counter]), 'buffer')) {
      if (at >= masked.length) break;
      masked[at] = (masked[at] ?? 0) ^ byte;
      at++;
    }
  }
  return masked;
}
