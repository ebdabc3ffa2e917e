import { randomUUID } from 'node:crypto';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { Random } from '@lockstep/seal/random';
import { unwrapRootKeyWithShamirKey } from '@lockstep/seal/root-key';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { UnsealShareCollector } from '@lockstep/seal/shamir/share-collection';

/** Collects the key shares that authorize one rekey or generate-root operation. */
export class KeyShareQuorum {
  /** Identifies the operation, so that a share cannot be applied to a different one. */
  readonly nonce: string = randomUUID();
  readonly guarded: WrappedRootKey;
  readonly #clusterId: string;
  readonly #collection: UnsealShareCollector;

  constructor(options: { readonly clusterId: string; readonly guarded: WrappedRootKey; readonly random: Random }) {
    this.guarded = options.guarded;
    this.#clusterId = options.clusterId;
    this.#collection = new UnsealShareCollector(options.guarded, options.random);
  }

  get submitted(): number {
    return this.#collection.progress.given;
  }

  get threshold(): number {
    return this.guarded.threshold;
  }

  /**
   * Submits a share and returns true once the threshold is reached. Throws if the share is invalid or repeated, or if
   * the combined shares do not unwrap the root key.
   */
  submit(share: string): boolean {
    if (share === '') throw fieldError('key', 'must be one share, in hexadecimal or base64');
    const outcome = this.#collection.submit(share);
    if (outcome.kind === 'repeated')
      throw new LockstepError('invalid-input', 'given key has already been provided during this generation operation');
    if (outcome.kind === 'collecting') return false;
    try {
      // The shares are valid only if the reconstructed key unwraps the root key.
      unwrapRootKeyWithShamirKey({ clusterId: this.#clusterId, guarded: this.guarded }, outcome.key).wipe();
    } finally {
      outcome.key.wipe();
    }
    return true;
  }

  reset(): void {
    this.#collection.reset();
  }
}
