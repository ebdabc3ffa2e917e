import { createSeededRandom } from '../../support/random.ts';

/** Deterministic source of random values for one fuzz exchange. */
export class FuzzGenerator {
  readonly #random: () => number;

  constructor(seed: number, turn: number) {
    // Mix the seed, because adjacent xorshift seeds produce similar initial values.
    this.#random = createSeededRandom(Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) ^ Math.imul(turn + 1, 0xc2b2ae35));
    for (let skipped = 0; skipped < 8; skipped += 1) this.#random();
  }

  /** Returns an integer in [0, `end`). */
  integerBelow(end: number): number {
    return Math.floor(this.#random() * end);
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  pick<T>(items: readonly T[]): T {
    const found = items[this.integerBelow(items.length)];
    if (found === undefined) throw new Error('cannot pick from an empty list');
    return found;
  }

  arrayUpTo<T>(max: number, make: () => T): readonly T[] {
    return Array.from({ length: this.integerBelow(max + 1) }, make);
  }

  bytes(max: number): Buffer {
    return Buffer.from(this.arrayUpTo(max, () => this.integerBelow(256)));
  }

  /** Applies up to three mutations, each of which deletes, duplicates or overwrites a short byte range. */
  mutate(bytes: Buffer): Buffer {
    let changed = bytes;
    for (let left = this.integerBelow(4); left > 0 && changed.length > 0; left -= 1) {
      const at = this.integerBelow(changed.length);
      const end = Math.min(changed.length, at + 1 + this.integerBelow(12));
      const before = changed.subarray(0, at);
      const piece = changed.subarray(at, end);
      const after = changed.subarray(end);
      const replacement = this.pick([
        () => Buffer.alloc(0),
        () => Buffer.concat([piece, piece]),
        () => this.bytes(piece.length),
        () => Buffer.alloc(piece.length, this.pick([0, 0x20, 0x2f, 0x7f, 0x80, 0xff])),
      ]);
      changed = Buffer.concat([before, replacement(), after]);
    }
    return changed;
  }

  /** Splits the bytes at random packet boundaries. */
  splitIntoPackets(bytes: Buffer): readonly Buffer[] {
    const cuts = this.chance(0.6)
      ? []
      : [...this.arrayUpTo(3, () => this.integerBelow(bytes.length + 1))].toSorted((a, b) => a - b);
    return [...cuts, bytes.length].map((end, at) => bytes.subarray(cuts[at - 1] ?? 0, end));
  }
}
