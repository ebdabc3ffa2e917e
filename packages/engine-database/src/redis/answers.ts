import type { Socket } from 'node:net';
import { redisDepthMax, redisLineBytesMax } from '../limits.ts';

/** An error reply from Redis, as opposed to a network or protocol failure. */
export class RedisRefusal extends Error {}

/** Buffers socket data for reading by line or by byte count. */
export class Incoming {
  #pieces: Buffer[] = [];
  #length = 0;
  #ended: Error | undefined;
  #news = Promise.withResolvers<undefined>();

  constructor(socket: Socket) {
    let why = new Error('the connection was closed');
    socket.on('data', (piece: Buffer) => {
      this.#pieces.push(piece);
      this.#length += piece.length;
      this.#tell();
    });
    socket.on('error', (error) => {
      why = error;
    });
    socket.once('close', () => {
      this.#ended = why;
      this.#tell();
    });
  }

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** Reads one line, without the terminator. */
  async line(): Promise<string> {
    for (;;) {
      const end = this.#joined().indexOf('\r\n');
      if (end >= 0) return (await this.take(end + 2)).toString('utf8', 0, end);
      if (this.#length > redisLineBytesMax) throw new Error('the server sent a line that is too long');
      await this.#more();
    }
  }

  async take(length: number): Promise<Buffer> {
    while (this.#length < length) await this.#more();
    const held = this.#joined();
    this.#pieces = [held.subarray(length)];
    this.#length -= length;
    return held.subarray(0, length);
  }

  #joined(): Buffer {
    const [first = Buffer.alloc(0), ...others] = this.#pieces;
    const held = others.length === 0 ? first : Buffer.concat(this.#pieces);
    this.#pieces = [held];
    return held;
  }

  async #more(): Promise<void> {
    if (this.#ended !== undefined) throw this.#ended;
    await this.#news.promise;
  }

  #tell(): void {
    this.#news.resolve(undefined);
    this.#news = Promise.withResolvers<undefined>();
  }
}

/** Reads one RESP2 reply: a string, a number, null or an array of these. */
export async function readAnswer(from: Incoming, depth = 0): Promise<unknown> {
  const line = await from.line();
  const [kind, rest] = [line[0], line.slice(1)];
  if (kind === '+') return rest;
  if (kind === '-') throw new RedisRefusal(rest);
  const number = Number(rest);
  if (!/^-?\d+$/.test(rest) || !Number.isSafeInteger(number) || depth > redisDepthMax) throw unreadable();
  if (kind === ':') return number;
  if (number < 0) return null;
  if (kind === '$') return (await from.take(number + 2)).toString('utf8', 0, number);
  if (kind !== '*') throw unreadable();
  const items: unknown[] = [];
  while (items.length < number) items.push(await readAnswer(from, depth + 1));
  return items;
}

function unreadable(): Error {
  return new Error('the server sent an invalid Redis reply');
}

export function writtenCommand(words: readonly string[]): string {
  return [`*${words.length}`, ...words.flatMap((word) => [`$${Buffer.byteLength(word)}`, word]), ''].join('\r\n');
}
