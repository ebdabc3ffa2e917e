import { LockstepError } from '@lockstep/contract/errors';
import type { Term } from '@lockstep/contract/ids';

/** The part of a `Runtime` that confirms a leader's state. */
export interface LeadershipConfirmer {
  readonly confirmRead: (deadline: number) => Promise<unknown>;
  readonly isLeaderInTerm: (term: Term) => boolean;
}

/** Ends an attempt whose state may have been stale. The attempt has changed nothing, and the request starts again. */
export class LeadershipEndedError extends LockstepError {
  constructor() {
    super('no-leader', 'the leader changed during this request; nothing was changed, try again');
  }
}

/**
 * The two things that must precede any effect or response of a request: its request line is in the audit log, and the
 * state on which it was decided includes every write that was acknowledged before it arrived.
 *
 * Most requests wait for both before their handler runs. A state-only handler starts earlier, and whatever follows
 * from it waits here instead. See docs/design/early-start.md.
 */
export class Prerequisites {
  readonly #confirmer: LeadershipConfirmer;
  readonly #deadline: number;
  #requestLine: Promise<void> | undefined;
  #unconfirmedTerm: Term | undefined;
  #confirmation: Promise<void> | undefined;

  /** @param deadline - Milliseconds on the `performance.now()` clock. */
  constructor(confirmer: LeadershipConfirmer, deadline: number) {
    this.#confirmer = confirmer;
    this.#deadline = deadline;
  }

  /** The write of the request line, once it has started. It rejects with `unavailable` if no device takes the line. */
  get requestLine(): Promise<void> | undefined {
    return this.#requestLine;
  }

  /** The term in which this node has read its state as the leader, while no quorum has confirmed that it still led. */
  get unconfirmedTerm(): Term | undefined {
    return this.#unconfirmedTerm;
  }

  noteRequestLine(written: Promise<void>): void {
    this.#requestLine = written;
    // The write can fail before the request waits for it.
    written.catch(ignoreFailure);
  }

  noteUnconfirmed(term: Term): void {
    this.#unconfirmedTerm = term;
  }

  /** Call it after a transaction of `unconfirmedTerm` has committed, or before the request reads the state again. */
  noteConfirmed(): void {
    this.#unconfirmedTerm = undefined;
    this.#confirmation = undefined;
  }

  /**
   * Waits until a quorum has confirmed the state that the request has read.
   *
   * @throws {LeadershipEndedError} If another leader may have committed writes that the state lacked.
   */
  confirmState(): Promise<void> | undefined {
    if (this.#unconfirmedTerm === undefined) return undefined;
    this.#confirmation ??= this.#confirm(this.#unconfirmedTerm);
    return this.#confirmation;
  }

  /** Waits for both prerequisites. */
  async wait(): Promise<void> {
    await this.#requestLine;
    await this.confirmState();
  }

  /**
   * Waits for the request line and for the response line, which may share one write. A failure of the request line
   * takes precedence, because it says that nothing was changed.
   */
  async waitForLines(responseLine: Promise<void>): Promise<void> {
    responseLine.catch(ignoreFailure);
    await this.#requestLine;
    await responseLine;
  }

  async #confirm(term: Term): Promise<void> {
    await this.#confirmer.confirmRead(this.#deadline);
    // A node leads a term without interruption, so it has itself obtained this confirmation, in that term.
    if (!this.#confirmer.isLeaderInTerm(term)) throw new LeadershipEndedError();
    this.noteConfirmed();
  }
}

function ignoreFailure(): void {}
