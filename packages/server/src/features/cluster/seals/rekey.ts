import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { generateSymmetricKey } from '@lockstep/seal/keyring';
import type { ShareBackup } from '@lockstep/engine-system/facts.generated';
import { type PgpKey, requirePgpKeyPerShare, formatShares } from '@lockstep/seal/pgp-keys';
import type { Random } from '@lockstep/seal/random';
import { type RootKeyWrapResult, splitRootKey } from '@lockstep/seal/root-key';
import { type SealConfiguration, findShamirSeal } from '@lockstep/seal/seal-configuration';
import { checkShareCounts } from '@lockstep/seal/shamir/share-counts';
import type { SealController } from '../../../apply/seal-controller.ts';
import { wrapRootKeyWithAutoSeals } from './wrap-with-auto-seals.ts';
import { KeyShareQuorum } from './share-quorum.ts';

export interface RekeySettings {
  readonly shares: number;
  readonly threshold: number;
  /** If true, the new shares take effect only after a threshold of them is submitted for verification. */
  readonly requiresVerification: boolean;
  /** PGP keys that encrypt the new shares: one per share, or empty. */
  readonly pgpKeys: readonly PgpKey[];
  /** Whether to store a backup of the PGP-encrypted shares. */
  readonly backsUp: boolean;
}

export interface RekeyDependencies {
  readonly sealController: SealController;
  readonly random: Random;
  /** Commits a new seal configuration. */
  readonly change: (make: () => Promise<SealConfiguration>) => Promise<SealConfiguration>;
  /** Rotates the keyring, so that a holder of the old root key cannot decrypt later writes. */
  readonly rotate: () => Promise<unknown>;
  readonly backUp: (backup: ShareBackup) => Promise<void>;
}

interface PendingKeys {
  readonly rootKey: Secret;
  readonly guard: RootKeyWrapResult;
  verification: KeyShareQuorum;
}

/** Replaces the root key and its shares once a quorum of the current shares is submitted. */
export class RekeyOperation {
  readonly quorum: KeyShareQuorum;
  readonly #settings: RekeySettings;
  readonly #deps: RekeyDependencies;
  #pending: PendingKeys | undefined;
  #isActivating = false;

  constructor(settings: RekeySettings, quorum: KeyShareQuorum, deps: RekeyDependencies) {
    checkShareCounts(settings);
    requirePgpKeyPerShare('pgp_keys', settings.pgpKeys, settings.shares);
    this.#settings = settings;
    this.quorum = quorum;
    this.#deps = deps;
  }

  status(): JsonObject {
    const { shares: n, threshold: t, requiresVerification, pgpKeys, backsUp } = this.#settings;
    return {
      nonce: this.quorum.nonce,
      started: true,
      t,
      n,
      progress: this.quorum.submitted,
      required: this.quorum.threshold,
      pgp_fingerprints: pgpKeys.length === 0 ? null : pgpKeys.map(({ fingerprint }) => fingerprint),
      backup: backsUp,
      verification_required: requiresVerification,
      ...(this.#pending === undefined ? {} : { verification_nonce: this.#pending.verification.nonce }),
    };
  }

  /** True while the seals wrap the new root key. The rekey must not be cancelled or repeated during that time. */
  get isActivating(): boolean {
    return this.#isActivating;
  }

  /** Submits a current share. At the threshold, returns the new shares, which are shown only once. */
  async update(share: string): Promise<{ readonly reply: JsonObject; readonly isOver: boolean }> {
    if (this.#pending !== undefined)
      throw new LockstepError(
        'failed-precondition',
        'the new keys were already generated: verify them, or cancel the rekey',
      );
    if (!this.quorum.submit(share)) return { reply: this.status(), isOver: false };
    const { random } = this.#deps;
    const { clusterId } = requireConfiguration(this.#deps.sealController);
    const rootKey = generateSymmetricKey(random);
    const guard = splitRootKey({ rootKey, clusterId, by: this.#settings, random });
    const { hex, base64, fingerprints } = await formatShares(guard.shares, this.#settings.pgpKeys);
    const { backsUp } = this.#settings;
    const { nonce } = this.quorum;
    if (backsUp && fingerprints !== undefined)
      await this.#deps.backUp({
        nonce,
        shares: fingerprints.map((fingerprint, index) => ({
          fingerprint,
          encrypted: Buffer.from(hex[index] ?? '', 'hex'),
        })),
      });
    const complete = {
      nonce,
      complete: true,
      keys: hex,
      keys_base64: base64,
      pgp_fingerprints: fingerprints ?? null,
      backup: backsUp,
      verification_required: this.#settings.requiresVerification,
    };
    if (!this.#settings.requiresVerification) {
      await this.#activate({ rootKey, guard });
      return { reply: complete, isOver: true };
    }
    const verification = new KeyShareQuorum({ clusterId, guarded: guard.guarded, random });
    this.#pending = { rootKey, guard, verification };
    return { reply: { ...complete, verification_nonce: verification.nonce }, isOver: false };
  }

  verificationStatus(): JsonObject {
    const { verification } = this.#requirePending();
    const { shares: n, threshold: t } = this.#settings;
    return { nonce: verification.nonce, started: true, t, n, progress: verification.submitted };
  }

  restartVerification(): JsonObject {
    const pending = this.#requirePending();
    pending.verification.reset();
    const { clusterId } = requireConfiguration(this.#deps.sealController);
    pending.verification = new KeyShareQuorum({ clusterId, guarded: pending.guard.guarded, random: this.#deps.random });
    return this.verificationStatus();
  }

  /** Submits a new share for verification. At the threshold, activates the new shares. */
  async verify(input: { readonly key: string; readonly nonce: string }): Promise<{
    readonly reply: JsonObject;
    readonly isOver: boolean;
  }> {
    const pending = this.#requirePending();
    const { verification } = pending;
    if (input.nonce !== verification.nonce)
      throw new LockstepError(
        'invalid-input',
        `incorrect nonce supplied; nonce for this verify operation is "${verification.nonce}"`,
      );
    if (!verification.submit(input.key)) return { reply: this.verificationStatus(), isOver: false };
    await this.#activate(pending);
    return { reply: { nonce: verification.nonce, complete: true }, isOver: true };
  }

  wipe(): void {
    this.quorum.reset();
    this.#pending?.verification.reset();
    this.#pending?.rootKey.wipe();
    for (const share of this.#pending?.guard.shares ?? []) share.wipe();
    this.#pending = undefined;
  }

  async #activate({ rootKey, guard }: Pick<PendingKeys, 'rootKey' | 'guard'>): Promise<void> {
    const { sealController, random, change, rotate } = this.#deps;
    this.#isActivating = true;
    try {
      await change(() =>
        sealController.barrier.prepareRekey(rootKey, async (current) => {
          if (!Buffer.from(findShamirSeal(current)?.setId ?? []).equals(this.quorum.guarded.setId))
            throw new LockstepError(
              'failed-precondition',
              'the keys were replaced meanwhile: start again with the current ones',
            );
          return [...(await wrapRootKeyWithAutoSeals(current, { sealController, rootKey, random })), guard.guarded];
        }),
      );
      await rotate();
    } finally {
      this.#isActivating = false;
    }
  }

  #requirePending(): PendingKeys {
    if (this.#pending === undefined)
      throw new LockstepError('failed-precondition', 'no rekey verification operation in progress');
    return this.#pending;
  }
}

function requireConfiguration({ configuration }: SealController): SealConfiguration {
  if (configuration === undefined)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  return configuration;
}
