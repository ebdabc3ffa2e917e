import type { IncomingMessage, ServerResponse } from 'node:http';
import { LockstepError } from '@lockstep/contract/errors';
import { RequestBodyChunkCounter } from '../chunk-counter.ts';
import type { MemoryReservation } from '../connection-tracker.ts';

/**
 * Maximum bytes discarded from a rejected body so that the client can read the error. Beyond it, the connection is
 * closed.
 */
const bodyDrainBytesMax = 16 * 1024 * 1024;

const emptyBuffer = Buffer.alloc(0);

/** A request body's size limit, the memory reservation to charge, and the error for an oversized body. */
export interface BodyLimit {
  readonly bytesMax: number;
  readonly held: MemoryReservation;
  readonly createError: () => LockstepError;
}

/**
 * Reads the whole body, sending "100 Continue" if the client expects it. Rejects as soon as the body is known to be too
 * large, then drains it (up to a limit) so that the client can read the error.
 */
export function readBody(request: IncomingMessage, response: ServerResponse, limit: BodyLimit): Promise<Buffer> {
  if (!hasBody(request)) return Promise.resolve(emptyBuffer);
  const { bytesMax, held: reservation, createError } = limit;
  const declared = getContentLength(request);
  if (declared !== undefined && declared > bytesMax) {
    drainBody(request);
    return Promise.reject(createError());
  }
  if (expectsContinue(request)) response.writeContinue();
  return new Promise((resolve, reject) => {
    const body = new BodyBuffer(declared ?? bytesMax, reservation);
    const chunkCounter = new RequestBodyChunkCounter();
    const onData = (chunk: Buffer): void => {
      try {
        if (chunkCounter.exceedsLimit(chunk)) {
          request.socket.destroy();
          throw new LockstepError('too-large', 'request body has too many chunks');
        }
        if (body.size + chunk.length > bytesMax) throw createError();
        body.add(chunk);
      } catch (error) {
        request.off('data', onData);
        drainBody(request);
        reject(error);
      }
    };
    request.on('data', onData);
    const endedEarly = (): void => {
      // 'close' also fires after a normal end.
      if (!request.readableEnded) reject(new LockstepError('invalid-input', 'request body ended early'));
    };
    request.once('end', () => resolve(body.contents));
    request.once('close', endedEarly);
    request.once('error', endedEarly);
  });
}

/** Initial size of a body buffer. Most bodies are smaller, and arrive as one chunk that is not copied. */
const growthBytesMin = 4096;

/**
 * Copies a body's chunks into one buffer, because even a one-byte chunk would retain its entire network read buffer.
 */
class BodyBuffer {
  readonly #bytesMax: number;
  readonly #reservation: MemoryReservation;
  #bytes: Buffer = emptyBuffer;
  size = 0;

  constructor(bytesMax: number, reservation: MemoryReservation) {
    this.#bytesMax = bytesMax;
    this.#reservation = reservation;
  }

  get contents(): Buffer {
    return this.#bytes.subarray(0, this.size);
  }

  add(chunk: Buffer): void {
    const size = this.size + chunk.length;
    if (this.size === 0 && size === this.#bytesMax) {
      this.#reservation.grow(size);
      this.#bytes = chunk;
    } else {
      if (size > this.#bytes.length) this.#growTo(size);
      chunk.copy(this.#bytes, this.size);
    }
    this.size = size;
  }

  #growTo(size: number): void {
    const bytes = Math.min(this.#bytesMax, Math.max(size, 2 * this.#bytes.length, growthBytesMin));
    this.#reservation.grow(bytes - this.#bytes.length);
    const grown = Buffer.allocUnsafeSlow(bytes);
    this.#bytes.copy(grown, 0, 0, this.size);
    this.#bytes = grown;
  }
}

/** Returns the Content-Length, or undefined if the header is absent, as for a chunked body. */
export function getContentLength({ headers }: IncomingMessage): number | undefined {
  const declared = headers['content-length'];
  return declared === undefined ? undefined : Number(declared);
}

/** Returns whether the client waits for "100 Continue". HTTP/1.0 clients never do (RFC 9110, section 10.1.1). */
export function expectsContinue({ headers, httpVersion }: IncomingMessage): boolean {
  return headers.expect !== undefined && httpVersion === '1.1';
}

export function hasBody({ headers }: IncomingMessage): boolean {
  const declared = headers['content-length'];
  return declared === undefined ? headers['transfer-encoding'] !== undefined : declared !== '0';
}

/** Discards the rest of the body. Closing immediately would reset the connection before the client reads the error. */
export function drainBody(request: IncomingMessage): void {
  let left = bodyDrainBytesMax;
  const chunkCounter = new RequestBodyChunkCounter();
  request.on('data', (chunk: Buffer) => {
    left -= chunk.length;
    if (left < 0 || chunkCounter.exceedsLimit(chunk)) request.socket.destroy();
  });
  request.resume();
}
