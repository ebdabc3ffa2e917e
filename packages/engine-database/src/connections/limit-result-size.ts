import type { Socket } from 'node:net';
import { databaseResponseBytesMax, valuesPerResultMax } from '../limits.ts';

/**
 * Limits the values that a driver builds for one query. The limit on bytes is not enough, because a row of a few bytes
 * becomes an object with a property for each column.
 */
export class ResultSizeLimit {
  readonly #socket: Socket;
  #values = 0;
  #startBytes = 0;
  #isRejected = false;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Counts a message as a row with `columns` values. Above a limit, destroys the socket and returns false. */
  admit(columns: number): boolean {
    this.#values += Math.max(1, columns);
    // `limitResponseSize` restarts its count at each write, and a server can make the driver write during a result.
    if (this.#socket.bytesRead - this.#startBytes > databaseResponseBytesMax)
      this.reject(`the server response exceeds ${databaseResponseBytesMax} bytes`);
    if (!(this.#values <= valuesPerResultMax)) this.reject(`the server response exceeds ${valuesPerResultMax} values`);
    return !this.#isRejected;
  }

  /** Destroys the socket. No further message is admitted, although the driver may have received some. */
  reject(reason: string): void {
    if (!this.#isRejected) this.#socket.destroy(new Error(reason));
    this.#isRejected = true;
  }

  /** Starts the count of the next query. */
  reset(): void {
    this.#values = 0;
    this.#startBytes = this.#socket.bytesRead;
  }
}
