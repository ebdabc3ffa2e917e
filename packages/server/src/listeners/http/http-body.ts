import type { IncomingMessage, ServerResponse } from 'node:http';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyDrainBytesMax } from '../limits.ts';
import { Pieces } from '../pieces.ts';
import type { Held } from '../visitors.ts';

const nothing = Buffer.alloc(0);

/** How long a body may be, whose memory it takes, and what a longer one is refused with. */
export interface BodyBound {
  readonly bytesMax: number;
  readonly held: Held;
  readonly refusal: () => LockstepError;
}

/**
 * The whole body, asked for where its sender waits for that. Refuses a longer one as soon as that is known, and lets the sender finish
 * (up to a bound) to read the answer.
 */
export function readBody(request: IncomingMessage, response: ServerResponse, bound: BodyBound): Promise<Buffer> {
  if (!hasBody(request)) return Promise.resolve(nothing);
  const { bytesMax, held, refusal } = bound;
  const declared = declaredBytes(request);
  if (declared !== undefined && declared > bytesMax) {
    drain(request);
    return Promise.reject(refusal());
  }
  if (waitsToSend(request)) response.writeContinue();
  return new Promise((resolve, reject) => {
    const body = new GrowingBody(declared ?? bytesMax, held);
    const pieces = new Pieces();
    const take = (chunk: Buffer): void => {
      try {
        if (pieces.areTooMany(chunk)) {
          request.socket.destroy();
          throw new LockstepError('too-large', 'request body comes in too many pieces');
        }
        if (body.size + chunk.length > bytesMax) throw refusal();
        body.add(chunk);
      } catch (error) {
        request.off('data', take);
        drain(request);
        reject(error);
      }
    };
    request.on('data', take);
    const endedEarly = (): void => {
      // Also told after a normal end.
      if (!request.readableEnded) reject(new LockstepError('invalid-input', 'request body ended early'));
    };
    request.once('end', () => resolve(body.whole));
    request.once('close', endedEarly);
    request.once('error', endedEarly);
  });
}

/** Its first allocation: most bodies are smaller, and come in one piece, which is kept as it is. */
const growthBytesMin = 4096;

/** Copies what comes in pieces: a piece of one byte would keep alive all that was read from the network with it. */
class GrowingBody {
  readonly #bytesMax: number;
  readonly #held: Held;
  #bytes: Buffer = nothing;
  size = 0;

  constructor(bytesMax: number, held: Held) {
    this.#bytesMax = bytesMax;
    this.#held = held;
  }

  get whole(): Buffer {
    return this.#bytes.subarray(0, this.size);
  }

  add(chunk: Buffer): void {
    const size = this.size + chunk.length;
    if (this.size === 0 && size === this.#bytesMax) {
      this.#held.grow(size);
      this.#bytes = chunk;
    } else {
      if (size > this.#bytes.length) this.#growTo(size);
      chunk.copy(this.#bytes, this.size);
    }
    this.size = size;
  }

  #growTo(size: number): void {
    const bytes = Math.min(this.#bytesMax, Math.max(size, 2 * this.#bytes.length, growthBytesMin));
    this.#held.grow(bytes - this.#bytes.length);
    const grown = Buffer.allocUnsafeSlow(bytes);
    this.#bytes.copy(grown, 0, 0, this.size);
    this.#bytes = grown;
  }
}

/** Undefined where it is told as it comes. */
export function declaredBytes({ headers }: IncomingMessage): number | undefined {
  const declared = headers['content-length'];
  return declared === undefined ? undefined : Number(declared);
}

/** Whether the sender holds its body back for a "100 Continue" (RFC 9110 10.1.1: nobody who speaks HTTP/1.0 does). */
export function waitsToSend({ headers, httpVersion }: IncomingMessage): boolean {
  return headers.expect !== undefined && httpVersion === '1.1';
}

export function hasBody({ headers }: IncomingMessage): boolean {
  const declared = headers['content-length'];
  return declared === undefined ? headers['transfer-encoding'] !== undefined : declared !== '0';
}

/** Reads and forgets. Closing at once would reset the connection, and the sender might never see why. */
export function drain(request: IncomingMessage): void {
  let left = bodyDrainBytesMax;
  const pieces = new Pieces();
  request.on('data', (chunk: Buffer) => {
    left -= chunk.length;
    if (left < 0 || pieces.areTooMany(chunk)) request.socket.destroy();
  });
  request.resume();
}
