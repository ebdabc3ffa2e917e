import { LockstepError } from '@lockstep/contract/errors';
import { WireError } from '@lockstep/contract/wire';
import { type WrappedRootKey, sealConfigurationCodec } from '@lockstep/contract/log.generated';
import { recordOverheadBytes } from './aead.ts';
import { keyBytes, sealedKeyringBytesMax } from './keyring.ts';
import { contextBytesMax, sealsMax, wrappedRootKeyBytesMax } from './limits.ts';
import { defaultRotation, type KeyRotation } from './key-rotation.ts';
import { checkShareCounts } from './shamir/share-counts.ts';

/**
 * How the cluster is sealed: replicated as an unsealed control entry, because a sealed node must read it. It holds no
 * plaintext key: the root key is wrapped by each seal, the keyring is sealed under the root key.
 */
export interface SealConfiguration {
  readonly clusterId: string;
  /** Grows by one with every change, so that an older configuration is never adopted over a newer. */
  readonly version: number;
  /** One at least, and at most one of shares. */
  readonly seals: readonly WrappedRootKey[];
  readonly sealedKeyring: Uint8Array;
  /** The cluster that took it over, by restoring another cluster's snapshot by force; empty where none did. */
  readonly restoredInto: string;
  /** When the keyring gets a new key version by itself. */
  readonly rotation: KeyRotation;
  /** The log's last entry when the newest key version was made. */
  readonly keyFromIndex: number;
  /** Only where this change replaced the root key: the new one, sealed under the keyring of before, for nodes that are unsealed. */
  readonly encryptedNewRootKey: Uint8Array;
}

export const setIdBytes = 16;
export const shamirKind = 'shamir';

/** Those by which operators open the cluster and prove that they may; undefined where there are none. */
export function sharesOf({ seals }: Pick<SealConfiguration, 'seals'>): WrappedRootKey | undefined {
  return seals.find(({ kind }) => kind === shamirKind);
}

export function encodeSealConfiguration(configuration: SealConfiguration): Buffer {
  const { seals, ...rest } = checked(configuration);
  const [first, ...otherSeals] = seals;
  if (first === undefined) throw new LockstepError('invalid-input', 'seal configuration: it has no seal');
  return sealConfigurationCodec.encode({ ...rest, ...first, otherSeals });
}

/** Refuses with `invalid-input` anything but a complete, well-formed configuration. The arrays are copies. */
export function decodeSealConfiguration(input: Uint8Array): SealConfiguration {
  try {
    const { name, kind, shares, threshold, setId, wrappedRootKey, otherSeals, rotation, ...rest } =
      sealConfigurationCodec.decode(Buffer.from(input));
    // While there was one seal it had no name.
    const first = { name: name === '' ? kind : name, kind, shares, threshold, setId, wrappedRootKey };
    return checked({ ...rest, seals: [first, ...otherSeals], rotation: rotation ?? defaultRotation });
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new LockstepError('invalid-input', `seal configuration is not a valid message: ${cause.message}`, { cause });
  }
}

function rule(holds: boolean, message: string): void {
  if (!holds) throw new LockstepError('invalid-input', `seal configuration: ${message}`);
}

function checked(configuration: SealConfiguration): SealConfiguration {
  const { clusterId, version, seals, sealedKeyring, restoredInto, encryptedNewRootKey: handedOver } = configuration;
  const idBytes = Buffer.byteLength(clusterId);
  rule(idBytes > 0 && idBytes <= contextBytesMax, `cluster_id must have 1 to ${contextBytesMax} bytes`);
  rule(Buffer.byteLength(restoredInto) <= contextBytesMax, `restored_into must have at most ${contextBytesMax} bytes`);
  rule(version > 0, 'version must be at least 1');
  rule(sealedKeyring.length > recordOverheadBytes, 'sealed_keyring is too short');
  rule(sealedKeyring.length <= sealedKeyringBytesMax, `sealed_keyring has more than ${sealedKeyringBytesMax} bytes`);
  const handedOverBytes = handedOver.length;
  rule(handedOverBytes === 0 || handedOverBytes === recordOverheadBytes + keyBytes, 'handed_over has the wrong length');
  rule(seals.length > 0 && seals.length <= sealsMax, `it must have 1 to ${sealsMax} seals`);
  rule(new Set(seals.map(({ name }) => name)).size === seals.length, 'its seals must have different names');
  rule(seals.filter(({ kind }) => kind === shamirKind).length <= 1, 'it must have at most one set of shares');
  for (const seal of seals) checkSeal(seal);
  return configuration;
}

/** What a seal may be called: it stands in paths, metrics and the log. */
export const sealNameShape: RegExp = /^[a-z0-9][a-z0-9-]{0,31}$/;

function checkSeal({ name, kind, shares, threshold, setId, wrappedRootKey }: WrappedRootKey): void {
  rule(sealNameShape.test(name), 'name must be a short lower-case name');
  rule(/^[a-z][a-z0-9-]{0,31}$/.test(kind), 'kind must be a short lower-case name');
  rule(setId.length === setIdBytes, `set_id must have ${setIdBytes} bytes`);
  if (kind === shamirKind) {
    checkShareCounts({ shares, threshold });
    rule(wrappedRootKey.length === recordOverheadBytes + keyBytes, 'wrapped_root_key has the wrong length');
    return;
  }
  rule(shares === 0 && threshold === 0, `a ${kind} seal has no shares`);
  rule(wrappedRootKey.length > 0, 'wrapped_root_key is missing');
  rule(
    wrappedRootKey.length <= wrappedRootKeyBytesMax,
    `wrapped_root_key has more than ${wrappedRootKeyBytesMax} bytes`,
  );
}
