// The proofs of a password (MySQL source documentation, "Authentication Methods").
import { constants, hash, publicEncrypt } from 'node:crypto';
import type { Secret } from '@lockstep/contract/secret';
import { parseUntrustedPublicKey } from '@lockstep/x509/untrusted-key';
import { terminate } from '../field-reader.ts';

export const nativePassword = 'mysql_native_password';
export const cachingSha2Password = 'caching_sha2_password';
export const clearPassword = 'mysql_clear_password';

/** A plugin that answers a nonce with a proof, which does not reveal the password. */
export type ScramblePlugin = typeof nativePassword | typeof cachingSha2Password;

/** The one-byte messages of `caching_sha2_password`. */
export const cachingSha2Messages = { requestPublicKey: 2, fastAuthSuccess: 3, performFullAuthentication: 4 } as const;

export function isScramblePlugin(plugin: string): plugin is ScramblePlugin {
  return plugin === nativePassword || plugin === cachingSha2Password;
}

/** Returns the plugin with which to answer a greeting. The server can still switch to the account's own. */
export function selectInitialPlugin(serverDefault: string): ScramblePlugin {
  return isScramblePlugin(serverDefault) ? serverDefault : nativePassword;
}

export function computeScramble(plugin: ScramblePlugin, password: Secret, nonce: Buffer): Buffer {
  const digest = (...parts: readonly Buffer[]): Buffer =>
    hash(plugin === nativePassword ? 'sha1' : 'sha256', Buffer.concat(parts), 'buffer');
  const once = digest(password.reveal());
  const twice = digest(once);
  return xor(once, plugin === nativePassword ? digest(nonce, twice) : digest(twice, nonce));
}

/** Encrypts the password for a full authentication of `caching_sha2_password` without TLS. */
export function encryptPassword(password: Secret, nonce: Buffer, publicKeyPem: string): Buffer {
  const key = parseUntrustedPublicKey(publicKeyPem, "the server's public key");
  return publicEncrypt({ key, padding: constants.RSA_PKCS1_OAEP_PADDING }, xor(terminate(password.reveal()), nonce));
}

/** The mask repeats if it is shorter. */
function xor(bytes: Buffer, mask: Buffer): Buffer {
  return Buffer.from(bytes.map((byte, index) => byte ^ mask.readUInt8(index % mask.length)));
}
