import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { inputBurstBytes, inputBytesPerSecond, inputSliceBytes } from './limits.ts';

const bytesPerMs = inputBytesPerSecond / 1_000;

/**
 * Limits the rate at which the agent reads one workload's connections. Every kind of flood has to be read first, so
 * this also bounds HTTP/2 frames that never become a call. The connections take turns, one slice in each turn of the
 * event loop.
 */
export class InputPacer {
  #lastTurn: Promise<void> = Promise.resolve();
  /** The time at which the sustained rate has covered all charges, on the monotonic clock. */
  #coveredAtMs = 0;

  /** Counts work as `bytes` of input, which delays later input. */
  charge(bytes: number): void {
    this.#coveredAtMs = Math.max(this.#coveredAtMs, performance.now()) + bytes / bytesPerMs;
  }

  /** Resolves when it is the caller's turn to do work that costs `bytes`. */
  waitForTurn(bytes: number): Promise<void> {
    this.#lastTurn = this.#lastTurn.then(() => {
      this.charge(bytes);
      const waitMs = this.#coveredAtMs - performance.now() - inputBurstBytes / bytesPerMs;
      return waitMs >= 1 ? setTimeout(waitMs) : setImmediate();
    });
    return this.#lastTurn;
  }

  /** Returns a stream that writes to `socket` directly, and reads from it in turns. Destroying it closes the socket. */
  wrap(socket: Socket): Duplex {
    const slices = this.#readSlices(socket);
    const stream = new Duplex({
      read: () => {
        slices.next().then(
          ({ done, value }) => (done ? stream.destroy() : stream.push(value)),
          () => stream.destroy(),
        );
      },
      write: (chunk: Buffer, _encoding, callback) => socket.write(chunk, callback),
      final: (callback) => socket.end(callback),
      destroy: (_error, callback) => {
        socket.destroy();
        callback(null);
      },
    });
    socket.once('close', () => stream.destroy());
    return stream;
  }

  async *#readSlices(socket: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void> {
    for await (const chunk of socket) {
      for (let offset = 0; offset < chunk.length; offset += inputSliceBytes) {
        const slice = chunk.subarray(offset, offset + inputSliceBytes);
        await this.waitForTurn(slice.length);
        yield slice;
      }
    }
  }
}
