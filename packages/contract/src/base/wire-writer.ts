import type { Secret } from '../secret.ts';
import { WireError } from './wire-errors.ts';

/** Size of a writer's first buffer, which suffices for most records. */
const initialBufferBytes = 256;

interface MessageWriter<T> {
  readonly write: (writer: WireWriter, value: T) => void;
}

/**
 * Writes protobuf primitives and fields to a growing buffer. The `write` methods take a field's number, and write
 * nothing for the proto3 default. Repeated numbers are not packed; proto3 parsers must accept both forms.
 */
export class WireWriter {
  #buffer = Buffer.allocUnsafe(initialBufferBytes);
  #offset = 0;

  #reserve(bytes: number): void {
    if (this.#offset + bytes > this.#buffer.length) this.#grow(bytes);
  }

  #grow(bytes: number): void {
    const larger = Buffer.allocUnsafe(this.#buffer.length + this.#offset + bytes);
    larger.set(this.#buffer);
    this.#buffer = larger;
  }

  varint(n: number): void {
    if (!Number.isSafeInteger(n) || n < 0) throw new WireError(`not an unsigned safe integer: ${n}`);
    this.#reserve(9);
    this.#writeVarint(n);
  }

  int64(n: bigint): void {
    this.#reserve(10);
    let rest = BigInt.asUintN(64, n);
    for (; rest > 0x7fn; rest >>= 7n) this.#buffer[this.#offset++] = Number(rest & 0x7fn) | 0x80;
    this.#buffer[this.#offset++] = Number(rest);
  }

  #writeVarint(n: number): void {
    const buffer = this.#buffer;
    let offset = this.#offset;
    let rest = n;
    // `&` keeps the low bits of any safe integer, and is faster than `%` of a floating-point number.
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) buffer[offset++] = (rest & 0x7f) | 0x80;
    buffer[offset++] = rest;
    this.#offset = offset;
  }

  bytes(value: Uint8Array): void {
    this.varint(value.length);
    this.#reserve(value.length);
    this.#buffer.set(value, this.#offset);
    this.#offset += value.length;
  }

  string(value: string): void {
    if (value.length < 0x80 && this.#tryWriteAscii(value)) return;
    const length = Buffer.byteLength(value);
    this.varint(length);
    this.#reserve(length);
    this.#offset += this.#buffer.write(value, this.#offset, length, 'utf8');
  }

  /** Writes a short text if it is ASCII. The loop is faster than the two native calls that other texts need. */
  #tryWriteAscii(value: string): boolean {
    this.#reserve(1 + value.length);
    const buffer = this.#buffer;
    let offset = this.#offset;
    buffer[offset++] = value.length;
    for (let at = 0; at < value.length; at++) {
      const code = value.charCodeAt(at);
      if (code > 0x7f) return false;
      buffer[offset++] = code;
    }
    this.#offset = offset;
    return true;
  }

  /** Writes a length-prefixed message in place. It is moved only if its length needs more than one byte. */
  embed<T>(codec: MessageWriter<T>, value: T): void {
    this.varint(0);
    const start = this.#offset;
    codec.write(this, value);
    const length = this.#offset - start;
    let shift = 0;
    for (let rest = length; rest > 0x7f; rest >>>= 7) shift++;
    if (shift > 0) {
      this.#reserve(shift);
      this.#buffer.copyWithin(start + shift, start, start + length);
    }
    this.#offset = start - 1;
    this.#writeVarint(length);
    this.#offset += length;
  }

  #writeTag(number: number, wireType: 0 | 2): void {
    this.#reserve(5);
    this.#writeVarint(number * 8 + wireType);
  }

  writeUint(number: number, value: number): void {
    if (value === 0) return;
    this.#writeTag(number, 0);
    this.varint(value);
  }

  writeOptionalUint(number: number, value: number | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 0);
    this.varint(value);
  }

  writeRepeatedUint(number: number, values: readonly number[]): void {
    for (const value of values) this.writeOptionalUint(number, value);
  }

  writeInt64(number: number, value: bigint): void {
    if (value === 0n) return;
    this.#writeTag(number, 0);
    this.int64(value);
  }

  writeBool(number: number, value: boolean): void {
    if (value) this.writeOptionalBool(number, value);
  }

  writeOptionalBool(number: number, value: boolean | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 0);
    this.varint(value ? 1 : 0);
  }

  writeText(number: number, value: string): void {
    if (value.length > 0) this.writeOptionalText(number, value);
  }

  writeOptionalText(number: number, value: string | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 2);
    this.string(value);
  }

  writeRepeatedText(number: number, values: readonly string[]): void {
    for (const value of values) this.writeOptionalText(number, value);
  }

  writeBytes(number: number, value: Uint8Array): void {
    if (value.length > 0) this.writeOptionalBytes(number, value);
  }

  writeOptionalBytes(number: number, value: Uint8Array | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 2);
    this.bytes(value);
  }

  writeRepeatedBytes(number: number, values: readonly Uint8Array[]): void {
    for (const value of values) this.writeOptionalBytes(number, value);
  }

  writeSecret(number: number, value: Secret): void {
    this.writeBytes(number, value.reveal());
  }

  writeMessage<T>(number: number, value: T | undefined, codec: MessageWriter<T>): void {
    if (value === undefined) return;
    this.#writeTag(number, 2);
    this.embed(codec, value);
  }

  writeRepeatedMessage<T>(number: number, values: readonly T[], codec: MessageWriter<T>): void {
    for (const value of values) this.writeMessage(number, value, codec);
  }

  /** Returns the bytes that were written. The writer must not be used afterwards. */
  finish(): Buffer {
    const written = this.#buffer.subarray(0, this.#offset);
    // A small buffer is a part of Node.js's pool, so a copy would retain as much memory.
    return this.#buffer.length <= Buffer.poolSize >>> 3 ? written : Buffer.from(written);
  }
}
