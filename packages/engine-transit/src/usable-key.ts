// Loads transit keys and selects their versions for cryptographic operations.
import { createHmac, type KeyObject } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { memoizeParser } from '@lockstep/contract/state';
import { loadStoredPrivateKey, loadStoredPublicKey } from '@lockstep/x509/stored-key';
import type { KeySettings, KeyVersion } from './facts.generated.ts';
import { findKeyType, type KeyType } from './key-types.ts';
import { loadMlDsaKey } from './ml-dsa.ts';
import { readKeySettings, readKeyVersion } from './records.ts';

export interface UsableKey {
  readonly name: string;
  readonly type: KeyType;
  readonly settings: KeySettings;
  /** Returns the given version, or undefined if it is not stored. */
  readonly version: (number: number) => KeyVersion | undefined;
}

export function getKeyType(settings: KeySettings): KeyType {
  const type = findKeyType(settings.keyType);
  assert(type !== undefined, 'a stored key must have a known type');
  return type;
}

/** Returns the named key, or undefined if it does not exist. Throws `failed-precondition` if it is soft-deleted. */
export function findUsableKey(call: Call, name: string): UsableKey | undefined {
  const settings = readKeySettings(call.state, name);
  if (settings === undefined) return undefined;
  requireKeyNotSoftDeleted(settings);
  const version = (number: number): KeyVersion | undefined => {
    // Another request may replace the key while a batch is running. Recheck its type, so that key material is never
    // used with the wrong algorithm.
    if (readKeySettings(call.state, name)?.keyType !== settings.keyType)
      throw new LockstepError('contended', `key "${name}" was deleted or replaced during this request; try again`);
    return readKeyVersion(call.state, name, number);
  };
  return { name, type: getKeyType(settings), settings, version };
}

export function requireKeyNotSoftDeleted(settings: KeySettings): void {
  if (settings.isSoftDeleted) throw new LockstepError('failed-precondition', 'refusing to use soft-deleted key');
}

export function requireUsableKey(call: Call, name: string, notFoundMessage = 'encryption key not found'): UsableKey {
  const key = findUsableKey(call, name);
  if (key === undefined) throw new LockstepError('invalid-input', notFoundMessage, { field: 'name' });
  return key;
}

export interface SelectedKeyVersion {
  readonly number: number;
  readonly version: KeyVersion;
}

/** Selects the key version for encrypting, signing or computing an HMAC. 0 selects the latest. */
export function selectEncryptionVersion({ settings, version }: UsableKey, requested: number): SelectedKeyVersion {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `requested version for encryption is ${rule}`, { field: 'key_version' });
  };
  if (requested < 0) return refuse('negative');
  const number = requested === 0 ? settings.latestVersion : requested;
  if (number > settings.latestVersion) return refuse('higher than the latest key version');
  if (number < settings.minEncryptionVersion) return refuse('less than the minimum encryption key version');
  const found = number < settings.minDecryptionVersion ? undefined : version(number);
  if (found === undefined) throw new LockstepError('invalid-input', 'no such key version', { field: 'key_version' });
  return { number, version: found };
}

/** Selects the key version for decryption or verification. `label` names the input in error messages. */
export function selectDecryptionVersion(
  { settings, version }: UsableKey,
  number: number,
  label: string,
): SelectedKeyVersion {
  if (number > settings.latestVersion) throw new LockstepError('invalid-input', `invalid ${label}: version is too new`);
  const found = number < settings.minDecryptionVersion ? undefined : version(number);
  if (found === undefined)
    throw new LockstepError('invalid-input', 'ciphertext or signature version is disallowed by policy (too old)');
  return { number, version: found };
}

export function requireDerivationContext(settings: KeySettings, context: Buffer): void {
  if (settings.isDerived && context.length === 0)
    throw new LockstepError(
      'invalid-input',
      "missing 'context' for key derivation; the key was created using a derived key, which means additional, per-request information must be included in order to perform operations with the key",
      { field: 'context' },
    );
}

/**
 * Derives a per-context key with unsalted HKDF-SHA256 (RFC 5869). Avoids `hkdfSync`, which rejects contexts over 1024
 * bytes.
 */
export function deriveContextKey(secret: Uint8Array, context: Buffer, bytes: number): Buffer {
  const key = createHmac('sha256', Buffer.alloc(32)).update(secret).digest();
  const blocks: Buffer[] = [];
  while (blocks.length * 32 < bytes)
    blocks.push(
      computeHmac('sha256', key, Buffer.concat([...blocks.slice(-1), context, Buffer.of(blocks.length + 1)])),
    );
  return Buffer.concat(blocks, bytes);
}

const loadPkcs8Key = memoizeParser(loadStoredPrivateKey);
const loadSeedKey = memoizeParser((secret) => loadEd25519Key(secret.subarray(0, 32)));
const loadSpkiKey = memoizeParser(loadStoredPublicKey);

/** Returns the version's private key, or undefined if it has only a public key. */
export function loadPrivateKey(type: KeyType, { secret }: KeyVersion): KeyObject | undefined {
  if (secret.length === 0) return undefined;
  if (type.family === 'mldsa') return loadMlDsaKey(type, secret);
  return type.family === 'ed25519' ? loadSeedKey(secret) : loadPkcs8Key(secret);
}

export function loadPublicKey({ publicKey }: Pick<KeyVersion, 'publicKey'>): KeyObject {
  return loadSpkiKey(publicKey);
}

const ed25519Head = Buffer.from('302e020100300506032b657004220420', 'hex');

/** Loads an Ed25519 private key from its seed (RFC 8410 §7). */
export function loadEd25519Key(seed: Uint8Array): KeyObject {
  return loadStoredPrivateKey(Buffer.concat([ed25519Head, seed]));
}

export function computeHmac(hash: string, key: Uint8Array, input: Buffer): Buffer {
  return createHmac(hash, key).update(input).digest();
}

/** Returns a version's HMAC key. Throws `invalid-input` if the version was restored from a backup without one. */
export function requireHmacKey({ hmacKey }: KeyVersion): Uint8Array {
  if (hmacKey.length > 0) return hmacKey;
  throw new LockstepError('invalid-input', 'no HMAC key exists for that key version; rotate the key to get one');
}
