import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { freshKey } from '@lockstep/seal/keyring';
import type { ShareBackup } from '@lockstep/engine-system/facts.generated';
import { type PgpKey, requireKeyForEach, showShares } from '@lockstep/seal/pgp-keys';
import type { Random } from '@lockstep/seal/random';
import { type RootKeyGuard, splitRootKey } from '@lockstep/seal/root-key';
import { type SealConfiguration, sharesOf } from '@lockstep/seal/seal-configuration';
import { checkShareCounts } from '@lockstep/seal/shamir/share-counts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';
import { guardedByAll } from './guarded-by-all.ts';
import { ShareQuorum } from './share-quorum.ts';

export interface RekeyWanted {
  readonly shares: number;
  readonly threshold: number;
  /** If true, the new shares take effect only after a threshold of them is submitted for verification. */
  readonly requiresVerification: boolean;
  /** PGP keys that encrypt the new shares: one per share, or empty. */
  readonly pgpKeys: readonly PgpKey[];
  /** Whether to store a backup of the PGP-encrypted shares. */
  readonly backsUp: boolean;
}

export interface RekeyParts {
  readonly keeper: SealKeeper;
  readonly random: Random;
  /** Commits a new seal configuration. */
  readonly change: (make: () => Promise<SealConfiguration>) => Promise<SealConfiguration>;
  /** Rotates the keyring, so that a holder of the old root key cannot decrypt later writes. */
  readonly rotate: () => Promise<unknown>;
  readonly backUp: (backup: ShareBackup) => Promise<void>;
}

interface Made {
  readonly rootKey: Secret;
  readonly guard: RootKeyGuard;
  verification: ShareQuorum;
}

/** Replaces the root key and its shares once a quorum of the current shares is submitted. */
export class Rekey {
  readonly quorum: ShareQuorum;
  readonly #wanted: RekeyWanted;
  readonly #parts: RekeyParts;
  #made: Made | undefined;
  #isComingIntoForce = false;

  constructor(wanted: RekeyWanted, quorum: ShareQuorum, parts: RekeyParts) {
    checkShareCounts(wanted);
    requireKeyForEach('pgp_keys', wanted.pgpKeys, wanted.shares);
    this.#wanted = wanted;
    this.quorum = quorum;
    this.#parts = parts;
  }

  status(): JsonObject {
    const { shares: n, threshold: t, requiresVerification, pgpKeys, backsUp } = this.#wanted;
    return {
      nonce: this.quorum.nonce,
      started: true,
      t,
      n,
      progress: this.quorum.given,
      required: this.quorum.needed,
      pgp_fingerprints: pgpKeys.length === 0 ? null : pgpKeys.map(({ fingerprint }) => fingerprint),
      backup: backsUp,
      verification_required: requiresVerification,
      ...(this.#made === undefined ? {} : { verification_nonce: this.#made.verification.nonce }),
    };
  }

  /** True while the seals wrap the new root key. The rekey must not be cancelled or repeated during that time. */
  get isComingIntoForce(): boolean {
    return this.#isComingIntoForce;
  }

  /** Submits a current share. At the threshold, returns the new shares, which are shown only once. */
  async update(share: string): Promise<{ readonly reply: JsonObject; readonly isOver: boolean }> {
    if (this.#made !== undefined)
      throw new LockstepError(
        'failed-precondition',
        'the new keys were already generated: verify them, or cancel the rekey',
      );
    if (!this.quorum.give(share)) return { reply: this.status(), isOver: false };
    const { random } = this.#parts;
    const { clusterId } = requireConfiguration(this.#parts.keeper);
    const rootKey = freshKey(random);
    const guard = splitRootKey({ rootKey, clusterId, by: this.#wanted, random });
    const { hex, base64, fingerprints } = await showShares(guard.shares, this.#wanted.pgpKeys);
    const { backsUp } = this.#wanted;
    const { nonce } = this.quorum;
    if (backsUp && fingerprints !== undefined)
      await this.#parts.backUp({
        nonce,
        shares: fingerprints.map((fingerprint, at) => ({ fingerprint, encrypted: Buffer.from(hex[at] ?? '', 'hex') })),
      });
    const complete = {
      nonce,
      complete: true,
      keys: hex,
      keys_base64: base64,
      pgp_fingerprints: fingerprints ?? null,
      backup: backsUp,
      verification_required: this.#wanted.requiresVerification,
    };
    if (!this.#wanted.requiresVerification) {
      await this.#bringIntoForce({ rootKey, guard });
      return { reply: complete, isOver: true };
    }
    const verification = new ShareQuorum({ clusterId, guarded: guard.guarded, random });
    this.#made = { rootKey, guard, verification };
    return { reply: { ...complete, verification_nonce: verification.nonce }, isOver: false };
  }

  verificationStatus(): JsonObject {
    const { verification } = this.#requireMade();
    const { shares: n, threshold: t } = this.#wanted;
    return { nonce: verification.nonce, started: true, t, n, progress: verification.given };
  }

  restartVerification(): JsonObject {
    const made = this.#requireMade();
    made.verification.forget();
    const { clusterId } = requireConfiguration(this.#parts.keeper);
    made.verification = new ShareQuorum({ clusterId, guarded: made.guard.guarded, random: this.#parts.random });
    return this.verificationStatus();
  }

  /** Submits a new share for verification. At the threshold, activates the new shares. */
  async verify(given: { readonly key: string; readonly nonce: string }): Promise<{
    readonly reply: JsonObject;
    readonly isOver: boolean;
  }> {
    const made = this.#requireMade();
    const { verification } = made;
    if (given.nonce !== verification.nonce)
      throw new LockstepError(
        'invalid-input',
        `incorrect nonce supplied; nonce for this verify operation is "${verification.nonce}"`,
      );
    if (!verification.give(given.key)) return { reply: this.verificationStatus(), isOver: false };
    await this.#bringIntoForce(made);
    return { reply: { nonce: verification.nonce, complete: true }, isOver: true };
  }

  forget(): void {
    this.quorum.forget();
    this.#made?.verification.forget();
    this.#made?.rootKey.wipe();
    for (const share of this.#made?.guard.shares ?? []) share.wipe();
    this.#made = undefined;
  }

  async #bringIntoForce({ rootKey, guard }: Pick<Made, 'rootKey' | 'guard'>): Promise<void> {
    const { keeper, random, change, rotate } = this.#parts;
    this.#isComingIntoForce = true;
    try {
      await change(() =>
        keeper.barrier.rekeyed(rootKey, async (inForce) => {
          if (!Buffer.from(sharesOf(inForce)?.setId ?? []).equals(this.quorum.guarded.setId))
            throw new LockstepError(
              'failed-precondition',
              'the keys were replaced meanwhile: start again with the current ones',
            );
          return [...(await guardedByAll(inForce, { keeper, rootKey, random })), guard.guarded];
        }),
      );
      await rotate();
    } finally {
      this.#isComingIntoForce = false;
    }
  }

  #requireMade(): Made {
    if (this.#made === undefined)
      throw new LockstepError('failed-precondition', 'no rekey verification operation in progress');
    return this.#made;
  }
}

function requireConfiguration({ configuration }: SealKeeper): SealConfiguration {
  if (configuration === undefined)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  return configuration;
}
