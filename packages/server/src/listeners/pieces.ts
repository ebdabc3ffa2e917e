import { bodyPiecesMax, pieceBytesMin } from './limits.ts';

/**
 * The pieces that one body comes in. Each is a step of the program, whatever is in it: millions of single bytes would keep a node from
 * all else for seconds.
 */
export class Pieces {
  #count = 0;
  #bytes = 0;

  /** Whether it came in more of them than any client makes of so much. */
  areTooMany(next: Uint8Array): boolean {
    this.#count += 1;
    this.#bytes += next.length;
    return this.#count > bodyPiecesMax + this.#bytes / pieceBytesMin;
  }
}
