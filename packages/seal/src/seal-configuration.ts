import { LockstepError } from '@lockstep/contract/errors';
import { WireError } from '@lockstep/contract/wire';
import { type WrappedRootKey, sealConfigurationCodec } from '@lockstep/contract/log.generated';
import { recordOverheadBytes } from './aead.ts';
import { symmetricKeyBytes, sealedKeyringBytesMax } from './keyring.ts';
import { encryptionContextFieldBytesMax, sealsPerClusterMax } from './limits.ts';
import { defaultKeyRotationPolicy, type KeyRotationPolicy } from './key-rotation.ts';
import { checkShareCounts } from './shamir/share-counts.ts';

/** Maximum size of a root key wrapped by an external seal. KMS responses are under 7 KiB. */
const wrappedRootKeyBytesMax = 16 * 1024;

/**
 * The cluster's seal configuration. It is replicated as an unencrypted Raft log entry, because sealed nodes must read
 * it. It contains no plaintext keys: each seal wraps the root key, and the root key encrypts the keyring.
 */
export interface SealConfiguration {
  readonly clusterId: string;
  /** Incremented on every change, so that an older configuration never replaces a newer one. */
  readonly version: number;
  /** One or more seals, of which at most one is a Shamir seal. */
  readonly seals: readonly WrappedRootKey[];
  readonly sealedKeyring: Uint8Array;
  /**
   * ID of the cluster that adopted this configuration by force-restoring another cluster's snapshot. Empty if there was
   * no such restore.
   */
  readonly restoredInto: string;
  /** Policy for automatic keyring rotation. */
  readonly rotation: KeyRotationPolicy;
  /** Last log index at the time the active key version was created. */
  readonly keyFromIndex: number;
  /**
   * The new root key after a rekey, and otherwise empty. It is encrypted with the previous keyring, so nodes that are
   * already unsealed can read it.
   */
  readonly encryptedNewRootKey: Uint8Array;
}

export const keyShareSetIdBytes = 16;
export const shamirSealType = 'shamir';

/**
 * Returns the Shamir seal, whose shares operators use to unseal and to authorize key operations, or undefined if there
 * is none.
 */
export function findShamirSeal({ seals }: Pick<SealConfiguration, 'seals'>): WrappedRootKey | undefined {
  return seals.find(({ kind }) => kind === shamirSealType);
}

export function encodeSealConfiguration(configuration: SealConfiguration): Buffer {
  const { seals, ...rest } = validateConfiguration(configuration);
  const [first, ...otherSeals] = seals;
  if (first === undefined) throw new LockstepError('invalid-input', 'seal configuration: it has no seal');
  return sealConfigurationCodec.encode({ ...rest, ...first, otherSeals });
}

/** Decodes a configuration, copying its byte arrays. Throws `invalid-input` if it is incomplete or malformed. */
export function decodeSealConfiguration(input: Uint8Array): SealConfiguration {
  try {
    const { name, kind, shares, threshold, setId, wrappedRootKey, otherSeals, rotation, ...rest } =
      sealConfigurationCodec.decode(Buffer.from(input));
    const first = { name, kind, shares, threshold, setId, wrappedRootKey };
    return validateConfiguration({
      ...rest,
      seals: [first, ...otherSeals],
      rotation: rotation ?? defaultKeyRotationPolicy,
    });
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new LockstepError('invalid-input', `seal configuration is not a valid message: ${cause.message}`, { cause });
  }
}

function requireValid(condition: boolean, message: string): void {
  if (!condition) throw new LockstepError('invalid-input', `seal configuration: ${message}`);
}

function validateConfiguration(configuration: SealConfiguration): SealConfiguration {
  const { clusterId, version, seals, sealedKeyring, restoredInto, encryptedNewRootKey } = configuration;
  const idBytes = Buffer.byteLength(clusterId);
  requireValid(
    idBytes > 0 && idBytes <= encryptionContextFieldBytesMax,
    `cluster_id must have 1 to ${encryptionContextFieldBytesMax} bytes`,
  );
  requireValid(
    Buffer.byteLength(restoredInto) <= encryptionContextFieldBytesMax,
    `restored_into must have at most ${encryptionContextFieldBytesMax} bytes`,
  );
  requireValid(version > 0, 'version must be at least 1');
  requireValid(sealedKeyring.length > recordOverheadBytes, 'sealed_keyring is too short');
  requireValid(
    sealedKeyring.length <= sealedKeyringBytesMax,
    `sealed_keyring has more than ${sealedKeyringBytesMax} bytes`,
  );
  const newRootKeyBytes = encryptedNewRootKey.length;
  requireValid(
    newRootKeyBytes === 0 || newRootKeyBytes === recordOverheadBytes + symmetricKeyBytes,
    'handed_over has the wrong length',
  );
  requireValid(seals.length > 0 && seals.length <= sealsPerClusterMax, `it must have 1 to ${sealsPerClusterMax} seals`);
  requireValid(new Set(seals.map(({ name }) => name)).size === seals.length, 'its seals must have different names');
  requireValid(
    seals.filter(({ kind }) => kind === shamirSealType).length <= 1,
    'it must have at most one set of shares',
  );
  for (const seal of seals) checkSeal(seal);
  return configuration;
}

/** Pattern for valid seal names, which appear in paths, metrics and logs. */
export const sealNamePattern: RegExp = /^[a-z0-9][a-z0-9-]{0,31}$/;

function checkSeal({ name, kind, shares, threshold, setId, wrappedRootKey }: WrappedRootKey): void {
  requireValid(sealNamePattern.test(name), 'name must be a short lower-case name');
  requireValid(/^[a-z][a-z0-9-]{0,31}$/.test(kind), 'kind must be a short lower-case name');
  requireValid(setId.length === keyShareSetIdBytes, `set_id must have ${keyShareSetIdBytes} bytes`);
  if (kind === shamirSealType) {
    checkShareCounts({ shares, threshold });
    requireValid(
      wrappedRootKey.length === recordOverheadBytes + symmetricKeyBytes,
      'wrapped_root_key has the wrong length',
    );
    return;
  }
  requireValid(shares === 0 && threshold === 0, `a ${kind} seal has no shares`);
  requireValid(wrappedRootKey.length > 0, 'wrapped_root_key is missing');
  requireValid(
    wrappedRootKey.length <= wrappedRootKeyBytesMax,
    `wrapped_root_key has more than ${wrappedRootKeyBytesMax} bytes`,
  );
}
