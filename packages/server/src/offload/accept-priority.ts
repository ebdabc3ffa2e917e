import { acceptOnlyMsMax } from '../limits.ts';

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
  #skippingSinceMs: number | undefined;

  /** Call it once per turn, with a monotonic time. Returns false at least once in every `acceptOnlyMsMax`. */
  shouldSkipTurn(nowMs: number): boolean {
    const sinceMs = this.#skippingSinceMs ?? nowMs;
    const shouldSkip = this.#seenCount !== acceptedCount && nowMs - sinceMs < acceptOnlyMsMax;
    this.#seenCount = acceptedCount;
    this.#skippingSinceMs = shouldSkip ? sinceMs : undefined;
    return shouldSkip;
  }
}
