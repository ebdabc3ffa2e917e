import type { Call } from '@lockstep/contract/engine';
import { bitString, type Der, encode, sequence } from './der.ts';
import {
  type SignatureAlgorithm,
  type Signer,
  type SigningKey,
  signBytes,
  signBytesAsync,
  signDer,
} from './sign-der.ts';
import { buildTbsCertificate, type CertificateContent } from './write-certificate.ts';

/**
 * Like `signDer`, but an RSA or ML-DSA key signs in a worker thread, because that takes up to several milliseconds.
 * Other software keys sign on the event loop.
 *
 * @throws {LockstepError} `rate-limited` if too many signatures are waiting, or the error of an external key.
 */
export async function signDerOffloaded(
  call: Pick<Call, 'offload'>,
  toBeSigned: Der,
  key: Signer,
  algorithm: SignatureAlgorithm,
): Promise<Buffer> {
  const isSlow = algorithm.type === 'rsa' || algorithm.type === 'mldsa';
  if (!isSlow && 'key' in key) return signDer(toBeSigned, key, algorithm);
  const bytes = encode(toBeSigned);
  const signing =
    'key' in key ? signBytesOffloaded(call, bytes, key, algorithm) : signBytesAsync(bytes, key, algorithm);
  return encode(sequence(bytes, algorithm.der, bitString(await signing)));
}

/**
 * Like `signBytes`, but signs in a worker thread.
 *
 * @throws {LockstepError} `rate-limited` if too many signatures are waiting.
 */
export function signBytesOffloaded(
  call: Pick<Call, 'offload'>,
  bytes: Uint8Array,
  { key }: Pick<SigningKey, 'key'>,
  { hash, isPss }: Pick<SignatureAlgorithm, 'hash' | 'isPss'>,
): Promise<Uint8Array> {
  // Copy the bytes, because posting a pooled Buffer would clone the whole pool.
  const argument: SigningTask = { bytes: new Uint8Array(bytes), key, hash, isPss };
  const module = new URL(import.meta.url);
  return call.offload<Uint8Array>({ module, exportName: 'runSigningTask', argument, isShort: true });
}

/** Like `writeCertificate`, but signs as `signDerOffloaded` does. */
export function writeCertificateOffloaded(
  call: Pick<Call, 'offload'>,
  content: CertificateContent,
  key: Signer,
  algorithm: SignatureAlgorithm,
): Promise<Buffer> {
  return signDerOffloaded(call, buildTbsCertificate(content, algorithm), key, algorithm);
}

interface SigningTask extends Pick<SigningKey, 'key'>, Pick<SignatureAlgorithm, 'hash' | 'isPss'> {
  readonly bytes: Uint8Array;
}

/** Returns the signature. Exported so that it can run in a worker thread. */
export function runSigningTask({ bytes, key, hash, isPss }: SigningTask): Uint8Array {
  return signBytes(bytes, { key }, { hash, isPss });
}
