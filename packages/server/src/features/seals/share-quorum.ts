import { randomUUID } from 'node:crypto';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { Random } from '@lockstep/seal/random';
import { unwrapWithKey } from '@lockstep/seal/root-key';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { ShareCollection } from '@lockstep/seal/shamir/share-collection';

/** Collects the shares by which operators prove together that they may, for one purpose. */
export class ShareQuorum {
  /** Names what the shares are given for, so that none is given for something else. */
  readonly nonce: string = randomUUID();
  readonly guarded: WrappedRootKey;
  readonly #clusterId: string;
  readonly #collection: ShareCollection;

  constructor(of: { readonly clusterId: string; readonly guarded: WrappedRootKey; readonly random: Random }) {
    this.guarded = of.guarded;
    this.#clusterId = of.clusterId;
    this.#collection = new ShareCollection(of.guarded, of.random);
  }

  get given(): number {
    return this.#collection.progress.given;
  }

  get needed(): number {
    return this.guarded.threshold;
  }

  /** Whether that was the last one needed. Refuses what is no share of the set, and, with the last one, a set that opens nothing. */
  give(share: string): boolean {
    if (share === '') throw fieldError('key', 'must be one share, in hexadecimal or base64');
    const outcome = this.#collection.give(share);
    if (outcome.kind === 'repeated')
      throw new LockstepError('invalid-input', 'given key has already been provided during this generation operation');
    if (outcome.kind === 'collecting') return false;
    try {
      // Only that they rebuild what wraps the root key proves them.
      unwrapWithKey({ clusterId: this.#clusterId, guarded: this.guarded }, outcome.key).wipe();
    } finally {
      outcome.key.wipe();
    }
    return true;
  }

  forget(): void {
    this.#collection.reset();
  }
}
