import { setTimeout } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { internalMountId } from '@lockstep/storage/mounts';
import { hostFacts, type KeysReserved, type StoredReservations } from '../../apply/facts.generated.ts';
import { readReservations } from '../../apply/reservations.ts';
import { reservationLifetimeMs } from '../../limits.ts';
import type { Transaction } from '../../apply/transaction.ts';
import type { RecordOptions } from '../replication/replicated-log.ts';

/** Interval at which a thread checks whether a reservation has ended. It is shorter than a commit. */
const reservationPollIntervalMs = 4;

/** The part of a `Runtime` that reservations use. */
export interface ReservationRuntime {
  readonly factVersion: number;
  readonly state: (mount: MountId) => ReadableState;
  readonly recordFacts: (
    changes: Pick<Transaction, 'facts' | 'expects'>,
    deadline: number,
    options: RecordOptions,
  ) => Promise<unknown>;
  readonly estimateNowMs: (wallMs: number) => number;
}

/** Records one thread's reservations, and waits for those of others. */
export class ReservationClient {
  readonly #runtime: ReservationRuntime;
  /** The end of each awaited reservation, by sequence number. All requests that wait for it share one timer. */
  readonly #ends = new Map<number, Promise<void>>();

  constructor(runtime: ReservationRuntime) {
    this.#runtime = runtime;
  }

  read(): StoredReservations {
    const state = ignoreConflicts(this.#runtime.state(internalMountId), 'reservations only order requests');
    return readReservations(state, this.#runtime.estimateNowMs(0));
  }

  /**
   * Replaces the holder's reservation. Without keys, only ends it.
   *
   * @returns The reservation's sequence number, or undefined if none was stored. Requests then proceed without one.
   */
  async reserve(reservation: KeysReserved): Promise<number | undefined> {
    const { factVersion } = this.#runtime;
    const facts = [
      { mount: internalMountId, factVersion, fact: hostFacts.encode({ type: 'keysReserved', ...reservation }) },
    ];
    // Among concurrent logins, only one with the right password has conflicts. A long wait would identify it.
    const options = { allowedWhenDiskFull: true, skipsProposalWindow: true };
    try {
      await this.#runtime.recordFacts({ facts, expects: [] }, performance.now() + reservationLifetimeMs, options);
    } catch (error) {
      if (error instanceof LockstepError) return undefined;
      throw error;
    }
    return this.read().reservations.find(({ holder }) => holder === reservation.holder)?.sequence;
  }

  /**
   * Waits until no reservation up to `sequence` covers one of the keys. That takes at most a reservation's lifetime.
   */
  async waitForKeys(keyHashes: readonly string[], sequence: number): Promise<void> {
    const earlier = this.read().reservations.filter(
      (one) => one.sequence <= sequence && one.keyHashes.some((key) => keyHashes.includes(key)),
    );
    await Promise.all(earlier.map((one) => this.#waitForEnd(one.sequence)));
  }

  #waitForEnd(sequence: number): Promise<void> {
    const end = this.#ends.get(sequence) ?? this.#poll(sequence).finally(() => this.#ends.delete(sequence));
    this.#ends.set(sequence, end);
    return end;
  }

  async #poll(sequence: number): Promise<void> {
    const deadline = performance.now() + reservationLifetimeMs;
    while (performance.now() < deadline && this.read().reservations.some((one) => one.sequence === sequence))
      await setTimeout(reservationPollIntervalMs, undefined, { ref: false });
  }
}
