import { acceptOnlyTurnsMax } from '../limits.ts';

/** Connections that this thread has accepted. The count belongs to the event loop, which all listeners share. */
let acceptedCount = 0;

export function recordAcceptedConnection(): void {
  acceptedCount += 1;
}

/**
 * Tells a queue to do no work in an event loop turn that accepted a connection. libuv accepts one connection per turn,
 * so with long turns the others would wait in the kernel's backlog, where they can be neither ordered nor shed.
 */
export class AcceptPriority {
  #seenCount = acceptedCount;
  #skippedTurns = 0;

  /** Call it once per turn. Returns true at most `acceptOnlyTurnsMax` times in a row. */
  shouldSkipTurn(): boolean {
    const isAccepting = this.#seenCount !== acceptedCount;
    this.#seenCount = acceptedCount;
    this.#skippedTurns = isAccepting && this.#skippedTurns < acceptOnlyTurnsMax ? this.#skippedTurns + 1 : 0;
    return this.#skippedTurns > 0;
  }
}
