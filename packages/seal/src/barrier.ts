import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, Term } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import type { KeyRotationPolicy } from './key-rotation.ts';
import { generateSymmetricKey, type Keyring, openKeyring, sealKeyring } from './keyring.ts';
import { PeerMessageCipher } from './peer-message-cipher.ts';
import type { Random } from './random.ts';
import { RecordSealer } from './record-sealer.ts';
import type { SealConfiguration } from './seal-configuration.ts';
import { type LogEntryPosition, openEntry, encryptLogEntry } from './sealed-entry.ts';
import type { EntryBody, WrappedRootKey } from '@lockstep/contract/log.generated';

export type BarrierState =
  | { readonly state: 'sealed' }
  | {
      readonly state: 'unsealed';
      readonly configuration: SealConfiguration;
      readonly keyring: Keyring;
      readonly log: RecordSealer;
      readonly values: RecordSealer;
      readonly snapshots: RecordSealer;
      readonly members: PeerMessageCipher;
    };

/** Encrypts a log entry's transactions for its index and term. The Raft driver calls it on the leader. */
export interface LogEntryEncryptor {
  readonly encode: (
    position: { readonly index: LogIndex; readonly term: Term },
    timeMs: number,
    transactions: readonly Uint8Array[],
  ) => Uint8Array;
}

/** The encryption barrier around all stored data. Holds the root key and keyring only while unsealed. */
export class Barrier {
  readonly #clusterId: string;
  readonly #random: Random;
  #state: BarrierState = { state: 'sealed' };
  #rootKey: Secret | undefined;

  constructor(options: { readonly clusterId: string; readonly random: Random }) {
    this.#clusterId = options.clusterId;
    this.#random = options.random;
  }

  get state(): BarrierState {
    return this.#state;
  }

  readonly #encoder: LogEntryEncryptor = {
    encode: (position, timeMs, transactions) =>
      encryptLogEntry(this.#requireUnsealed().log, { ...position, timeMs, transactions }),
  };

  /**
   * Decrypts the keyring and takes ownership of `rootKey`. On failure the barrier is unchanged.
   *
   * @throws {LockstepError} `internal` if the root key does not decrypt the keyring, or `failed-precondition` if
   * already unsealed.
   */
  unseal(configuration: SealConfiguration, rootKey: Secret): void {
    if (this.#state.state === 'unsealed')
      throw new LockstepError('failed-precondition', 'this node is unsealed already');
    const opened = this.#open(configuration, rootKey);
    this.#rootKey = rootKey;
    this.#state = opened;
  }

  /**
   * Switches to a newer seal configuration. Does nothing if the barrier is sealed or up to date. A node that missed a
   * root key change cannot decrypt the new keyring, so its barrier is sealed instead.
   */
  adopt(configuration: SealConfiguration): void {
    if (this.#state.state === 'sealed' || this.#rootKey === undefined) return;
    const { configuration: oldConfiguration, keyring: oldKeyring, ...sealers } = this.#state;
    if (configuration.version <= oldConfiguration.version) return;
    const newRootKey = this.#decryptNewRootKey(configuration, oldKeyring);
    let keyring: Keyring;
    try {
      keyring = this.#openKeyring(configuration, newRootKey ?? this.#rootKey);
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      newRootKey?.wipe();
      return this.seal();
    }
    if (newRootKey !== undefined) {
      this.#rootKey.wipe();
      this.#rootKey = newRootKey;
    }
    // Update the existing cipher objects instead of replacing them, because callers may hold references to them.
    const { log, values, snapshots, members } = sealers;
    for (const sealer of [log, values, snapshots, members]) sealer.setKeyring(keyring);
    this.#state = { ...sealers, configuration, keyring };
    oldKeyring.wipe();
  }

  /** Wipes all keys. Nothing can be decrypted until the next `unseal`. */
  seal(): void {
    const { state } = this;
    if (state.state === 'unsealed') {
      state.keyring.wipe();
      state.log.clearCache();
      state.values.clearCache();
      state.snapshots.clearCache();
      state.members.clearCache();
    }
    this.#rootKey?.wipe();
    this.#rootKey = undefined;
    this.#state = { state: 'sealed' };
  }

  /**
   * Returns a seal configuration with a new encryption key version. It takes effect once it is committed and passed to
   * `adopt`. Throws `sealed` if the barrier is sealed.
   */
  prepareRotation({ nowMs, lastIndex }: { readonly nowMs: number; readonly lastIndex: number }): SealConfiguration {
    const { configuration, keyring } = this.#requireUnsealed();
    const next = keyring.withVersion({ key: generateSymmetricKey(this.#random), createdMs: nowMs });
    const sealedKeyring = sealKeyring({ keyring: next, rootKey: this.#requireRootKey(), random: this.#random });
    next.wipe();
    return { ...nextConfiguration(configuration), sealedKeyring, keyFromIndex: lastIndex };
  }

  /**
   * Returns a new seal configuration with the seals that `buildSeals` creates for the root key. The caller must commit
   * it through Raft. Throws `sealed` if the barrier is sealed.
   */
  async prepareSealChange(
    buildSeals: (rootKey: Secret, current: SealConfiguration) => Promise<readonly WrappedRootKey[]>,
  ): Promise<SealConfiguration> {
    const { configuration } = this.#requireUnsealed();
    // Copy the root key, because sealing the node during the call to the key service would wipe the original.
    const rootKey = this.#requireRootKey().copy();
    try {
      return { ...nextConfiguration(configuration), seals: await buildSeals(rootKey, configuration) };
    } finally {
      rootKey.wipe();
    }
  }

  /**
   * Builds the seal configuration for a new root key. The caller must commit it through Raft. Throws `sealed` if the
   * barrier is sealed.
   *
   * The configuration includes the new root key encrypted with the current keyring, which lets unsealed nodes stay
   * unsealed.
   *
   * @param buildSeals - Wraps the new root key with each seal.
   */
  async prepareRekey(
    rootKey: Secret,
    buildSeals: (current: SealConfiguration) => Promise<readonly WrappedRootKey[]>,
  ): Promise<SealConfiguration> {
    const { configuration, keyring } = this.#requireUnsealed();
    const next = nextConfiguration(configuration);
    const sealedKeyring = sealKeyring({ keyring, rootKey, random: this.#random });
    const batch = this.#rootKeySealer(keyring).startBatch();
    const encryptedNewRootKey = batch.seal(getHandoverLocation(next), rootKey.reveal());
    const seals = await buildSeals(configuration);
    return { ...next, sealedKeyring, encryptedNewRootKey, seals };
  }

  /**
   * Returns a new seal configuration with this automatic rotation policy. The caller must commit it through Raft.
   * Throws `sealed` if the barrier is sealed.
   */
  withRotation(rotation: KeyRotationPolicy): SealConfiguration {
    return { ...nextConfiguration(this.#requireUnsealed().configuration), rotation };
  }

  /** Returns the log entry encoder, or undefined while sealed. */
  entryEncoder(): LogEntryEncryptor | undefined {
    return this.#state.state === 'unsealed' ? this.#encoder : undefined;
  }

  /** Returns the cipher for messages between cluster members, or undefined while sealed. */
  memberSealer(): PeerMessageCipher | undefined {
    return this.#state.state === 'unsealed' ? this.#state.members : undefined;
  }

  /** Decrypts a log entry. Throws `sealed` if the barrier is sealed, and propagates decryption errors. */
  openEntry(entry: LogEntryPosition & { readonly sealed: Uint8Array }): EntryBody {
    return openEntry(this.#requireUnsealed().log, entry);
  }

  /** Returns the cipher for stored values, or undefined while sealed. */
  values(): RecordSealer | undefined {
    return this.#state.state === 'unsealed' ? this.#state.values : undefined;
  }

  /** Returns the cipher for snapshot files, or undefined while sealed. */
  snapshots(): RecordSealer | undefined {
    return this.#state.state === 'unsealed' ? this.#state.snapshots : undefined;
  }

  /**
   * Returns the secret key used to hash the replicated state, or undefined while sealed. Key rotation does not change
   * it.
   */
  stateHashKey(): KeyObject | undefined {
    return this.#state.state === 'unsealed' ? this.#state.keyring.getStableKey('state-hash') : undefined;
  }

  #open(configuration: SealConfiguration, rootKey: Secret): BarrierState {
    const keyring = this.#openKeyring(configuration, rootKey);
    const random = this.#random;
    return {
      state: 'unsealed',
      configuration,
      keyring,
      log: new RecordSealer({ keyring, use: 'log', random }),
      values: new RecordSealer({ keyring, use: 'state', random }),
      snapshots: new RecordSealer({ keyring, use: 'snapshot', random }),
      members: new PeerMessageCipher(new RecordSealer({ keyring, use: 'member', random }), keyring, this.#clusterId),
    };
  }

  #openKeyring(configuration: SealConfiguration, rootKey: Secret): Keyring {
    const localClusterId = this.#clusterId;
    // Use the cluster ID from the seal configuration, not this node's. Data restored from another cluster is still
    // bound to that cluster's ID.
    const { clusterId } = configuration;
    if (clusterId !== localClusterId && configuration.restoredInto !== localClusterId)
      throw new LockstepError(
        'invalid-input',
        `seal configuration belongs to cluster ${clusterId}, not ${localClusterId}`,
      );
    return openKeyring({ sealed: configuration.sealedKeyring, rootKey, clusterId });
  }

  /** Returns the configuration's replacement root key, or undefined if there is none or this node cannot decrypt it. */
  #decryptNewRootKey(configuration: SealConfiguration, keyring: Keyring): Secret | undefined {
    const { encryptedNewRootKey } = configuration;
    if (encryptedNewRootKey.length === 0) return undefined;
    try {
      return new Secret(this.#rootKeySealer(keyring).open(getHandoverLocation(configuration), encryptedNewRootKey));
    } catch (error) {
      if (error instanceof LockstepError) return undefined;
      throw error;
    }
  }

  #rootKeySealer(keyring: Keyring): RecordSealer {
    return new RecordSealer({ keyring, use: 'root-key', random: this.#random });
  }

  #requireRootKey(): Secret {
    if (this.#rootKey === undefined) throw sealedError();
    return this.#rootKey;
  }

  #requireUnsealed(): BarrierState & { readonly state: 'unsealed' } {
    if (this.#state.state === 'sealed') throw sealedError();
    return this.#state;
  }
}

/** Returns a copy of a seal configuration with the version incremented and `encryptedNewRootKey` cleared. */
function nextConfiguration(configuration: SealConfiguration): SealConfiguration {
  return { ...configuration, version: configuration.version + 1, encryptedNewRootKey: new Uint8Array(0) };
}

/**
 * Returns the associated data for encrypting a new root key. It binds the ciphertext to one version of the seal
 * configuration.
 */
function getHandoverLocation({ version }: Pick<SealConfiguration, 'version'>): string {
  return `handed over with version ${version}`;
}

function sealedError(): LockstepError {
  return new LockstepError('sealed', 'this node is sealed');
}
