import { createHash } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { AutoSeal } from '@lockstep/contract/seal';
import type { Secret } from '@lockstep/contract/secret';
import type { Barrier } from '@lockstep/seal/barrier';
import { unwrapRootKeyWithAutoSeals, findLocalSealsUsedByCluster } from '@lockstep/seal/open-root-key';
import type { Random } from '@lockstep/seal/random';
import { unwrapRootKeyWithShamirKey } from '@lockstep/seal/root-key';
import {
  encodeSealConfiguration,
  type SealConfiguration,
  findShamirSeal,
  shamirSealType,
} from '@lockstep/seal/seal-configuration';
import { UnsealShareCollector } from '@lockstep/seal/shamir/share-collection';

export interface UnsealProgress {
  readonly threshold: number;
  readonly shares: number;
  readonly given: number;
  readonly nonce: string;
}

/**
 * Number of recent seal configurations whose digests are retained, so that a slow request can still check whether its
 * change took effect.
 */
const adoptedHistoryMax = 64;

function hashConfiguration(configuration: SealConfiguration): Buffer {
  return createHash('sha256').update(encodeSealConfiguration(configuration)).digest();
}

/**
 * Seals and unseals this node's encryption barrier, using key shares or auto-unseal as the cluster's seal configuration
 * requires.
 */
export class SealController {
  readonly barrier: Barrier;
  readonly autoSeals: readonly AutoSeal[];
  readonly #random: Random;
  readonly #onUnsealed: () => void;
  readonly #onSealed: () => void;
  readonly #isForcedRestorePending: () => boolean;
  #configuration: SealConfiguration | undefined;
  /** Digests of the most recently activated seal configurations, by version. */
  readonly #adopted = new Map<number, Buffer>();
  #collection: UnsealShareCollector | undefined;
  #isManuallySealed = false;

  constructor(options: {
    readonly barrier: Barrier;
    /** The auto-unseal mechanisms configured on this node. */
    readonly autoSeals: readonly AutoSeal[];
    readonly random: Random;
    readonly onUnsealed: () => void;
    /** Called after sealing. Must discard all cached plaintext. */
    readonly onSealed: () => void;
    /** Returns true from the commit of a forced restore until its state is installed. */
    readonly isForcedRestorePending?: () => boolean;
  }) {
    this.#isForcedRestorePending = options.isForcedRestorePending ?? (() => false);
    this.barrier = options.barrier;
    this.autoSeals = options.autoSeals;
    this.#random = options.random;
    this.#onUnsealed = options.onUnsealed;
    this.#onSealed = options.onSealed;
  }

  get isInitialized(): boolean {
    return this.#configuration !== undefined;
  }

  /** The active seal configuration, or undefined before initialization. */
  get configuration(): SealConfiguration | undefined {
    return this.#configuration;
  }

  /**
   * Whether the node cannot decrypt its state. This includes a forced restore in which the node has the snapshot's keys
   * but has not installed the snapshot yet.
   */
  get isSealed(): boolean {
    return !this.hasKeys || this.#isForcedRestorePending();
  }

  /** Whether the node has its encryption keys, so that no more key shares are needed. */
  get hasKeys(): boolean {
    return this.barrier.state.state === 'unsealed';
  }

  /** Whether the node is sealed and may auto-unseal. False after an operator sealed it manually. */
  get canAutoUnseal(): boolean {
    const configuration = this.#configuration;
    if (configuration === undefined || this.hasKeys || this.#isManuallySealed) return false;
    return findLocalSealsUsedByCluster(configuration, this.autoSeals).length > 0;
  }

  /** Explains why a node stays sealed if both it and the cluster have auto seals, but none in common. */
  get sealMismatch(): string | undefined {
    if (this.hasKeys || this.#isManuallySealed || this.canAutoUnseal) return undefined;
    const used = (this.#configuration?.seals ?? []).filter(({ kind }) => kind !== shamirSealType);
    if (used.length === 0 || this.autoSeals.length === 0) return undefined;
    const describe = (seals: readonly Pick<AutoSeal, 'name' | 'kind'>[]): string =>
      seals.map(({ name, kind }) => `"${name}" (${kind})`).join(' or ');
    return `the cluster is sealed by ${describe(used)}, but this node has only ${describe(this.autoSeals)}; add one of the cluster's seals to its configuration, and restart it`;
  }

  get progress(): UnsealProgress {
    const given = this.#collection?.progress;
    const shares = this.#configuration === undefined ? undefined : findShamirSeal(this.#configuration);
    return {
      threshold: shares?.threshold ?? 0,
      shares: shares?.shares ?? 0,
      given: given?.given ?? 0,
      nonce: given?.nonce ?? '',
    };
  }

  /** Returns whether this seal configuration took effect. False if a concurrent change was committed first. */
  hasAdopted(configuration: SealConfiguration): boolean {
    return this.#adopted.get(configuration.version)?.equals(hashConfiguration(configuration)) === true;
  }

  /** Activates a committed configuration. Does nothing unless it is newer than the current one. */
  adopt(configuration: SealConfiguration): void {
    if (this.#configuration !== undefined && configuration.version <= this.#configuration.version) return;
    this.#configuration = configuration;
    this.#adopted.set(configuration.version, hashConfiguration(configuration));
    for (const version of this.#adopted.keys())
      if (version <= configuration.version - adoptedHistoryMax) this.#adopted.delete(version);
    this.#collection?.reset();
    const shares = findShamirSeal(configuration);
    this.#collection = shares === undefined ? undefined : new UnsealShareCollector(shares, this.#random);
    this.#updateBarrier(configuration);
  }

  /** Passes a seal configuration to the encryption barrier. The barrier seals itself if its root key is out of date. */
  #updateBarrier(configuration: SealConfiguration): void {
    const hadKeys = this.hasKeys;
    this.barrier.adopt(configuration);
    if (hadKeys && !this.hasKeys) this.#onSealed();
  }

  /**
   * Seals the node and switches to the seal configuration from another cluster's snapshot. Unsealing then requires that
   * cluster's keys. Does nothing unless the configuration is newer than the current one.
   */
  replace(configuration: SealConfiguration): void {
    if (this.#configuration !== undefined && configuration.version <= this.#configuration.version) return;
    this.#seal();
    this.adopt(configuration);
  }

  resetProgress(): void {
    this.#collection?.reset();
  }

  /**
   * Submits a key share, and unseals once the threshold is reached. Throws if the share does not belong to this
   * cluster.
   */
  submitShare(share: string): void {
    if (this.hasKeys) return;
    const configuration = this.#requireConfiguration();
    const shares = findShamirSeal(configuration);
    if (this.#collection === undefined || shares === undefined) {
      const names = configuration.seals.map(({ name }) => name).join(', ');
      throw new LockstepError('failed-precondition', `this cluster is sealed by ${names}, which takes no unseal keys`);
    }
    const outcome = this.#collection.submit(share);
    if (outcome.kind !== 'complete') return;
    try {
      this.#unseal(
        configuration,
        unwrapRootKeyWithShamirKey({ clusterId: configuration.clusterId, guarded: shares }, outcome.key),
      );
    } finally {
      outcome.key.wipe();
    }
  }

  /**
   * Unseals with one of the node's auto seals, if the cluster's configuration includes it. Propagates the seal's
   * errors.
   */
  async autoUnseal(signal: AbortSignal): Promise<void> {
    const configuration = this.#configuration;
    if (configuration === undefined || !this.canAutoUnseal) return;
    const rootKey = await unwrapRootKeyWithAutoSeals(configuration, this.autoSeals, signal);
    if (this.canAutoUnseal) this.#unseal(configuration, rootKey);
    else rootKey.wipe();
  }

  /** Re-enables auto-unseal after a manual seal. */
  allowAutoUnseal(): void {
    this.#isManuallySealed = false;
  }

  /** Seals the node and suspends auto-unseal until an operator unseals it or it restarts. */
  sealManually(): void {
    this.#isManuallySealed = true;
    this.#seal();
  }

  #seal(): void {
    this.barrier.seal();
    this.resetProgress();
    this.#onSealed();
  }

  #unseal(configuration: SealConfiguration, rootKey: Secret): void {
    this.barrier.unseal(configuration, rootKey);
    this.#isManuallySealed = false;
    // A newer configuration may have committed while the root key was being unwrapped. Later entries need its keyring.
    this.#updateBarrier(this.#requireConfiguration());
    if (this.hasKeys) this.#onUnsealed();
  }

  #requireConfiguration(): SealConfiguration {
    if (this.#configuration === undefined)
      throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
    return this.#configuration;
  }
}
