import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';

const text = new TextDecoder('utf-8', { fatal: true });
const highest = Number.MAX_SAFE_INTEGER;

/**
 * Reads one frame from front to back. Every read checks that the frame is long enough and the value is in its range.
 */
export class FrameReader {
  readonly frame: Uint8Array;
  readonly #view: DataView;
  #offset = 0;

  constructor(frame: Uint8Array) {
    // Use a plain Uint8Array even for a Buffer, so that `slice` copies and equality checks behave consistently.
    this.frame = new Uint8Array(frame.buffer, frame.byteOffset, frame.byteLength);
    this.#view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  }

  get offset(): number {
    return this.#offset;
  }

  u8(field: string): number {
    return this.#view.getUint8(this.#take(1, field));
  }

  u16(field: string): number {
    return this.#view.getUint16(this.#take(2, field), true);
  }

  u32(field: string): number {
    return this.#view.getUint32(this.#take(4, field), true);
  }

  u53(field: string): number {
    const at = this.#take(8, field);
    const value = this.#view.getUint32(at + 4, true) * 0x1_0000_0000 + this.#view.getUint32(at, true);
    if (value > highest) throw this.refusal(`${field} is above ${highest}`);
    return value;
  }

  index(field: string): LogIndex {
    return LogIndex(this.u53(field));
  }

  indexAfter(index: LogIndex, steps: number): LogIndex {
    if (index > highest - steps) throw this.refusal(`an entry's index is above ${highest}`);
    return LogIndex(index + steps);
  }

  term(field: string): Term {
    return Term(this.u53(field));
  }

  node(field: string): NodeId {
    return NodeId(this.u53(field));
  }

  flag(field: string): boolean {
    const value = this.u8(field);
    if (value > 1) throw this.refusal(`${field} must be 0 or 1, is ${value}`);
    return value === 1;
  }

  oneOf<T>(field: string, known: readonly T[], first: number): T {
    const value = this.u8(field);
    const found = known[value - first];
    if (found === undefined) throw this.refusal(`${field} ${value} is unknown`);
    return found;
  }

  count(field: string, max: number): number {
    return this.#checkCount(field, this.u32(field), max);
  }

  shortCount(field: string, max: number): number {
    return this.#checkCount(field, this.u16(field), max);
  }

  nodes(field: string, max: number): readonly NodeId[] {
    const count = this.shortCount(field, max);
    const nodes: NodeId[] = [];
    for (let i = 0; i < count; i++) nodes.push(this.node(field));
    return nodes;
  }

  /** Reads length-prefixed bytes as a view into the frame, without copying. */
  blob(field: string): Uint8Array {
    const length = this.u32(field);
    const at = this.#take(length, field);
    return this.frame.subarray(at, at + length);
  }

  text(field: string, bytesMax: number): string {
    const length = this.u16(field);
    if (length > bytesMax) throw this.refusal(`${field} is ${length} bytes, at most ${bytesMax} are allowed`);
    const at = this.#take(length, field);
    try {
      return text.decode(this.frame.subarray(at, at + length));
    } catch (cause) {
      throw new LockstepError('invalid-input', `peer frame: ${field} is not valid UTF-8`, { cause });
    }
  }

  end(): void {
    const left = this.frame.length - this.#offset;
    if (left > 0) throw this.refusal(`has ${left} bytes after its end`);
  }

  refusal(rule: string): LockstepError {
    return new LockstepError('invalid-input', `peer frame: ${rule}`);
  }

  #checkCount(field: string, count: number, max: number): number {
    if (count > max) throw this.refusal(`has ${count} ${field}, at most ${max} are allowed`);
    return count;
  }

  #take(length: number, field: string): number {
    const at = this.#offset;
    if (length > this.frame.length - at) throw this.refusal(`ends within ${field}`);
    this.#offset = at + length;
    return at;
  }
}
