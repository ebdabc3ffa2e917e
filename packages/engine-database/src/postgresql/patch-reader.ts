import { createRequire } from 'node:module';

interface Reader {
  readonly buffer: Uint8Array;
  readonly offset: number;
  string: (length: number) => string;
}

/** The `pg-protocol` module instance that `pg` uses. */
export interface PgProtocol {
  readonly parse: (stream: { readonly on: (event: string, listener: (data: Buffer) => void) => unknown }) => unknown;
}

const requireHere = createRequire(import.meta.url);
const requireFromPg = createRequire(requireHere.resolve('pg'));

/**
 * Patches `pg` to throw when it reads past the end of a buffer. Without the patch, a malicious server could make `pg`
 * loop forever by sending an unterminated error message.
 */
export function patchPgBufferReader(): PgProtocol {
  const { BufferReader }: { readonly BufferReader: { readonly prototype: Reader } } = requireFromPg(
    'pg-protocol/dist/buffer-reader',
  );
  const { prototype } = BufferReader;
  const read = prototype.string;
  prototype.string = function string(this: Reader, length: number): string {
    if (this.offset + length > this.buffer.length) throw new Error('the server sent an unterminated message');
    return read.call(this, length);
  };
  return requireFromPg('pg-protocol');
}
