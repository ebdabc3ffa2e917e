import { createRequire } from 'node:module';

interface Reader {
  readonly buffer: Uint8Array;
  readonly offset: number;
  string: (length: number) => string;
}

interface Parser {
  handlePacket: (offset: number, code: number, length: number, bytes: Buffer) => unknown;
}

/** The `pg-protocol` module instance that `pg` uses. */
export interface PgProtocol {
  readonly parse: (stream: { readonly on: (event: string, listener: (data: Buffer) => void) => unknown }) => unknown;
}

const requireHere = createRequire(import.meta.url);
const requireFromPg = createRequire(requireHere.resolve('pg'));

/**
 * Patches `pg` to throw when it reads past the end of a message. Without the patch, a malicious server could make `pg`
 * loop forever by sending an unterminated error message, or read the same bytes many times.
 */
export function patchPgBufferReader(): PgProtocol {
  const { BufferReader }: { readonly BufferReader: { readonly prototype: Reader } } = requireFromPg(
    'pg-protocol/dist/buffer-reader',
  );
  const { prototype } = BufferReader;
  const read = prototype.string;
  prototype.string = function string(this: Reader, length: number): string {
    if (length < 0 || this.offset + length > this.buffer.length)
      throw new Error('the server sent an unterminated message');
    return read.call(this, length);
  };
  const parsers: { readonly Parser: { readonly prototype: Parser } } = requireFromPg('pg-protocol/dist/parser');
  const { handlePacket } = parsers.Parser.prototype;
  parsers.Parser.prototype.handlePacket = function handleBoundedPacket(offset, code, length, bytes): unknown {
    // `length` includes its own four bytes, which precede `offset`.
    if (length < 4) throw new Error('the server sent a message with an invalid length');
    return handlePacket.call(this, offset, code, length, bytes.subarray(0, offset + length - 4));
  };
  return requireFromPg('pg-protocol');
}
