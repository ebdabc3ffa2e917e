import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { formatUuid } from '@lockstep/contract/uuid';
import type { Random } from '../random.ts';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { combineShares } from './split-key.ts';
import { parseShare, type Share } from './share.ts';

export interface UnsealProgress {
  readonly given: number;
  readonly needed: number;
  /** Unique ID of this unseal attempt, like Vault's `nonce`. Empty until the first share is submitted. */
  readonly nonce: string;
}

export type ShareSubmissionResult =
  | ({ readonly kind: 'collecting' } & UnsealProgress)
  /** The same share was already submitted in this attempt and is ignored. */
  | ({ readonly kind: 'repeated' } & UnsealProgress)
  /** The threshold was reached and the shares were wiped. `key` is the reconstructed wrapping key, not yet verified. */
  | { readonly kind: 'complete'; readonly key: Secret };

/** Collects key shares for one unseal attempt at a time. */
export class UnsealShareCollector {
  readonly #shareSet: Pick<WrappedRootKey, 'threshold' | 'setId'>;
  readonly #random: Random;
  readonly #shares = new Map<number, Share>();
  #nonce = '';

  constructor(shareSet: Pick<WrappedRootKey, 'threshold' | 'setId'>, random: Random) {
    this.#shareSet = shareSet;
    this.#random = random;
  }

  get progress(): UnsealProgress {
    return { given: this.#shares.size, needed: this.#shareSet.threshold, nonce: this.#nonce };
  }

  /**
   * Adds a share. Throws `invalid-input` if it is malformed, belongs to another set, or conflicts with a submitted
   * share.
   */
  submit(text: string): ShareSubmissionResult {
    const share = parseShare(text, this.#shareSet.setId);
    const existing = this.#shares.get(share.coordinate);
    if (existing !== undefined) {
      const isSame = existing.point.equals(share.point);
      share.point.wipe();
      if (isSame) return { kind: 'repeated', ...this.progress };
      throw new LockstepError(
        'invalid-input',
        'unseal key contradicts another one given in this attempt: reset and begin again',
      );
    }
    if (this.#shares.size === 0) this.#nonce = formatUuid(this.#random(16));
    this.#shares.set(share.coordinate, share);
    if (this.#shares.size < this.#shareSet.threshold) return { kind: 'collecting', ...this.progress };
    const shares = [...this.#shares.values()];
    this.#shares.clear();
    this.#nonce = '';
    const key = combineShares(shares);
    for (const one of shares) one.point.wipe();
    return { kind: 'complete', key };
  }

  /** Cancels the attempt and wipes its shares. */
  reset(): void {
    for (const share of this.#shares.values()) share.point.wipe();
    this.#shares.clear();
    this.#nonce = '';
  }
}
