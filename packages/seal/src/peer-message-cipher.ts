import { createHmac } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { RecordBatchEncryptor } from './aead.ts';
import type { Keyring } from './keyring.ts';
import type { RecordSealer } from './record-sealer.ts';

/**
 * Maximum node-to-node messages encrypted with one derived key. After a key rotation, a node also keeps using the old
 * key for this many messages. That gives its peers time to receive the new key.
 */
export const peerMessagesPerDerivedKeyMax = 4096;

interface Batch {
  readonly sealer: RecordBatchEncryptor;
  sealed: number;
}

/**
 * Encrypts messages between unsealed cluster members. For speed, it reuses each derived key for many messages.
 *
 * A cluster that was restored from another's snapshot has the same keys. Each cluster therefore adds its own ID to the
 * associated data, so that nobody can relay a message, and with it a proof of the keys, from one cluster to the other.
 */
export class PeerMessageCipher {
  readonly #records: RecordSealer;
  readonly #clusterId: string;
  #keyring: Keyring;
  #batch: Batch | undefined;

  /**
   * @param clusterId - ID of this node's cluster. The keyring has a different cluster ID if it was restored from
   * another cluster's snapshot.
   */
  constructor(records: RecordSealer, keyring: Keyring, clusterId: string) {
    this.#records = records;
    this.#keyring = keyring;
    this.#clusterId = clusterId;
  }

  /**
   * Computes an HMAC-SHA256 that is bound to this cluster. It uses the keyring's first key version, which every node
   * has even if it missed later rotations.
   */
  mac(message: Uint8Array): Uint8Array {
    const hmac = createHmac('sha256', this.#keyring.getStableKey('fencing'));
    return hmac.update(JSON.stringify(this.#clusterId)).update(message).digest();
  }

  /**
   * Encrypts a message for another node. Pass `'first'` to use the keyring's first key version, which even a lagging
   * node has. That key is never rotated, so use it only for messages without secrets.
   */
  seal(associatedData: Uint8Array, plaintext: Uint8Array, keyVersion?: 'first'): Uint8Array {
    const bound = this.#bindToCluster(associatedData);
    if (keyVersion === 'first') return this.#records.startBatch(1).seal(bound, plaintext);
    const batch = this.#currentBatch();
    batch.sealed++;
    return batch.sealer.seal(bound, plaintext);
  }

  /**
   * Decrypts a message under any known key version. Returns undefined if the associated data, cluster or key does not
   * match.
   */
  open(associatedData: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
    try {
      return this.#records.open(this.#bindToCluster(associatedData), sealed);
    } catch (error) {
      if (error instanceof LockstepError) return undefined;
      throw error;
    }
  }

  /**
   * Switches to a rotated keyring. The next batch of messages is still encrypted with the previous key, because
   * followers receive the new key later than the leader.
   */
  setKeyring(keyring: Keyring): void {
    this.#currentBatch().sealed = 0;
    this.#keyring = keyring;
    this.#records.setKeyring(keyring);
  }

  #bindToCluster(associatedData: Uint8Array): Uint8Array {
    return Buffer.concat([associatedData, Buffer.from(this.#clusterId)]);
  }

  #currentBatch(): Batch {
    if (this.#batch === undefined || this.#batch.sealed >= peerMessagesPerDerivedKeyMax)
      this.#batch = { sealer: this.#records.startBatch(), sealed: 0 };
    return this.#batch;
  }

  clearCache(): void {
    this.#batch = undefined;
    this.#records.clearCache();
  }
}
