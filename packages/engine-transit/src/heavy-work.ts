// What takes milliseconds, as functions that a thread of its own can run: arguments and results can be cloned, and nothing is thrown
// that a caller should hear of.
import { constants, generateKeyPairSync, type KeyObject, privateDecrypt, sign, verify } from 'node:crypto';
import type { KeyVersion } from './facts.generated.ts';
import { isSlhDsa } from './key-types.ts';
import { checkDigest, signDigest, withLowS } from './sign-digest.ts';
import type { SignatureWork } from './signature-work.ts';

/** Undefined where the input can't be signed so. */
export function makeSignature(work: SignatureWork): Uint8Array | undefined {
  try {
    const signature = work.isPrehashed ? signDigest(work) : sign(work.hash, work.input, nodeKey(work));
    if (signature === undefined) return undefined;
    // OpenSSL signs with an SLH-DSA key whose halves do not match. Verifying costs a small fraction of signing.
    if (isSlhDsa(work.key.asymmetricKeyType) && !checkSignature({ ...work, signature })) return undefined;
    return work.key.asymmetricKeyDetails?.namedCurve === 'secp256k1' ? withLowS(work, signature) : signature;
  } catch {
    return undefined;
  }
}

export function checkSignature({ signature, ...work }: SignatureWork & { readonly signature: Uint8Array }): boolean {
  try {
    return work.isPrehashed ? checkDigest(work, signature) : verify(work.hash, work.input, nodeKey(work), signature);
  } catch {
    return false;
  }
}

function nodeKey({ key, rsaPadding, saltBytes, encoding }: SignatureWork) {
  if (key.asymmetricKeyType !== 'rsa') return { key, dsaEncoding: encoding };
  if (rsaPadding === 'pkcs1v15') return { key, padding: constants.RSA_PKCS1_PADDING };
  const named = { max: constants.RSA_PSS_SALTLEN_AUTO, hash: constants.RSA_PSS_SALTLEN_DIGEST };
  return {
    key,
    padding: constants.RSA_PKCS1_PSS_PADDING,
    saltLength: typeof saltBytes === 'number' ? saltBytes : named[saltBytes],
  };
}

/** OAEP. Undefined where it was not encrypted for this key. */
export function decryptRsa(work: {
  readonly key: KeyObject;
  readonly hash: string;
  readonly ciphertext: Uint8Array;
}): Uint8Array | undefined {
  try {
    return privateDecrypt(
      { key: work.key, padding: constants.RSA_PKCS1_OAEP_PADDING, oaepHash: work.hash },
      work.ciphertext,
    );
  } catch {
    return undefined;
  }
}

/** Takes Node's names. */
export function generatePair(work: {
  readonly type: string;
  readonly curve?: string;
}): Pick<KeyVersion, 'secret' | 'publicKey'> {
  // Node declares one overload for each type. Types without a curve ignore it.
  const { privateKey, publicKey } = generateKeyPairSync(work.type as 'ec', {
    namedCurve: work.curve ?? '',
    privateKeyEncoding: { format: 'der', type: 'pkcs8' },
    publicKeyEncoding: { format: 'der', type: 'spki' },
  });
  return { secret: privateKey, publicKey };
}
