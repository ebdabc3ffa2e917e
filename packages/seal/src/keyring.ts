import { createSecretKey, hkdfSync, type KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { RecordBatchEncryptor, RecordDecryptor, recordOverheadBytes, saltBytes, type VersionedSubkey } from './aead.ts';
import type { Random } from './random.ts';

/** Maximum key versions in the keyring, which must fit in one Raft log entry. Allows 11 years of daily rotation. */
export const keyringVersionsMax = 4096;

/** Purposes for which separate keys are derived from each key version with HKDF (RFC 5869). */
export type KeyPurpose =
  | 'log'
  | 'state'
  | 'snapshot'
  | 'audit'
  | 'token'
  | 'state-hash'
  | 'root-key'
  | 'member'
  | 'fencing'
  | 'denial'
  | 'precondition'
  | 'session';

export const symmetricKeyBytes = 32;

export interface KeyVersion {
  /** Version number. Versions are consecutive and start at 1. */
  readonly version: number;
  readonly key: Secret;
  readonly createdMs: number;
}

/**
 * The cluster's encryption key versions. The newest encrypts and all can decrypt. The keyring owns its secrets, and
 * `wipe` clears them.
 */
export class Keyring {
  readonly clusterId: string;
  readonly #versions: readonly KeyVersion[];
  readonly #purposeKeys = new Map<string, VersionedSubkey>();
  #isWiped = false;

  constructor(clusterId: string, versions: readonly KeyVersion[]) {
    if (versions.length === 0 || versions.length > keyringVersionsMax)
      throw new LockstepError(
        'invalid-input',
        `a keyring has 1 to ${keyringVersionsMax} key versions, not ${versions.length}`,
      );
    versions.forEach(({ version, key }, at) => {
      if (version !== at + 1)
        throw new LockstepError('invalid-input', `key version ${version} is out of order in the keyring`);
      if (key.reveal().length !== symmetricKeyBytes)
        throw new LockstepError('invalid-input', `key version ${version} must have ${symmetricKeyBytes} bytes`);
    });
    this.clusterId = clusterId;
    this.#versions = versions;
  }

  get activeVersion(): number {
    return this.#versions.length;
  }

  versions(): readonly { readonly version: number; readonly createdMs: number }[] {
    return this.#versions.map(({ version, createdMs }) => ({ version, createdMs }));
  }

  /**
   * Returns the key derived for a purpose from `version` (by default the active one), or undefined if the version is
   * unknown.
   */
  getPurposeKey(use: KeyPurpose, version: number = this.activeVersion): VersionedSubkey | undefined {
    const name = `${version}/${use}`;
    const cached = this.#purposeKeys.get(name);
    if (cached !== undefined) return cached;
    const from = this.#versions[version - 1];
    if (from === undefined) return undefined;
    // A wiped key is all zeros and must never be used for encryption.
    if (this.#isWiped) throw new LockstepError('sealed', 'this node is sealed');
    const useKey = { version, key: deriveKeyForPurpose(from.key, { clusterId: this.clusterId, use }) };
    this.#purposeKeys.set(name, useKey);
    return useKey;
  }

  /**
   * Returns a key derived from version 1, which rotation does not change. Used for values that must stay reproducible:
   * token IDs, audit HMACs and state digests.
   */
  getStableKey(use: 'audit' | 'token' | 'state-hash' | 'fencing'): KeyObject {
    const first = this.getPurposeKey(use, 1);
    if (first === undefined) throw new Error('invariant broken: a keyring has a first version');
    return first.key;
  }

  /** Returns a new keyring with copies of the existing keys and `next` as the active version. */
  withVersion(next: { readonly key: Secret; readonly createdMs: number }): Keyring {
    const copies = this.#versions.map((one) => ({ ...one, key: new Secret(copyBytes(one.key.reveal())) }));
    return new Keyring(this.clusterId, [...copies, { version: this.activeVersion + 1, ...next }]);
  }

  /** Serializes the keyring in plaintext. The caller must wipe the result. */
  encode(): Secret {
    const bytes = Buffer.allocUnsafeSlow(encodedHeadBytes + this.#versions.length * encodedVersionBytes);
    bytes[0] = encodingVersion;
    bytes.writeUInt16BE(this.#versions.length, 1);
    this.#versions.forEach(({ version, key, createdMs }, index) => {
      const at = encodedHeadBytes + index * encodedVersionBytes;
      bytes.writeUInt32BE(version, at);
      bytes.writeBigUInt64BE(BigInt(createdMs), at + 4);
      bytes.set(key.reveal(), at + 12);
    });
    return new Secret(bytes);
  }

  wipe(): void {
    for (const { key } of this.#versions) key.wipe();
    this.#purposeKeys.clear();
    this.#isWiped = true;
  }
}

const encodingVersion = 1;
const encodedHeadBytes = 3;
const encodedVersionBytes: number = 4 + 8 + symmetricKeyBytes;
export const sealedKeyringBytesMax: number =
  recordOverheadBytes + encodedHeadBytes + keyringVersionsMax * encodedVersionBytes;

/** Creates a keyring with one random key. */
export function createKeyring(options: {
  readonly clusterId: string;
  readonly nowMs: number;
  readonly random: Random;
}): Keyring {
  const { clusterId, nowMs, random } = options;
  return new Keyring(clusterId, [{ version: 1, key: generateSymmetricKey(random), createdMs: nowMs }]);
}

/** Generates a random 32-byte key in an unshared buffer, so that wiping it leaves no copy. */
export function generateSymmetricKey(random: Random): Secret {
  const randomKeyBytes = random(symmetricKeyBytes);
  const key = new Secret(copyBytes(randomKeyBytes));
  randomKeyBytes.fill(0);
  return key;
}

/** Encrypts the keyring with the root key, bound to the cluster ID. */
export function sealKeyring(options: {
  readonly keyring: Keyring;
  readonly rootKey: Secret;
  readonly random: Random;
}): Buffer {
  const { keyring, rootKey, random } = options;
  const { clusterId } = keyring;
  const key = deriveKeyForPurpose(rootKey, { clusterId, use: keyringPurpose });
  const sealer = new RecordBatchEncryptor({
    purposeKey: { version: 0, key },
    context: { clusterId, purpose: keyringPurpose },
    salt: random(saltBytes),
  });
  const plain = keyring.encode();
  try {
    return sealer.seal(keyringPurpose, plain.reveal());
  } finally {
    plain.wipe();
  }
}

/** Decrypts a keyring. Throws `internal` if it was modified or belongs to another root key or cluster. */
export function openKeyring(options: {
  readonly sealed: Uint8Array;
  readonly rootKey: Secret;
  readonly clusterId: string;
}): Keyring {
  const { sealed, rootKey, clusterId } = options;
  const key = deriveKeyForPurpose(rootKey, { clusterId, use: keyringPurpose });
  const opener = new RecordDecryptor({
    context: { clusterId, purpose: keyringPurpose },
    getKey: (version) => (version === 0 ? key : undefined),
  });
  return decodeKeyring(clusterId, new Secret(opener.open(keyringPurpose, sealed)));
}

/** Decodes the output of `Keyring.encode`, and wipes it. */
export function decodeKeyring(clusterId: string, encoded: Secret): Keyring {
  try {
    return new Keyring(clusterId, decodeVersions(encoded.reveal()));
  } finally {
    encoded.wipe();
  }
}

const keyringPurpose = 'keyring';

function decodeVersions(bytes: Buffer): readonly KeyVersion[] {
  const count = bytes.length < encodedHeadBytes ? 0 : bytes.readUInt16BE(1);
  if (bytes[0] !== encodingVersion || bytes.length !== encodedHeadBytes + count * encodedVersionBytes)
    throw new LockstepError('internal', 'the decrypted keyring is malformed');
  return Array.from({ length: count }, (_, index) => {
    const at = encodedHeadBytes + index * encodedVersionBytes;
    return {
      version: bytes.readUInt32BE(at),
      createdMs: Number(bytes.readBigUInt64BE(at + 4)),
      key: new Secret(copyBytes(bytes.subarray(at + 12, at + encodedVersionBytes))),
    };
  });
}

/**
 * Derives the key for one purpose with HKDF-SHA256. The cluster ID is the salt, so two clusters never derive the same
 * key.
 */
export function deriveKeyForPurpose(
  from: Secret,
  { clusterId, use }: { readonly clusterId: string; readonly use: string },
): KeyObject {
  const derived = Buffer.from(hkdfSync('sha256', from.reveal(), clusterId, `lockstep 1 ${use}`, symmetricKeyBytes));
  const key = createSecretKey(derived);
  derived.fill(0);
  return key;
}

function copyBytes(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
