import type { Socket } from 'node:net';
import type { ResponseBudget, ResponseMeter } from '@lockstep/contract/outbound-network';
import { databaseResponseBytesMax, valuesPerResultMax } from '../limits.ts';

/**
 * Limits the values that a driver builds for one query. The limit on bytes is not enough, because a row of a few bytes
 * becomes an object with a property for each column.
 */
export class ResultSizeLimit {
  readonly #socket: Socket;
  readonly #budget: ResponseBudget | undefined;
  #meter: ResponseMeter | undefined;
  #values = 0;
  #startBytes = 0;
  #isRejected = false;

  constructor(socket: Socket, budget: ResponseBudget | undefined) {
    this.#socket = socket;
    this.#budget = budget;
    this.#meter = budget?.createMeter();
  }

  /** Counts a message as a row with `columns` values. Above a limit, destroys the socket and returns false. */
  admit(columns: number): boolean {
    this.#values += Math.max(1, columns);
    // `limitResponseSize` restarts its count at each write, and a server can make the driver write during a result.
    const bytes = this.#socket.bytesRead - this.#startBytes;
    if (bytes > databaseResponseBytesMax) this.reject(`the server response exceeds ${databaseResponseBytesMax} bytes`);
    if (!(this.#values <= valuesPerResultMax)) this.reject(`the server response exceeds ${valuesPerResultMax} values`);
    const error = this.#isRejected ? undefined : this.#meter?.(bytes, this.#values);
    if (error !== undefined) this.reject(error.message);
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
    this.#meter = this.#budget?.createMeter();
    this.#startBytes = this.#socket.bytesRead;
  }
}
