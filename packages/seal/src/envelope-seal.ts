import type { AutoSeal } from '@lockstep/contract/seal';
import { SealError } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import { WireError } from '@lockstep/contract/wire';
import { type EnvelopedRootKey, envelopedRootKeyCodec } from '@lockstep/contract/log.generated';
import { BatchSealer, RecordOpener, saltBytes } from './aead.ts';
import { freshKey, keyBytes } from './keyring.ts';
import { kmsError } from './kms-error.ts';
import { keyObjectOf } from './key-object.ts';
import type { Random } from './random.ts';

/** A key that a key service encrypted, and under which of its keys. */
export interface EncryptedKey {
  /** As the service names it, with its version where it has some: it decrypts with that one after a rotation as well. */
  readonly keyId: string;
  readonly ciphertext: Uint8Array;
}

/** What a cloud does for a few bytes by a key that never leaves it. One try each, until `signal` aborts; throws `SealError`. */
export interface KeyService {
  readonly name: string;
  readonly kind: string;
  readonly encrypt: (key: Secret, signal: AbortSignal) => Promise<EncryptedKey>;
  readonly decrypt: (encrypted: EncryptedKey, signal: AbortSignal) => Promise<Secret>;
}

/**
 * A seal by a key service. The service is given a fresh key, not the root key: what it sees opens nothing without the cluster's own
 * log. What is bound to the context is bound here, alike for services that can't.
 */
export function envelopeSeal(service: KeyService, random: Random): AutoSeal {
  const { name, kind } = service;
  const context = { clusterId: 'envelope', purpose: 'root-key' };
  return {
    name,
    kind,
    wrap: async (rootKey, place, signal) => {
      const key = freshKey(random);
      try {
        const { keyId, ciphertext: encryptedKey } = await sensible(name, service.encrypt(key, signal));
        const sealer = new BatchSealer({
          useKey: { version: 0, key: keyObjectOf(key) },
          context,
          salt: random(saltBytes),
        });
        return envelopedRootKeyCodec.encode({
          keyId,
          encryptedKey,
          sealedRootKey: sealer.seal(place, rootKey.reveal()),
        });
      } finally {
        key.wipe();
      }
    },
    unwrap: async (wrapped, place, signal) => {
      const { keyId, encryptedKey, sealedRootKey } = decode(wrapped, name);
      const key = await sensible(name, service.decrypt({ keyId, ciphertext: encryptedKey }, signal));
      try {
        if (key.reveal().length !== keyBytes)
          throw new SealError('nonsense', `seal "${name}" decrypted to a key of the wrong length`);
        const useKey = keyObjectOf(key);
        return new Secret(new RecordOpener({ context, keyOf: () => useKey }).open(place, sealedRootKey));
      } catch (cause) {
        if (cause instanceof SealError) throw cause;
        throw new SealError('nonsense', `what seal "${name}" decrypted does not open the root key`, { cause });
      } finally {
        key.wipe();
      }
    },
  };
}

/** What a service's answer made its caller trip over is the service's fault. */
async function sensible<T>(name: string, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw error instanceof SealError ? error : kmsError('nonsense', { name, error });
  }
}

function decode(wrapped: Uint8Array, name: string): EnvelopedRootKey {
  try {
    return envelopedRootKeyCodec.decode(Buffer.from(wrapped));
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new SealError('nonsense', `the root key of seal "${name}" is not a valid message`, { cause });
  }
}
