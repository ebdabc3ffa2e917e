import { bodyChunksMax, averageBodyChunkBytesMin } from './limits.ts';

/**
 * Counts the chunks of a request body so that they can be limited. Each chunk has a fixed CPU cost, so millions of
 * one-byte chunks would block a node for seconds.
 */
export class RequestBodyChunkCounter {
  #count = 0;
  #bytes = 0;

  /** Counts the next chunk and returns whether the body has too many chunks for its size. */
  exceedsLimit(next: Uint8Array): boolean {
    this.#count += 1;
    this.#bytes += next.length;
    return this.#count > bodyChunksMax + this.#bytes / averageBodyChunkBytesMin;
  }
}
