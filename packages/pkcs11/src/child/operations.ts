import { createPublicKey, publicEncrypt, randomBytes } from 'node:crypto';
import { outputBytesMax } from '../limits.ts';
import { type CipherName, type KeySelector, Pkcs11Error, type TokenOperations } from '../protocol.ts';
import { type Cryptoki, CryptokiError } from './cryptoki.ts';
import { TokenKeys } from './token-keys.ts';

const CKM_RSA_PKCS = 0x1;
const CKM_RSA_PKCS_OAEP = 0x9;
const CKM_RSA_PKCS_PSS = 0xd;
const CKM_ECDSA = 0x1041;
const CKM_EDDSA = 0x1057;
const CKM_AES_GCM = 0x1087;
const CKZ_DATA_SPECIFIED = 1;

/** The `CKM_` and `CKG_MGF1_` constants of each hash. */
const hashConstants: { readonly [hash: string]: readonly number[] } = {
  sha1: [0x220, 1],
  sha224: [0x255, 5],
  sha256: [0x250, 2],
  sha384: [0x260, 3],
  sha512: [0x270, 4],
};

/** The bytes of a DigestInfo that precede the digest (RFC 8017, section 9.2). */
const digestInfoPrefixes: { readonly [hash: string]: string } = {
  sha256: '3031300d060960864801650304020105000420',
  sha384: '3041300d060960864801650304020205000430',
  sha512: '3051300d060960864801650304020305000440',
};

const nonceBytes = 12;
const tagBits = 128;

interface Session {
  readonly cryptoki: Cryptoki;
  readonly handle: bigint;
  readonly keys: TokenKeys;
  readonly startWithLogin: (start: () => void) => void;
}

interface Mechanism {
  readonly type: number;
  readonly parameters?: Buffer;
}

export function createOperations(
  cryptoki: Cryptoki,
  handle: bigint,
  startWithLogin: Session['startWithLogin'],
): TokenOperations {
  const keys = new TokenKeys(cryptoki, handle);
  const session = { cryptoki, handle, keys, startWithLogin };
  return {
    logIn: () => undefined,
    readPublicKey: (key) =>
      keys.readPublicKey(keys.require('private', key, ['rsa', 'ec', 'ed25519'], ['CKA_SIGN']), key),
    sign: (request) => sign(session, request),
    encrypt: ({ key, ciphers, plaintext }) => {
      const hasKey = (name: CipherName): boolean =>
        keys.find(name === 'aes-gcm' ? 'secret' : 'private', key).length > 0;
      const cipher = ciphers.find(hasKey) ?? ciphers[0] ?? 'aes-gcm';
      if (cipher === 'aes-gcm') return { cipher, ciphertext: encryptWithGcm(session, key, plaintext) };
      // Some tokens can only decrypt with RSA, so encrypt in software.
      const jwk = keys.readPublicKey(keys.require('private', key, ['rsa'], ['CKA_DECRYPT']), key);
      const publicKey = createPublicKey({ key: jwk, format: 'jwk' });
      if ((publicKey.asymmetricKeyDetails?.modulusLength ?? 0) < 2048)
        throw new Pkcs11Error('misconfigured', `private key "${key.label || key.id}" must have at least 2048 bits`);
      return { cipher, ciphertext: publicEncrypt({ key: publicKey, oaepHash: getOaepHash(cipher) }, plaintext) };
    },
    decrypt: (request) => decrypt(session, request),
  };
}

function sign(session: Session, request: Parameters<TokenOperations['sign']>[0]): Buffer {
  const { key, keyType, hash, isPss, data } = request;
  const { handle } = session.keys.require('private', key, [keyType], ['CKA_SIGN']);
  const run = (mechanism: Mechanism, input: Uint8Array): Buffer =>
    transform(session, 'Sign', { mechanism, key: handle }, input);
  if (keyType !== 'rsa') return run({ type: keyType === 'ec' ? CKM_ECDSA : CKM_EDDSA }, data);
  if (!isPss)
    return run({ type: CKM_RSA_PKCS }, Buffer.concat([Buffer.from(digestInfoPrefixes[hash ?? ''] ?? '', 'hex'), data]));
  const parameters = session.cryptoki.pack(...(hashConstants[hash ?? ''] ?? []), data.length);
  return run({ type: CKM_RSA_PKCS_PSS, parameters }, data);
}

/** Returns the nonce, followed by the ciphertext and the tag. */
function encryptWithGcm(session: Session, selector: KeySelector, plaintext: Uint8Array): Buffer {
  const { handle: key } = session.keys.require('secret', selector, ['aes'], ['CKA_ENCRYPT', 'CKA_DECRYPT']);
  const encrypt = (nonce: Buffer): Buffer => {
    const ciphertext = transform(session, 'Encrypt', { mechanism: buildGcm(session, nonce), key }, plaintext);
    // Read the nonce only now, because a token may have replaced it with its own.
    if (nonce.every((byte) => byte === 0))
      throw new Pkcs11Error('misconfigured', 'the token neither accepts nor generates a nonce for AES-GCM');
    return Buffer.concat([nonce, ciphertext]);
  };
  try {
    return encrypt(randomBytes(nonceBytes));
  } catch (error) {
    if (!(error instanceof CryptokiError) || error.reason !== 'misconfigured') throw error;
    // A token that generates the nonce, such as AWS CloudHSM, may require a buffer of zeros.
    return encrypt(Buffer.alloc(nonceBytes));
  }
}

function decrypt(session: Session, { key, cipher, ciphertext }: Parameters<TokenOperations['decrypt']>[0]): Buffer {
  if (cipher === 'aes-gcm') {
    const { handle } = session.keys.require('secret', key, ['aes'], ['CKA_DECRYPT']);
    const mechanism = buildGcm(session, Buffer.from(ciphertext.subarray(0, nonceBytes)));
    return transform(session, 'Decrypt', { mechanism, key: handle }, ciphertext.subarray(nonceBytes));
  }
  const { handle } = session.keys.require('private', key, ['rsa'], ['CKA_DECRYPT']);
  const parameters = session.cryptoki.pack(...(hashConstants[getOaepHash(cipher)] ?? []), CKZ_DATA_SPECIFIED, 0, 0);
  const mechanism = { type: CKM_RSA_PKCS_OAEP, parameters };
  try {
    return transform(session, 'Decrypt', { mechanism, key: handle }, ciphertext);
  } catch (error) {
    if (!(error instanceof CryptokiError) || error.reason !== 'misconfigured') throw error;
    const advice = `if the token does not support OAEP with ${getOaepHash(cipher)}, set rsa_oaep_hash`;
    throw new Pkcs11Error('misconfigured', `${error.message}; ${advice}`);
  }
}

function buildGcm({ cryptoki }: Session, nonce: Buffer): Mechanism {
  return { type: CKM_AES_GCM, parameters: cryptoki.pack(nonce, nonce.length, 8 * nonce.length, 0, 0, tagBits) };
}

function getOaepHash(cipher: CipherName): string {
  return cipher.replace('rsa-oaep-', '');
}

/** Runs a single-part operation. */
function transform(
  { cryptoki: { call, pack }, handle, keys, startWithLogin }: Session,
  operation: 'Sign' | 'Encrypt' | 'Decrypt',
  { mechanism: { type, parameters }, key }: { readonly mechanism: Mechanism; readonly key: bigint },
  input: Uint8Array,
): Buffer {
  const output = Buffer.alloc(outputBytesMax);
  const length = pack(outputBytesMax);
  const start = (): void =>
    call(`C_${operation}Init`, handle, pack(type, parameters ?? 0, parameters?.length ?? 0), key);
  if (type !== CKM_AES_GCM && keys.needsOwnLogin(key)) startWithLogin(start);
  else start();
  call(`C_${operation}`, handle, Buffer.from(input), input.length, output, length);
  return output.subarray(0, Number(length.readBigUInt64LE()));
}
