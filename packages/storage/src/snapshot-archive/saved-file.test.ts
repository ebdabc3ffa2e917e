import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { recordOverheadBytes } from '@lockstep/seal/aead';
import { savedSnapshotChunkBytes } from './limits.ts';
import {
  buildChunkAssociatedData,
  SavedSnapshotParser,
  encodeSavedSnapshotHeader,
  sha256,
  encodeSavedSnapshotTotals,
  savedSnapshotHeaderBytesMax,
} from './saved-file.ts';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

const saved = (bytes: number): SavedSnapshot => ({
  clusterId: 'c1',
  snapshotId: `${'7'.padStart(16, '0')}-${'ab'.repeat(32)}`,
  index: 7,
  term: 2,
  logTimeMs: 1_700_000_000_000,
  savedMs: 1_700_000_000_001,
  bytes,
  records: 3,
  factVersion: 1,
  program: '0.1.0',
  node: 'n1',
  seal: Buffer.from('seal'),
  timeOffsetMs: 0,
  versionOffset: 0,
});

/** Builds a file with dummy ciphertext, which the parser does not decrypt. */
function buildFile(bytes: number, change: (sections: Buffer[]) => void = () => undefined): Buffer {
  const deps = [encodeSavedSnapshotHeader(saved(bytes))];
  for (let left = bytes; left > 0 || deps.length === 1; left -= savedSnapshotChunkBytes) {
    const sealed = Buffer.alloc(Math.min(left, savedSnapshotChunkBytes) + recordOverheadBytes, deps.length);
    const length = Buffer.alloc(4);
    length.writeUInt32BE(sealed.length);
    deps.push(Buffer.concat([length, sealed]));
  }
  deps.push(Buffer.alloc(4), encodeSavedSnapshotTotals(saved(bytes)), Buffer.alloc(recordOverheadBytes));
  change(deps);
  const body = Buffer.concat(deps);
  return Buffer.concat([body, createHash('sha256').update(body).digest()]);
}

function parseFile(
  file: Uint8Array,
  pieceBytes = 10_000,
): ReturnType<SavedSnapshotParser['finish']> & { chunks: string[] } {
  const chunks: string[] = [];
  const parser = new SavedSnapshotParser({
    onChunk: (sealed, associatedData) =>
      chunks.push(`${associatedData[39]} ${sealed[0]} ${sealed.length}${associatedData[40] === 1 ? ' last' : ''}`),
  });
  for (let offset = 0; offset < file.length; offset += pieceBytes) {
    // Overwrite the buffer afterwards, to simulate a stream that reuses it.
    const piece = Buffer.from(file.subarray(offset, offset + pieceBytes));
    parser.push(piece);
    piece.fill(0);
  }
  return { ...parser.finish(), chunks };
}

describe('rejects a snapshot file', () => {
  const small = buildFile(100);

  test('that is truncated at any offset', () => {
    for (let length = 0; length < small.length; length++)
      expect(() => parseFile(small.subarray(0, length)), `cut at ${length}`).toThrow(/truncated|not a saved snapshot/);
  });

  test('with a flipped bit in any byte', () => {
    for (let offset = 0; offset < small.length; offset++) {
      const flipped = Buffer.from(small);
      flipped[offset] = (flipped[offset] ?? 0) ^ (1 << (offset % 8));
      expect(() => parseFile(flipped), `byte ${offset}`).toThrow(/^the file /);
    }
  });

  test('with trailing bytes', () => {
    expect(() => parseFile(Buffer.concat([small, Buffer.from([0])]))).toThrow('the file has bytes after its end');
  });

  test.each([1, 3])('of format %i', (format) => {
    expect(() => parseFile(small.with(4, format))).toThrow(
      `the file has format ${format}; this version reads format 2`,
    );
  });

  test('as soon as the magic bytes differ', () => {
    const parser = new SavedSnapshotParser();
    expect(() => parser.push(Buffer.from('PK'))).toThrow('the file is not a saved snapshot');
  });

  test('with an oversized header', () => {
    const file = Buffer.from(small);
    file.writeUInt32BE(savedSnapshotHeaderBytesMax + 1, 5);
    expect(() => parseFile(file)).toThrow(/header of 524289 bytes, at most 524288/);
    file.writeUInt32BE(savedSnapshotHeaderBytesMax, 5);
    expect(() => parseFile(file)).toThrow('the file is truncated');
  });

  test.each([
    ['a missing chunk', (sections: Buffer[]) => void sections.splice(1, 1)],
    ['an extra chunk', (sections: Buffer[]) => void sections.splice(2, 0, sections[1] ?? expect.unreachable())],
    ['reordered chunks', (sections: Buffer[]) => void sections.splice(1, 2, sections[2]!, sections[1]!)],
  ])('with %s despite a valid checksum', (_what, change) => {
    expect(() => parseFile(buildFile(savedSnapshotChunkBytes + 5, change))).toThrow(/^the file has /);
  });
});

describe('a snapshot file', () => {
  test.each([1, 100, savedSnapshotChunkBytes, savedSnapshotChunkBytes + 1, 3 * savedSnapshotChunkBytes])(
    'with %d bytes of content has its header',
    (bytes) => {
      const file = buildFile(bytes);
      expect(parseFile(file).saved).toEqual(saved(bytes));
    },
  );

  test('parses identically for any read size, and its id is its hash', async () => {
    const file = buildFile(2 * savedSnapshotChunkBytes + 7);
    const whole = parseFile(file, file.length);
    expect(whole.id).toBe(file.subarray(-32).toString('hex'));
    expect(whole.chunks).toEqual([
      `0 1 ${savedSnapshotChunkBytes + recordOverheadBytes}`,
      `1 2 ${savedSnapshotChunkBytes + recordOverheadBytes}`,
      `2 3 ${7 + recordOverheadBytes}`,
      `3 0 ${recordOverheadBytes} last`,
    ]);
    await fc.assert(
      fc.property(fc.integer({ min: 1000, max: 2 * savedSnapshotChunkBytes }), (pieceBytes) => {
        expect(parseFile(file, pieceBytes)).toEqual(whole);
      }),
      { numRuns: 20 },
    );
  });

  test('has distinct associated data for every chunk', () => {
    const heads = [sha256(Buffer.from('a')), sha256(Buffer.from('b'))];
    const contexts = heads.flatMap((head) =>
      [0, 1, 2 ** 33].flatMap((number) =>
        [true, false].map((isLast) => buildChunkAssociatedData(head, number, isLast).toString('hex')),
      ),
    );
    expect(new Set(contexts).size).toBe(contexts.length);
  });
});
