// AEAD ciphers and key wrapping for transit. As in Vault, AEAD output is the nonce, ciphertext and tag, concatenated.
import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto';

export type AeadName = 'aes256-gcm96' | 'aes128-gcm96' | 'chacha20-poly1305' | 'xchacha20-poly1305';

type NodeCipher = 'aes-256-gcm' | 'aes-128-gcm' | 'chacha20-poly1305';

const ciphers: { readonly [name in AeadName]: { readonly node: NodeCipher; readonly nonceBytes: number } } = {
  'aes256-gcm96': { node: 'aes-256-gcm', nonceBytes: 12 },
  'aes128-gcm96': { node: 'aes-128-gcm', nonceBytes: 12 },
  'chacha20-poly1305': { node: 'chacha20-poly1305', nonceBytes: 12 },
  'xchacha20-poly1305': { node: 'chacha20-poly1305', nonceBytes: 24 },
};
const tagBytes = 16;

export type AeadKey = Buffer | KeyObject;

export function getNonceLength(name: AeadName): number {
  return ciphers[name].nonceBytes;
}

export interface AeadOptions {
  readonly name: AeadName;
  readonly key: AeadKey;
  readonly associatedData: Buffer;
}

export function aeadEncrypt(plaintext: Buffer, nonce: Buffer, { name, key, associatedData }: AeadOptions): Buffer {
  const inner = resolveKeyAndNonce(name, key, nonce);
  const cipher = createCipheriv(getNodeCipher(name), inner.key, inner.nonce, { authTagLength: tagBytes });
  cipher.setAAD(associatedData, { plaintextLength: plaintext.length });
  const body = cipher.update(plaintext);
  const end = cipher.final();
  return Buffer.concat([nonce, body, end, cipher.getAuthTag()]);
}

/**
 * Decrypts an AEAD message. Returns `short` if it cannot hold a nonce and a tag, or undefined if authentication fails.
 */
export function aeadDecrypt(sealed: Buffer, { name, key, associatedData }: AeadOptions): Buffer | 'short' | undefined {
  const size = getNonceLength(name);
  if (sealed.length < size + tagBytes) return 'short';
  const inner = resolveKeyAndNonce(name, key, sealed.subarray(0, size));
  const decipher = createDecipheriv(getNodeCipher(name), inner.key, inner.nonce, { authTagLength: tagBytes });
  const body = sealed.subarray(size, -tagBytes);
  decipher.setAAD(associatedData, { plaintextLength: body.length });
  decipher.setAuthTag(sealed.subarray(-tagBytes));
  const plaintext = decipher.update(body);
  try {
    decipher.final();
    return plaintext;
  } catch {
    return undefined;
  }
}

// Node.js declares separate overloads for these ciphers although their APIs are identical, hence the cast.
function getNodeCipher(name: AeadName): 'chacha20-poly1305' {
  return ciphers[name].node as 'chacha20-poly1305';
}

/**
 * Returns the key and nonce to pass to Node.js. XChaCha20 is ChaCha20 with a subkey derived from the first 16 nonce
 * bytes (draft-irtf-cfrg-xchacha §2.3).
 */
function resolveKeyAndNonce(
  name: AeadName,
  key: AeadKey,
  nonce: Buffer,
): { readonly key: AeadKey; readonly nonce: Buffer } {
  if (name !== 'xchacha20-poly1305') return { key, nonce };
  return {
    key: hChaCha20(Buffer.isBuffer(key) ? key : key.export(), nonce.subarray(0, 16)),
    nonce: Buffer.concat([Buffer.alloc(4), nonce.subarray(16)]),
  };
}

const chaChaConstants = Buffer.from('expand 32-byte k', 'latin1');

/**
 * Computes HChaCha20, which is the ChaCha20 block function without the final addition of the input state. OpenSSL
 * exposes only the full block, so the input is subtracted from its first and last rows.
 */
export function hChaCha20(key: Buffer, input: Buffer): Buffer {
  const block = createCipheriv('chacha20', key, input).update(Buffer.alloc(64));
  const subkey = Buffer.allocUnsafe(32);
  for (let at = 0; at < 16; at += 4) {
    subkey.writeUInt32LE((block.readUInt32LE(at) - chaChaConstants.readUInt32LE(at)) >>> 0, at);
    subkey.writeUInt32LE((block.readUInt32LE(48 + at) - input.readUInt32LE(at)) >>> 0, 16 + at);
  }
  return subkey;
}

const wrapIv = Buffer.from('a65959a6', 'hex');

/** AES key wrap with padding (RFC 5649). */
export function wrapKey(key: Buffer, wrapping: Buffer): Buffer {
  const cipher = createCipheriv('id-aes256-wrap-pad', wrapping, wrapIv);
  return Buffer.concat([cipher.update(key), cipher.final()]);
}

/** Unwraps a key (RFC 5649). Returns undefined if the integrity check fails. */
export function unwrapKey(wrapped: Buffer, wrapping: Buffer): Buffer | undefined {
  try {
    const decipher = createDecipheriv('id-aes256-wrap-pad', wrapping, wrapIv);
    return Buffer.concat([decipher.update(wrapped), decipher.final()]);
  } catch {
    return undefined;
  }
}
