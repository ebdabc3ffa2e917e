/** A prefix has a compression flag of one byte and a big-endian length of four. */
const prefixBytes = 5;

/** Follows the length-prefixed messages of a request body across chunks, as defined in "gRPC over HTTP2". */
export class GrpcLengthPrefixScanner {
  #prefixBytesRead = 0;
  #length = 0;
  #remainingBytes = 0;
  #messageCount = 0;
  #hasCompressedMessage = false;

  /** Reads the next chunk, and describes all messages that have begun so far. */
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
