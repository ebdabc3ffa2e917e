import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { innermostMessage, isCorruption } from '@lockstep/core/log/leveldb-error';
import type { StateCheckpoint } from '@lockstep/core/peers/node-report';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { type ScanKeys, scanState } from './scan-state.ts';
import { StateDamage } from './state-damage.ts';
import { digestOf, type StateDatabase, type StateHead } from './state-directory.ts';
import { StateHash } from './state-hash.ts';
import { appliedKey, digestKey } from './state-key.ts';
import { appliedRecord } from './state-records.ts';
import type { StoredCell } from './stored-value.ts';

/** Rate limiter that a state scan awaits after each chunk. The result determines whether the scan continues. */
export type Pace = (bytes: number) => Promise<'go on' | 'stop'>;

export interface StateIntegrityOptions {
  readonly directory: string;
  readonly values: () => RecordSealer | undefined;
  readonly hashKey: () => KeyObject | undefined;
  readonly onDamaged: (why: string) => void;
  /** Flushes queued writes and returns the active database. */
  readonly written: () => Promise<StateDatabase>;
  /** Called when a scan has computed a previously unknown digest, so that it can be stored. */
  readonly onKnown: () => void;
}

/** Tracks the state's incremental digest and any detected corruption. */
export class StateIntegrity {
  readonly #options: StateIntegrityOptions;
  readonly #damage: StateDamage;
  #hash: StateHash;

  constructor(options: StateIntegrityOptions, head: StateHead) {
    this.#options = options;
    this.#damage = new StateDamage(options.directory);
    this.#hash = new StateHash(head);
  }

  /** Reason that the state is corrupt and must be replaced, or undefined if it is usable. */
  get damage(): string | undefined {
    return this.#damage.why;
  }

  /** State digest after the last entry, if known. */
  get digest(): Buffer | undefined {
    return this.#hash.digest;
  }

  get isDigestKnown(): boolean {
    return this.#hash.isKnown;
  }

  /** Marks the state as corrupt. It stays unusable, even across restarts, until it is replaced. */
  markDamaged(why: string): void {
    if (this.#damage.found(why)) this.#options.onDamaged(why);
  }

  /** Marks the state as corrupt and returns true if a read error indicates corruption. */
  blame(error: unknown): boolean {
    if (!isCorruption(error) && !(error instanceof LockstepError && error.code === 'damaged')) return false;
    this.markDamaged(innermostMessage(error));
    return true;
  }

  /** Throws `unavailable` if the state is corrupt. */
  requireSound(): void {
    this.#damage.requireNone();
  }

  /** Updates the digest for one write. Call `finishEntry` after the entry's last write. */
  changed(
    key: KeyObject,
    fullKey: string,
    of: { before: StoredCell | undefined; after: StoredCell | undefined },
  ): void {
    this.#hash.change(key, fullKey, of);
  }

  entryEnds(index: number): void {
    this.#hash.entryEnds(index);
  }

  /** Returns a new checkpoint for a status report, or undefined if the digest is unknown or the state is corrupt. */
  checkpoint(): StateCheckpoint | undefined {
    return this.#damage.why === undefined ? this.#hash.checkpoint() : undefined;
  }

  /** Returns the state digest after a recent entry, if available. */
  digestAt(index: number): Uint8Array | undefined {
    return this.#damage.why === undefined ? this.#hash.digestAt(index) : undefined;
  }

  /** Resets the digest and clears the corruption marker after a verified state is durably installed. */
  replaced(head: StateHead): void {
    this.#hash.forgetKey();
    this.#hash = new StateHash(head);
    this.#damage.mended();
  }

  /** Wipes the digest key when the node is sealed. */
  forgetKey(): void {
    this.#hash.forgetKey();
  }

  /** Returns the cipher and hasher for a scan, or undefined while the node is sealed. */
  readonly keys: ScanKeys = () => {
    const [sealer, key] = [this.#options.values(), this.#options.hashKey()];
    return sealer === undefined || key === undefined ? undefined : { sealer, element: this.#hash.elementUnder(key) };
  };

  /**
   * Verifies the whole state on disk against the incremental digest, or computes the digest if it is unknown. Marks the
   * state as corrupt on a mismatch or decryption failure.
   *
   * @returns False if the scan did not finish, because the node is sealed, `throttle` stopped it or the state was
   * replaced.
   */
  async scan(pace: Pace): Promise<boolean> {
    const { keys } = this;
    if (keys() === undefined || this.damage !== undefined) return false;
    const hash = this.#hash;
    const database = await this.#options.written();
    const view = database.snapshot();
    try {
      const index = appliedRecord.decode(database.getSync(appliedKey, { snapshot: view }) ?? new Uint8Array(0));
      const changes = hash.changesAt(index);
      const kept = digestOf(database.getSync(digestKey, { snapshot: view }), index);
      const found = await scanState({ database, view, keys, pace });
      if (found === undefined || changes === undefined || hash !== this.#hash) return false;
      if (kept !== undefined && !found.equals(kept))
        this.markDamaged(`at entry ${index} the data on disk differs from what was written`);
      else if (!hash.isKnown) {
        hash.found(found, changes);
        this.#options.onKnown();
      }
      return true;
    } catch (error) {
      // The database was replaced and closed during the scan.
      if (hash !== this.#hash) return false;
      if (!this.blame(error)) throw error;
      return true;
    } finally {
      await view.close();
    }
  }
}
