// Some gRPC clients, such as java-spiffe, send a Unix socket's path as `:authority`. Go's server accepts that.
// Node's resets the stream, because a path is not an authority (RFC 3986 §3.2), and it has no option to skip the check.
import { Duplex } from 'node:stream';

/**
 * Maximum payload of an HTTP/2 frame, which is the protocol's default, and size of a header block. gRPC's default
 * allows 8 KiB of headers.
 */
export const frameBytesMax: number = 16 * 1024;
/** Maximum CONTINUATION frames of a header block, as in nghttp2. Each one copies the block. */
const continuationFramesMax = 8;

// Frames (RFC 9113 §3.4, §4.1, §6.2 and §6.10).
const prefaceBytes = 24;
const frameHeaderBytes = 9;
const priorityBytes = 5;
const frameTypes = { headers: 1, continuation: 9 } as const;
const flags = { endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

// Header compression (RFC 7541, appendices A and B).
const authorityIndex = 1;
const firstDynamicIndex = 62;
/** The default table has 4,096 bytes, and an entry takes at least 32. */
const dynamicEntriesMax = 128;
const authorityName = Buffer.from(':authority');
const huffmanAuthorityName = Buffer.from('b83b5339ec327d7f', 'hex');
/**
 * The string literal `x`. It is no longer than a value that it replaces, so the server's dynamic table evicts no entry
 * before the client's does, and every index keeps its meaning.
 * After an empty value, a full table may end the connection.
 */
const replacement = Buffer.from('\x01x');

/**
 * Returns the server's side of an HTTP/2 connection, in which every `:authority` is replaced with a valid one.
 * It closes the connection after a malformed header block, or one that does not fit into a frame.
 */
export function acceptAnyAuthority(connection: Duplex): Duplex {
  const rewriter = new FrameRewriter();
  const stream = new Duplex({
    read: () => void connection.resume(),
    write: (chunk: Buffer, _encoding, callback) => connection.write(chunk, callback),
    final: (callback) => connection.end(callback),
    destroy: (_error, callback) => {
      connection.destroy();
      callback(null);
    },
  });
  const close = (): void => void stream.destroy();
  connection.on('error', close).once('close', close);
  connection.on('data', (chunk: Buffer) => {
    const output = rewriter.rewrite(chunk);
    if (output === undefined) close();
    else if (!stream.push(output)) connection.pause();
  });
  return stream;
}

/** Rewrites the input of one connection. It holds at most one incomplete frame and one incomplete header block. */
class FrameRewriter {
  #prefaceBytesLeft = prefaceBytes;
  #input: Buffer = Buffer.alloc(0);
  /** A HEADERS frame without its padding, followed by the payloads of its CONTINUATION frames so far. */
  #headers: Buffer | undefined;
  #continuationCount = 0;
  /** Whether each entry of the dynamic table is an authority, newest first. */
  readonly #dynamicTable: boolean[] = [];

  /** Returns the output that `chunk` completes, or undefined if the input is malformed. */
  rewrite(chunk: Buffer): Buffer | undefined {
    const preface = chunk.subarray(0, this.#prefaceBytesLeft);
    this.#prefaceBytesLeft -= preface.length;
    this.#input = Buffer.concat([this.#input, chunk.subarray(preface.length)]);
    const output = [preface];
    try {
      for (let frame = this.#takeFrame(); frame !== undefined; frame = this.#takeFrame())
        output.push(...this.#rewriteFrame(frame));
    } catch (error) {
      if (error instanceof RangeError) return undefined;
      throw error;
    }
    return Buffer.concat(output);
  }

  #takeFrame(): Buffer | undefined {
    const input = this.#input;
    if (input.length < frameHeaderBytes) return undefined;
    const end = frameHeaderBytes + input.readUIntBE(0, 3);
    if (end > frameHeaderBytes + frameBytesMax) throw new RangeError('the frame is too large');
    if (input.length < end) return undefined;
    this.#input = input.subarray(end);
    return input.subarray(0, end);
  }

  #rewriteFrame(frame: Buffer): readonly Buffer[] {
    const type = frame.readUInt8(3);
    if (this.#headers === undefined && type !== frameTypes.headers) return [frame];
    this.#continuationCount = this.#headers === undefined ? 0 : this.#continuationCount + 1;
    if (this.#continuationCount > continuationFramesMax) throw new RangeError('the header block has too many frames');
    const headers = this.#headers === undefined ? removePadding(frame) : appendContinuation(this.#headers, frame);
    this.#headers = hasFlag(frame, flags.endHeaders) ? undefined : headers;
    if (this.#headers !== undefined) return [];
    const start = frameHeaderBytes + (hasFlag(headers, flags.priority) ? priorityBytes : 0);
    const block = replaceAuthority(headers.subarray(start), this.#dynamicTable);
    const rewritten = Buffer.concat([headers.subarray(0, start), block]);
    rewritten.writeUIntBE(rewritten.length - frameHeaderBytes, 0, 3);
    rewritten.writeUInt8((headers.readUInt8(4) | flags.endHeaders) & ~flags.padded, 4);
    return [rewritten];
  }
}

const hasFlag = (frame: Buffer, flag: number): boolean => (frame.readUInt8(4) & flag) !== 0;

function removePadding(frame: Buffer): Buffer {
  if (!hasFlag(frame, flags.padded)) return frame;
  const end = frame.length - frame.readUInt8(frameHeaderBytes);
  if (end <= frameHeaderBytes) throw new RangeError('the padding is longer than its frame');
  return Buffer.concat([frame.subarray(0, frameHeaderBytes), frame.subarray(frameHeaderBytes + 1, end)]);
}

function appendContinuation(headers: Buffer, frame: Buffer): Buffer {
  if (frame.readUInt8(3) !== frameTypes.continuation || frame.readUInt32BE(5) !== headers.readUInt32BE(5))
    throw new RangeError('another frame interrupts a header block');
  if (headers.length + frame.length > 2 * frameHeaderBytes + frameBytesMax)
    throw new RangeError('the header block is too large');
  return Buffer.concat([headers, frame.subarray(frameHeaderBytes)]);
}

/**
 * Replaces each literal value of `:authority` in a header block (RFC 7541 §6), and updates `dynamicTable`.
 * It decodes no string.
 */
function replaceAuthority(block: Buffer, dynamicTable: boolean[]): Buffer {
  const parts: Buffer[] = [];
  let offset = 0;
  let copiedOffset = 0;
  const readInteger = (prefixMask: number): number => {
    let value = block.readUInt8(offset++) & prefixMask;
    for (let shift = 0, hasMore = value === prefixMask; hasMore; shift += 7) {
      if (shift > 21) throw new RangeError('the integer is too large');
      const byte = block.readUInt8(offset++);
      value += (byte & 0x7f) << shift;
      hasMore = byte >= 0x80;
    }
    return value;
  };
  /** Skips a string literal, and returns whether it is `:authority`. */
  const skipString = (): boolean => {
    const name = block.readUInt8(offset) >= 0x80 ? huffmanAuthorityName : authorityName;
    const length = readInteger(0x7f);
    offset += length;
    if (offset > block.length) throw new RangeError('the string is longer than its header block');
    return length === name.length && name.equals(block.subarray(offset - length, offset));
  };
  while (offset < block.length) {
    const first = block.readUInt8(offset);
    // An indexed field and an update of the table's size have no strings.
    if (first >= 0x80 || first >> 5 === 1) {
      readInteger(first >= 0x80 ? 0x7f : 0x1f);
      continue;
    }
    const isAddedToTable = first >= 0x40;
    const index = readInteger(isAddedToTable ? 0x3f : 0x0f);
    const isAuthority =
      index === 0 ? skipString() : index === authorityIndex || dynamicTable[index - firstDynamicIndex] === true;
    if (isAddedToTable && dynamicTable.unshift(isAuthority) > dynamicEntriesMax) dynamicTable.pop();
    if (isAuthority && parts.length > 0) throw new RangeError('the header block has two authorities');
    if (isAuthority) parts.push(block.subarray(copiedOffset, offset), replacement);
    skipString();
    if (isAuthority) copiedOffset = offset;
  }
  return Buffer.concat([...parts, block.subarray(copiedOffset)]);
}
