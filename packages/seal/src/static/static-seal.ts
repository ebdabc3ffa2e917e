import { closeSync, fstatSync, openSync, readSync, writeFileSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import { type AutoSeal, SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { RecordBatchEncryptor, RecordDecryptor, saltBytes } from '../aead.ts';
import { generateSymmetricKey } from '../keyring.ts';
import { toKeyObject } from '../key-object.ts';
import type { Random } from '../random.ts';

/** Required size of a static seal's key file. */
const staticKeyBytes = 32;

export const staticSealType = 'static';

/** Creates an auto seal from an externally provisioned key, such as a TPM-backed credential or a Kubernetes secret. */
export function createStaticSeal({
  name = staticSealType,
  key,
  random,
}: {
  readonly name?: string;
  readonly key: Secret;
  readonly random: Random;
}): AutoSeal {
  const useKey = { version: 0, key: toKeyObject(key) };
  const context = { clusterId: staticSealType, purpose: 'root-key' };
  return {
    name,
    kind: staticSealType,
    wrap: async (rootKey, associatedData) =>
      new RecordBatchEncryptor({ purposeKey: useKey, context, salt: random(saltBytes) }).seal(
        associatedData,
        rootKey.reveal(),
      ),
    unwrap: async (wrapped, associatedData) => {
      try {
        return new Secret(new RecordDecryptor({ context, getKey: () => useKey.key }).open(associatedData, wrapped));
      } catch (cause) {
        throw new SealError('forbidden', 'the static key does not open the root key', { cause });
      }
    },
  };
}

/**
 * Reads a static key. Throws `invalid-input` unless it is a regular 32-byte file that group and others cannot access. A
 * root-owned file may be group-readable.
 */
export function readStaticKey(path: string): Secret {
  let descriptor: number;
  try {
    descriptor = openSync(path, 'r');
  } catch (cause) {
    throw new LockstepError('unavailable', `static seal key ${path} can't be opened`, { cause });
  }
  try {
    const stat = fstatSync(descriptor);
    if (!stat.isFile() || stat.size !== staticKeyBytes)
      throw new LockstepError(
        'invalid-input',
        `static seal key ${path} must be a file of exactly ${staticKeyBytes} bytes`,
      );
    // Allow group access to a file that root owns, because Kubernetes mounts secrets that way.
    const isOwnedByRoot = stat.uid === 0 && process.getuid?.() !== 0;
    if ((stat.mode & (isOwnedByRoot ? 0o037 : 0o077)) !== 0)
      throw new LockstepError(
        'invalid-input',
        `static seal key ${path} must not be open to group or others (chmod 600)`,
      );
    const key = new Secret(Buffer.allocUnsafeSlow(staticKeyBytes));
    if (readSync(descriptor, key.reveal(), 0, staticKeyBytes, 0) !== staticKeyBytes)
      throw new LockstepError('unavailable', `static seal key ${path} is truncated`);
    return key;
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Creates a key file with mode 0600. Throws `failed-precondition` if it exists, because overwriting it would make the
 * cluster unrecoverable.
 */
export function createStaticKey({ path, random }: { readonly path: string; readonly random: Random }): Secret {
  const key = generateSymmetricKey(random);
  try {
    writeFileSync(path, key.reveal(), { flag: 'wx', mode: 0o600, flush: true });
  } catch (cause) {
    throw new LockstepError('failed-precondition', `static seal key ${path} cannot be created or already exists`, {
      cause,
    });
  }
  return key;
}
