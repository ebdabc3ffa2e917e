// Protects the node from an LDAP server's responses. `ldapts` buffers a message of any size, copies it for each chunk,
// and parses any number of elements.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Socket } from 'node:net';
import type { ResponseMeter } from '@lockstep/contract/outbound-network';
import { assert } from '@lockstep/contract/errors';
import { BerReader, type Client } from 'ldapts';
import { connectionLimits, messageLimits } from './limits.ts';

/** Bytes from a server after which its connection yields to the event loop. */
const bytesBetweenYieldsMax = 16_384;
/**
 * Maximum size of a DN, a value or a paging cookie. V8 hashes a longer string by its length, which makes sets
 * quadratic.
 */
const valueBytesMax = 16_000;

/** Counts a tag that the library reads while it parses a message. */
const tagCounter = new AsyncLocalStorage<() => void>();
/** A tag, and a length of at most four bytes in the long form (X.690, section 8.1.3.5). */
const headerBytesMax = 6;

patchBerReader();

/** Passes the client one complete message at a time, and destroys `socket` if the server exceeds a limit. */
export function limitResponses(client: Client, socket: Socket, meter: ResponseMeter | undefined): void {
  const parse: unknown = Reflect.get(client, 'socketDataHandler');
  assert(typeof parse === 'function', 'the LDAP client has a data handler');
  let tags = 0;
  const split = createMessageSplitter((message) => {
    const tagsMax = Math.min(tags + messageLimits.tags, connectionLimits.tags);
    const countTag = (): void => {
      if (++tags > tagsMax) throw new Error('the responses have too many elements');
    };
    tagCounter.run(countTag, () => parse(message));
    // The library catches the errors of its parser.
    countTag();
  });
  let bytes = 0;
  let bytesAtYield = 0;
  // After StartTLS, `this` is the TLS socket.
  function socketDataHandler(this: Socket, chunk: Buffer): void {
    if (socket.destroyed) return;
    try {
      bytes += chunk.length;
      if (bytes > connectionLimits.bytes) throw new Error(`the responses exceed ${connectionLimits.bytes} bytes`);
      // The library reads the tag of an element several times.
      const exceeded = meter?.(bytes, tags / 4);
      if (exceeded !== undefined) throw exceeded;
      split(chunk);
    } catch (error) {
      socket.destroy(error instanceof Error ? error : undefined);
    }
    if (bytes - bytesAtYield < bytesBetweenYieldsMax) return;
    bytesAtYield = bytes;
    this.pause();
    setImmediate(() => this.resume());
  }
  Object.assign(client, { socketDataHandler });
}

/** Returns a function that receives a stream's chunks. It throws if a message has an invalid header or is too large. */
function createMessageSplitter(onMessage: (message: Buffer) => void): (chunk: Buffer) => void {
  // No valid message is shorter than the longest header.
  let buffer = Buffer.alloc(headerBytesMax);
  let filled = 0;
  return (chunk) => {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(buffer, filled, at);
      at += copied;
      filled += copied;
      if (filled < buffer.length) return;
      if (filled === headerBytesMax) buffer = Buffer.concat([buffer], readMessageSize(buffer));
      else {
        onMessage(buffer);
        buffer = Buffer.alloc(headerBytesMax);
        filled = 0;
      }
    }
  };
}

function readMessageSize(header: Buffer): number {
  const reader = new BerReader(header);
  reader.readSequence(0x30);
  const size = reader.offset + reader.length;
  if (size <= headerBytesMax) throw new Error('a message has an invalid length');
  if (size > messageLimits.bytes) throw new Error(`a message exceeds ${messageLimits.bytes} bytes`);
  return size;
}

/** Each loop of the parser calls `peek`. */
function patchBerReader(): void {
  const prototype: {
    peek: () => number | null;
    readString: (...args: never[]) => unknown;
  } = BerReader.prototype;
  const { peek, readString } = prototype;
  prototype.peek = function peekCounted(this: BerReader): number | null {
    tagCounter.getStore()?.();
    return peek.call(this);
  };
  prototype.readString = function readShortString(this: BerReader, ...args): unknown {
    const value = readString.apply(this, args);
    if (value !== null && this.length > valueBytesMax) throw new Error(`a value exceeds ${valueBytesMax} bytes`);
    return value;
  };
}
