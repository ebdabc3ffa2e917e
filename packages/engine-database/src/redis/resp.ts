import type { Socket } from 'node:net';
import type { ResponseMeter } from '@lockstep/contract/outbound-network';
import { valuesPerResultMax } from '../limits.ts';

/** Maximum size of a Redis protocol line, such as an error or a length header. */
const redisLineBytesMax = 64 * 1024;
/** Maximum nesting depth of Redis arrays. An account's ACL rules need two levels. */
const redisReplyDepthMax = 8;

/** An error reply from Redis, as opposed to a network or protocol failure. */
export class RedisReplyError extends Error {}

/** Buffers socket data for reading by line or by byte count. */
export class SocketReader {
  #chunks: Buffer[] = [];
  #length = 0;
  #closeReason: Error | undefined;
  #activity = Promise.withResolvers<undefined>();

  constructor(socket: Socket) {
    let reason = new Error('the connection was closed');
    socket.on('data', (piece: Buffer) => {
      this.#chunks.push(piece);
      this.#length += piece.length;
      this.#notify();
    });
    socket.on('error', (error) => {
      reason = error;
    });
    socket.once('close', () => {
      this.#closeReason = reason;
      this.#notify();
    });
  }

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** Reads one line, without the terminator. */
  async readLine(): Promise<string> {
    for (;;) {
      const end = this.#coalesce().indexOf('\r\n');
      if (end >= 0) return (await this.readBytes(end + 2)).toString('utf8', 0, end);
      if (this.#length > redisLineBytesMax) throw new Error('the server sent a line that is too long');
      await this.#waitForData();
    }
  }

  async readBytes(length: number): Promise<Buffer> {
    while (this.#length < length) await this.#waitForData();
    const buffered = this.#coalesce();
    this.#chunks = [buffered.subarray(length)];
    this.#length -= length;
    return buffered.subarray(0, length);
  }

  #coalesce(): Buffer {
    const [first = Buffer.alloc(0), ...others] = this.#chunks;
    const buffered = others.length === 0 ? first : Buffer.concat(this.#chunks);
    this.#chunks = [buffered];
    return buffered;
  }

  async #waitForData(): Promise<void> {
    if (this.#closeReason !== undefined) throw this.#closeReason;
    await this.#activity.promise;
  }

  #notify(): void {
    this.#activity.resolve(undefined);
    this.#activity = Promise.withResolvers<undefined>();
  }
}

/** Reads one RESP2 reply: a string, a number, null or an array of these. */
export function readRedisReply(reader: SocketReader, meter: ResponseMeter | undefined): Promise<unknown> {
  return readValue(reader, 0, { values: 0, meter });
}

async function readValue(
  reader: SocketReader,
  depth: number,
  total: { values: number; readonly meter: ResponseMeter | undefined },
): Promise<unknown> {
  const line = await reader.readLine();
  const kind = line[0];
  const rest = line.slice(1);
  if (kind === '+') return rest;
  if (kind === '-') throw new RedisReplyError(rest);
  const number = Number(rest);
  if (!/^-?\d+$/.test(rest) || !Number.isSafeInteger(number) || depth > redisReplyDepthMax) throw protocolError();
  if (kind === ':') return number;
  if (number < 0) return null;
  if (kind === '$') return (await reader.readBytes(number + 2)).toString('utf8', 0, number);
  if (kind !== '*') throw protocolError();
  total.values += number;
  if (total.values > valuesPerResultMax) throw new Error(`the server response exceeds ${valuesPerResultMax} values`);
  const error = total.meter?.(0, total.values);
  if (error !== undefined) throw error;
  const items: unknown[] = [];
  while (items.length < number) items.push(await readValue(reader, depth + 1, total));
  return items;
}

function protocolError(): Error {
  return new Error('the server sent an invalid Redis reply');
}

export function encodeRedisCommand(args: readonly string[]): string {
  return [`*${args.length}`, ...args.flatMap((arg) => [`$${Buffer.byteLength(arg)}`, arg]), ''].join('\r\n');
}
