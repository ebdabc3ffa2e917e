// CPU-intensive operations that can run in a worker thread. Arguments and results are cloneable, and invalid input is
// reported through return values instead of exceptions.
import { constants, generateKeyPairSync, type KeyObject, privateDecrypt, sign, verify } from 'node:crypto';
import type { KeyVersion } from './facts.generated.ts';
import { isSlhDsa } from './key-types.ts';
import { verifyDigest, signDigest, normalizeLowS } from './sign-digest.ts';
import type { SignatureJob } from './signature-job.ts';

/** Signs the input. Returns undefined if it cannot be signed with the given key and parameters. */
export function makeSignature(work: SignatureJob): Uint8Array | undefined {
  try {
    const signature = work.isPrehashed ? signDigest(work) : sign(work.hash, work.input, toNodeKeyOptions(work));
    if (signature === undefined) return undefined;
    // Verify the signature just made, because OpenSSL signs with an SLH-DSA key even if its public and private parts do
    // not match.
    if (isSlhDsa(work.key.asymmetricKeyType) && !checkSignature({ ...work, signature })) return undefined;
    return work.key.asymmetricKeyDetails?.namedCurve === 'secp256k1' ? normalizeLowS(work, signature) : signature;
  } catch {
    return undefined;
  }
}

export function checkSignature({ signature, ...work }: SignatureJob & { readonly signature: Uint8Array }): boolean {
  try {
    return work.isPrehashed
      ? verifyDigest(work, signature)
      : verify(work.hash, work.input, toNodeKeyOptions(work), signature);
  } catch {
    return false;
  }
}

function toNodeKeyOptions({ key, rsaPadding, saltBytes, encoding }: SignatureJob) {
  if (key.asymmetricKeyType !== 'rsa') return { key, dsaEncoding: encoding };
  if (rsaPadding === 'pkcs1v15') return { key, padding: constants.RSA_PKCS1_PADDING };
  const named = { max: constants.RSA_PSS_SALTLEN_AUTO, hash: constants.RSA_PSS_SALTLEN_DIGEST };
  return {
    key,
    padding: constants.RSA_PKCS1_PSS_PADDING,
    saltLength: typeof saltBytes === 'number' ? saltBytes : named[saltBytes],
  };
}

/** Decrypts with RSA-OAEP. Returns undefined if decryption fails. */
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

/** Generates a DER-encoded key pair. `type` and `curve` are Node.js names. */
export function generateAsymmetricKeyPair(work: {
  readonly type: string;
  readonly curve?: string;
}): Pick<KeyVersion, 'secret' | 'publicKey'> {
  // The cast selects one of Node's per-type overloads. Key types without a curve ignore `namedCurve`.
  const { privateKey, publicKey } = generateKeyPairSync(work.type as 'ec', {
    namedCurve: work.curve ?? '',
    privateKeyEncoding: { format: 'der', type: 'pkcs8' },
    publicKeyEncoding: { format: 'der', type: 'spki' },
  });
  return { secret: privateKey, publicKey };
}
