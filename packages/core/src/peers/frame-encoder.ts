import type { Frame } from './pack-frames.ts';
import { encodeMessages, writeFrame } from './peer-codec.ts';
import { toBuffer } from './peer-method.ts';

/**
 * Maximum size of the reusable encoding buffer. Typical frames under full load fit; larger ones are allocated
 * separately.
 */
export const frameEncodeBufferBytesMax: number = 1 * 1024 * 1024;

/**
 * Encodes frames into a reusable buffer. gRPC copies each message anyway, so a new buffer per frame would double a busy
 * leader's allocations and garbage collection.
 */
export class FrameEncoder {
  #buffer: Buffer = Buffer.alloc(0);

  /** Returns the encoded frame. The bytes are valid only until the next call. */
  encode(frame: Frame): Buffer {
    if (frame.bytes > frameEncodeBufferBytesMax) return toBuffer(encodeMessages(frame.messages));
    if (frame.bytes > this.#buffer.length)
      this.#buffer = Buffer.allocUnsafeSlow(Math.min(frameEncodeBufferBytesMax, 2 * frame.bytes));
    const bytes = this.#buffer.subarray(0, frame.bytes);
    writeFrame(bytes, frame.messages);
    return bytes;
  }
}
