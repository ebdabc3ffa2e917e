import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, Term } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import type { KeyRotation } from './key-rotation.ts';
import { freshKey, type Keyring, openKeyring, sealKeyring } from './keyring.ts';
import { MemberSealer } from './member-sealer.ts';
import type { Random } from './random.ts';
import { RecordSealer } from './record-sealer.ts';
import type { SealConfiguration } from './seal-configuration.ts';
import { type EntryPlace, openEntry, sealEntry } from './sealed-entry.ts';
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
      readonly members: MemberSealer;
    };

/** What the consensus driver wants of a leader: seals one entry's transactions for its place. */
export interface BarrierEncoder {
  readonly encode: (
    place: { readonly index: LogIndex; readonly term: Term },
    timeMs: number,
    transactions: readonly Uint8Array[],
  ) => Uint8Array;
}

/** Between the keys and everything that is stored. Holds the root key and keyring while unsealed, and nothing while sealed. */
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

  readonly #encoder: BarrierEncoder = {
    encode: (place, timeMs, transactions) => sealEntry(this.#requireOpen().log, { ...place, timeMs, transactions }),
  };

  /**
   * Opens the keyring with the root key, which the barrier takes over. Refuses with `internal` what doesn't fit together, and
   * with `failed-precondition` when it is unsealed; then it stays as it was.
   */
  unseal(configuration: SealConfiguration, rootKey: Secret): void {
    if (this.#state.state === 'unsealed')
      throw new LockstepError('failed-precondition', 'this node is unsealed already');
    const opened = this.#open(configuration, rootKey);
    this.#rootKey = rootKey;
    this.#state = opened;
  }

  /**
   * Takes a newer committed configuration into use. A sealed barrier, or one that has it already, ignores it. One that can't follow,
   * since it missed how the root key was replaced, is sealed by it.
   */
  adopt(configuration: SealConfiguration): void {
    if (this.#state.state === 'sealed' || this.#rootKey === undefined) return;
    const { configuration: before, keyring: old, ...sealers } = this.#state;
    if (configuration.version <= before.version) return;
    const handedOver = this.#takeOver(configuration, old);
    let keyring: Keyring;
    try {
      keyring = this.#openKeyring(configuration, handedOver ?? this.#rootKey);
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      handedOver?.wipe();
      return this.seal();
    }
    if (handedOver !== undefined) {
      this.#rootKey.wipe();
      this.#rootKey = handedOver;
    }
    // The same sealers, since whoever is using one now goes on with it.
    const { log, values, snapshots, members } = sealers;
    for (const sealer of [log, values, snapshots, members]) sealer.renew(keyring);
    this.#state = { ...sealers, configuration, keyring };
    old.wipe();
  }

  /** Forgets every key. Nothing opens until `unseal`. */
  seal(): void {
    const { state } = this;
    if (state.state === 'unsealed') {
      state.keyring.wipe();
      state.log.forget();
      state.values.forget();
      state.snapshots.forget();
      state.members.forget();
    }
    this.#rootKey?.wipe();
    this.#rootKey = undefined;
    this.#state = { state: 'sealed' };
  }

  /** The configuration with a fresh key version on top, to be proposed; in force once it is committed and adopted. Refuses with `sealed`. */
  rotated({ nowMs, lastIndex }: { readonly nowMs: number; readonly lastIndex: number }): SealConfiguration {
    const { configuration, keyring } = this.#requireOpen();
    const next = keyring.withVersion({ key: freshKey(this.#random), createdMs: nowMs });
    const sealedKeyring = sealKeyring({ keyring: next, rootKey: this.#requireRootKey(), random: this.#random });
    next.wipe();
    return { ...after(configuration), sealedKeyring, keyFromIndex: lastIndex };
  }

  /** The configuration with other seals, as `choose` makes them for the root key, to be proposed. Refuses with `sealed`. */
  async resealed(
    choose: (rootKey: Secret, inForce: SealConfiguration) => Promise<readonly WrappedRootKey[]>,
  ): Promise<SealConfiguration> {
    const { configuration } = this.#requireOpen();
    // A copy: this node may be sealed while a seal is asked.
    const rootKey = this.#requireRootKey().copy();
    try {
      return { ...after(configuration), seals: await choose(rootKey, configuration) };
    } finally {
      rootKey.wipe();
    }
  }

  /**
   * The configuration with another root key, which `choose` has its seals guard, to be proposed. Nodes that are unsealed then learn it by
   * the keyring that they have; who held the old one does not learn it from what is written after the next rotation. Refuses with `sealed`.
   */
  async rekeyed(
    rootKey: Secret,
    choose: (inForce: SealConfiguration) => Promise<readonly WrappedRootKey[]>,
  ): Promise<SealConfiguration> {
    const { configuration, keyring } = this.#requireOpen();
    const next = after(configuration);
    const sealedKeyring = sealKeyring({ keyring, rootKey, random: this.#random });
    const handedOver = this.#rootKeySealer(keyring).startBatch().seal(placeOf(next), rootKey.reveal());
    return { ...next, sealedKeyring, encryptedNewRootKey: handedOver, seals: await choose(configuration) };
  }

  /** The configuration with other rules for when its keyring is rotated, to be proposed. Refuses with `sealed`. */
  withRotation(rotation: KeyRotation): SealConfiguration {
    return { ...after(this.#requireOpen().configuration), rotation };
  }

  /** Undefined while sealed. */
  entryEncoder(): BarrierEncoder | undefined {
    return this.#state.state === 'unsealed' ? this.#encoder : undefined;
  }

  /** What seals words between members; undefined while sealed. */
  memberSealer(): MemberSealer | undefined {
    return this.#state.state === 'unsealed' ? this.#state.members : undefined;
  }

  /** Refuses with `sealed`, and as `openEntry` does. */
  openEntry(entry: EntryPlace & { readonly sealed: Uint8Array }): EntryBody {
    return openEntry(this.#requireOpen().log, entry);
  }

  /** What seals state values; undefined while sealed. */
  values(): RecordSealer | undefined {
    return this.#state.state === 'unsealed' ? this.#state.values : undefined;
  }

  /** What seals snapshots that leave the cluster; undefined while sealed. */
  snapshots(): RecordSealer | undefined {
    return this.#state.state === 'unsealed' ? this.#state.snapshots : undefined;
  }

  /** What the digest of the state is made with, the same for as long as the cluster lives; undefined while sealed. */
  stateHashKey(): KeyObject | undefined {
    return this.#state.state === 'unsealed' ? this.#state.keyring.lastingKey('state-hash') : undefined;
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
      members: new MemberSealer(new RecordSealer({ keyring, use: 'member', random }), keyring, this.#clusterId),
    };
  }

  #openKeyring(configuration: SealConfiguration, rootKey: Secret): Keyring {
    const own = this.#clusterId;
    // Records stay bound to the cluster that they were sealed in.
    const { clusterId } = configuration;
    if (clusterId !== own && configuration.restoredInto !== own)
      throw new LockstepError('invalid-input', `seal configuration belongs to cluster ${clusterId}, not ${own}`);
    return openKeyring({ sealed: configuration.sealedKeyring, rootKey, clusterId });
  }

  /** The root key that came with a configuration, where it replaced that of before and this node can read it. */
  #takeOver(configuration: SealConfiguration, keyring: Keyring): Secret | undefined {
    const { encryptedNewRootKey: handedOver } = configuration;
    if (handedOver.length === 0) return undefined;
    try {
      return new Secret(this.#rootKeySealer(keyring).open(placeOf(configuration), handedOver));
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

  #requireOpen(): BarrierState & { readonly state: 'unsealed' } {
    if (this.#state.state === 'sealed') throw sealedError();
    return this.#state;
  }
}

/** What the next change begins with. */
function after(configuration: SealConfiguration): SealConfiguration {
  return { ...configuration, version: configuration.version + 1, encryptedNewRootKey: new Uint8Array(0) };
}

/** A root key is handed over with one change only. */
function placeOf({ version }: Pick<SealConfiguration, 'version'>): string {
  return `handed over with version ${version}`;
}

function sealedError(): LockstepError {
  return new LockstepError('sealed', 'this node is sealed');
}
