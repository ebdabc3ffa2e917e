import type { Socket } from 'node:net';
import { valuesPerResultMax } from '../limits.ts';

/**
 * Limits the values that a driver builds for one query. The limit on bytes is not enough, because a row of a few bytes
 * becomes an object with a property for each column.
 */
export class ResultSizeLimit {
  readonly #socket: Socket;
  #values = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Counts a message as a row with `columns` values. Above the limit, destroys the socket and returns false. */
  admit(columns: number): boolean {
    this.#values += Math.max(1, columns);
    if (this.#values <= valuesPerResultMax) return true;
    if (!this.#socket.destroyed)
      this.#socket.destroy(new Error(`the server response exceeds ${valuesPerResultMax} values`));
    return false;
  }

  /** Starts the count of the next query. */
  reset(): void {
    this.#values = 0;
  }
}
