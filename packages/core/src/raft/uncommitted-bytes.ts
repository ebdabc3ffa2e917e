import type { LogIndex } from '@lockstep/contract/ids';

interface Proposal {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
}

/** Tracks and limits the data size of the leader's proposals that have not been applied yet. */
export class UncommittedBytesLimiter {
  readonly #max: number;
  #waiting: Proposal[] = [];
  #head = 0;
  #bytes = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns whether a proposal fits within the size limit. An empty proposal always fits. If nothing is pending, any
   * size is accepted, so that a large proposal is not blocked forever.
   */
  hasRoom(bytes: number): boolean {
    return this.#bytes === 0 || bytes === 0 || this.#bytes + bytes <= this.#max;
  }

  add(lastIndex: LogIndex, bytes: number): void {
    if (bytes === 0) return;
    this.#waiting.push({ lastIndex, bytes });
    this.#bytes += bytes;
  }

  appliedTo(index: LogIndex): void {
    let proposal = this.#waiting[this.#head];
    while (proposal !== undefined && proposal.lastIndex <= index) {
      this.#bytes -= proposal.bytes;
      this.#head += 1;
      proposal = this.#waiting[this.#head];
    }
    // Shrink the array only after half of it is consumed, to amortize the copy.
    if (this.#head * 2 > this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
  }

  clear(): void {
    this.#waiting = [];
    this.#head = 0;
    this.#bytes = 0;
  }
}
