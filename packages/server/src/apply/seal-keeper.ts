import { createHash } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { AutoSeal } from '@lockstep/contract/seal';
import type { Secret } from '@lockstep/contract/secret';
import type { Barrier } from '@lockstep/seal/barrier';
import { openRootKey, sealsInCommon } from '@lockstep/seal/open-root-key';
import type { Random } from '@lockstep/seal/random';
import { unwrapWithKey } from '@lockstep/seal/root-key';
import { encodeSealConfiguration, type SealConfiguration, sharesOf } from '@lockstep/seal/seal-configuration';
import { ShareCollection } from '@lockstep/seal/shamir/share-collection';

export interface UnsealProgress {
  readonly threshold: number;
  readonly shares: number;
  readonly given: number;
  readonly nonce: string;
}

/** Configurations that are remembered for who proposed one and hears of it late. */
const adoptedKept = 64;

function digestOf(configuration: SealConfiguration): Buffer {
  return createHash('sha256').update(encodeSealConfiguration(configuration)).digest();
}

/** Opens and closes this node's barrier: by shares, or by seals that need no operator. The committed configuration tells which there are. */
export class SealKeeper {
  readonly barrier: Barrier;
  readonly autoSeals: readonly AutoSeal[];
  readonly #random: Random;
  readonly #onUnsealed: () => void;
  readonly #onSealed: () => void;
  #configuration: SealConfiguration | undefined;
  /** Digests of the last ones, by version. */
  readonly #adopted = new Map<number, Buffer>();
  #collection: ShareCollection | undefined;
  #isSealedByHand = false;

  constructor(options: {
    readonly barrier: Barrier;
    /** This node's own. */
    readonly autoSeals: readonly AutoSeal[];
    readonly random: Random;
    readonly onUnsealed: () => void;
    /** Whatever plaintext the node remembers must go. */
    readonly onSealed: () => void;
  }) {
    this.barrier = options.barrier;
    this.autoSeals = options.autoSeals;
    this.#random = options.random;
    this.#onUnsealed = options.onUnsealed;
    this.#onSealed = options.onSealed;
  }

  get isInitialized(): boolean {
    return this.#configuration !== undefined;
  }

  /** The one in force; undefined before there is one. */
  get configuration(): SealConfiguration | undefined {
    return this.#configuration;
  }

  get isSealed(): boolean {
    return this.barrier.state.state === 'sealed';
  }

  /** Whether a seal of this node's own may open it now: an operator who sealed it wants it to stay so. */
  get opensByItself(): boolean {
    const configuration = this.#configuration;
    if (configuration === undefined || !this.isSealed || this.#isSealedByHand) return false;
    return sealsInCommon(configuration, this.autoSeals).length > 0;
  }

  get progress(): UnsealProgress {
    const given = this.#collection?.progress;
    const shares = this.#configuration === undefined ? undefined : sharesOf(this.#configuration);
    return {
      threshold: shares?.threshold ?? 0,
      shares: shares?.shares ?? 0,
      given: given?.given ?? 0,
      nonce: given?.nonce ?? '',
    };
  }

  /** Whether it is this configuration that came into force as its version, and not another that was made at the same time. */
  hasAdopted(configuration: SealConfiguration): boolean {
    return this.#adopted.get(configuration.version)?.equals(digestOf(configuration)) === true;
  }

  /** Takes a committed configuration into use. The same or an older one changes nothing. */
  adopt(configuration: SealConfiguration): void {
    if (this.#configuration !== undefined && configuration.version <= this.#configuration.version) return;
    this.#configuration = configuration;
    this.#adopted.set(configuration.version, digestOf(configuration));
    for (const version of this.#adopted.keys())
      if (version <= configuration.version - adoptedKept) this.#adopted.delete(version);
    this.#collection?.reset();
    const shares = sharesOf(configuration);
    this.#collection = shares === undefined ? undefined : new ShareCollection(shares, this.#random);
    this.#follow(configuration);
  }

  /** It may have missed how the root key was replaced: then it is sealed, and has to be opened again. */
  #follow(configuration: SealConfiguration): void {
    const wasSealed = this.isSealed;
    this.barrier.adopt(configuration);
    if (!wasSealed && this.isSealed) this.#onSealed();
  }

  /**
   * Another cluster's configuration comes into force with its state: this node is sealed, and opens with the keys of then. The same
   * one again changes nothing.
   */
  replace(configuration: SealConfiguration): void {
    if (this.#configuration !== undefined && configuration.version <= this.#configuration.version) return;
    this.#seal();
    this.adopt(configuration);
  }

  resetProgress(): void {
    this.#collection?.reset();
  }

  /** Gives one share. Refuses what is no share of this cluster; opens the barrier with the last one needed. */
  giveShare(share: string): void {
    if (!this.isSealed) return;
    const configuration = this.#requireConfiguration();
    const shares = sharesOf(configuration);
    if (this.#collection === undefined || shares === undefined) {
      const names = configuration.seals.map(({ name }) => name).join(', ');
      throw new LockstepError('failed-precondition', `this cluster is sealed by ${names}, which takes no unseal keys`);
    }
    const outcome = this.#collection.give(share);
    if (outcome.kind !== 'complete') return;
    try {
      this.#open(configuration, unwrapWithKey({ clusterId: configuration.clusterId, guarded: shares }, outcome.key));
    } finally {
      outcome.key.wipe();
    }
  }

  /** Opens the barrier by one of the node's own seals, where the cluster has one of them. Throws what they do. */
  async openByItself(signal: AbortSignal): Promise<void> {
    const configuration = this.#configuration;
    if (configuration === undefined || !this.opensByItself) return;
    const rootKey = await openRootKey(configuration, this.autoSeals, signal);
    if (this.opensByItself) this.#open(configuration, rootKey);
    else rootKey.wipe();
  }

  /** An operator wants a node that was sealed by hand to open by itself again. */
  allowOpening(): void {
    this.#isSealedByHand = false;
  }

  /** Until an operator opens it again, or it is started anew. */
  sealByHand(): void {
    this.#isSealedByHand = true;
    this.#seal();
  }

  #seal(): void {
    this.barrier.seal();
    this.resetProgress();
    this.#onSealed();
  }

  #open(configuration: SealConfiguration, rootKey: Secret): void {
    this.barrier.unseal(configuration, rootKey);
    this.#isSealedByHand = false;
    // A newer one may have been committed while the root key was unwrapped; entries that follow it need its keyring.
    this.#follow(this.#requireConfiguration());
    if (!this.isSealed) this.#onUnsealed();
  }

  #requireConfiguration(): SealConfiguration {
    if (this.#configuration === undefined)
      throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
    return this.#configuration;
  }
}
