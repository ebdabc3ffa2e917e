import type { AutoSeal } from '@lockstep/contract/seal';
import { SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { WireError } from '@lockstep/contract/wire';
import { type EnvelopedRootKey, envelopedRootKeyCodec } from '@lockstep/contract/log.generated';
import { RecordBatchEncryptor, RecordDecryptor, saltBytes } from './aead.ts';
import { generateSymmetricKey, symmetricKeyBytes } from './keyring.ts';
import { createKmsError } from './kms-error.ts';
import { toKeyObject } from './key-object.ts';
import type { Random } from './random.ts';

/** A data key encrypted by a key service, with the ID of the service key that encrypted it. */
export interface EncryptedKey {
  /** The service's key ID, including the version if decryption after a rotation needs it. */
  readonly keyId: string;
  readonly ciphertext: Uint8Array;
}

/**
 * A key management service (KMS) that encrypts small values with a key it never reveals. Each method makes one attempt,
 * honors `signal` and throws `SealError`.
 */
export interface KeyManagementService {
  readonly name: string;
  readonly kind: string;
  readonly encrypt: (key: Secret, signal: AbortSignal) => Promise<EncryptedKey>;
  readonly decrypt: (encrypted: EncryptedKey, signal: AbortSignal) => Promise<Secret>;
}

/**
 * Creates an auto seal that uses envelope encryption: a fresh data key encrypts the root key, and the KMS encrypts only
 * the data key. The encryption context is authenticated locally, because not every KMS supports associated data.
 */
export function createEnvelopeSeal(service: KeyManagementService, random: Random): AutoSeal {
  const { name, kind } = service;
  const context = { clusterId: 'envelope', purpose: 'root-key' };
  return {
    name,
    kind,
    wrap: async (rootKey, associatedData, signal) => {
      const key = generateSymmetricKey(random);
      try {
        const { keyId, ciphertext: encryptedKey } = await mapUnexpectedErrors(name, service.encrypt(key, signal));
        const sealer = new RecordBatchEncryptor({
          purposeKey: { version: 0, key: toKeyObject(key) },
          context,
          salt: random(saltBytes),
        });
        return envelopedRootKeyCodec.encode({
          keyId,
          encryptedKey,
          sealedRootKey: sealer.seal(associatedData, rootKey.reveal()),
        });
      } finally {
        key.wipe();
      }
    },
    unwrap: async (wrapped, associatedData, signal) => {
      const { keyId, encryptedKey, sealedRootKey } = decode(wrapped, name);
      const key = await mapUnexpectedErrors(name, service.decrypt({ keyId, ciphertext: encryptedKey }, signal));
      try {
        if (key.reveal().length !== symmetricKeyBytes)
          throw new SealError('invalid-response', `seal "${name}" decrypted to a key of the wrong length`);
        const useKey = toKeyObject(key);
        return new Secret(new RecordDecryptor({ context, getKey: () => useKey }).open(associatedData, sealedRootKey));
      } catch (cause) {
        if (cause instanceof SealError) throw cause;
        throw new SealError('invalid-response', `the key that seal "${name}" returned does not open the root key`, {
          cause,
        });
      } finally {
        key.wipe();
      }
    },
  };
}

/** Reports any unexpected exception from a key service call as an invalid response. */
async function mapUnexpectedErrors<T>(name: string, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw error instanceof SealError ? error : createKmsError('invalid-response', { name, error });
  }
}

function decode(wrapped: Uint8Array, name: string): EnvelopedRootKey {
  try {
    return envelopedRootKeyCodec.decode(Buffer.from(wrapped));
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new SealError('invalid-response', `the root key of seal "${name}" is not a valid message`, { cause });
  }
}
