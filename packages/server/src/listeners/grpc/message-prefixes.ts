/** Size of the prefix of each gRPC message: a one-byte compression flag and a four-byte big-endian length. */
const prefixBytes = 5;

/**
 * Tracks the boundaries of gRPC messages in a request body that arrives in chunks. Each message has a length prefix, as
 * defined in "gRPC over HTTP2".
 */
export class GrpcLengthPrefixScanner {
  #prefixBytesRead = 0;
  #length = 0;
  #remainingBytes = 0;
  #messageCount = 0;
  #hasCompressedMessage = false;

  /** Scans the next chunk, and returns a summary of all messages that have begun so far. */
  scan(chunk: Buffer): { readonly messageCount: number; readonly hasCompressedMessage: boolean } {
    let offset = this.#remainingBytes;
    while (offset < chunk.length) {
      const byte = chunk.readUInt8(offset++);
      if (this.#prefixBytesRead === 0) {
        this.#messageCount++;
        this.#hasCompressedMessage ||= byte !== 0;
        this.#length = 0;
      } else this.#length = this.#length * 256 + byte;
      this.#prefixBytesRead = (this.#prefixBytesRead + 1) % prefixBytes;
      if (this.#prefixBytesRead === 0) offset += this.#length;
    }
    this.#remainingBytes = offset - chunk.length;
    return { messageCount: this.#messageCount, hasCompressedMessage: this.#hasCompressedMessage };
  }
}
