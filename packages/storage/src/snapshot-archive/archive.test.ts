import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { createSnapshotArchive, extractSnapshotArchive, archiveEntryBytes } from './archive.ts';

async function* splitIntoChunks(data: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < data.length; offset += size) yield data.subarray(offset, offset + size);
}

async function collect(data: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of data) all.push(piece);
  return Buffer.concat(all);
}

function buildArchive(file: Buffer, chunks = splitIntoChunks(file, 70_001)): Promise<Buffer> {
  return collect(createSnapshotArchive({ chunks, digest: () => createHash('sha256').update(file).digest() }));
}

test.each([0, 1, 511, 512, 65_023, 65_535, 200_000, archiveEntryBytes, 2 * archiveEntryBytes + 200_000])(
  'round-trips a file of %i bytes',
  async (size) => {
    const file = randomBytes(size);
    const archive = await buildArchive(file);
    for (const step of [10_000, 70_000])
      expect((await collect(extractSnapshotArchive(splitIntoChunks(archive, step)))).equals(file)).toBe(true);
    expect((await collect(extractSnapshotArchive(splitIntoChunks(file, 1_000)))).equals(file)).toBe(true);
  },
);

test('tar extracts a file of several entries, and its checksum matches', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-archive-'));
  writeFileSync(join(folder, 'a.snapshot'), await buildArchive(randomBytes(2.5 * archiveEntryBytes)));
  const checksum = process.platform === 'darwin' ? 'shasum -a 256' : 'sha256sum';
  const script = `tar -xzf a.snapshot && tar -xzOf a.snapshot state.lockstep | ${checksum} -c SHA256SUMS`;
  expect(execFileSync('sh', ['-c', script], { cwd: folder, encoding: 'utf8' })).toBe('-: OK\n');
  expect(readFileSync(join(folder, 'SHA256SUMS.sealed')).length).toBeGreaterThan(0);
  rmSync(folder, { recursive: true });
});

test('sends bytes for each empty chunk, before the file has begun', async () => {
  const file = randomBytes(100);
  const sent: Uint8Array[] = [];
  async function* wait(): AsyncGenerator<Uint8Array> {
    for (let count = 1; count <= 3; count++) {
      expect(sent.filter(({ length }) => length > 0)).toHaveLength(count);
      yield new Uint8Array(0);
    }
    yield file;
  }
  for await (const piece of createSnapshotArchive({ chunks: wait(), digest: () => Buffer.alloc(32) })) sent.push(piece);
  expect(await collect(extractSnapshotArchive(splitIntoChunks(Buffer.concat(sent), 100)))).toEqual(file);
});

test('rejects an archive that ends after any of its blocks, or inside its end', async () => {
  const chunks = splitIntoChunks(randomBytes(1.5 * archiveEntryBytes), archiveEntryBytes / 2);
  const pieces: Uint8Array[] = [];
  for await (const piece of createSnapshotArchive({ chunks, digest: () => Buffer.alloc(32) })) pieces.push(piece);
  const archive = Buffer.concat(pieces);
  const ends = pieces.slice(1).map((_, at) => Buffer.concat(pieces.slice(0, at + 1)).length);
  for (const end of [...ends, archive.length - 8, archive.length - 4, archive.length - 1])
    await expect(collect(extractSnapshotArchive(splitIntoChunks(archive.subarray(0, end), 2 ** 20)))).rejects.toThrow(
      'the file is truncated',
    );
});

test.each([
  ['an archive without a snapshot', () => gzipSync(Buffer.alloc(10_240))],
  [
    'an oversized unrelated entry',
    () => gzipSync(Buffer.concat([Buffer.from('a'), Buffer.alloc(123), Buffer.from('77777777777'), Buffer.alloc(377)])),
  ],
])('rejects %s', async (_, make) => {
  await expect(collect(extractSnapshotArchive(splitIntoChunks(make(), 100)))).rejects.toMatchObject({
    code: 'invalid-input',
  });
});

const header = (name: string, size: string): Buffer => Buffer.from((name.padEnd(124, '\0') + size).padEnd(512, '\0'));
const stateHeader = header('state.lockstep', '0');

test.each([
  ['endless padding', [stateHeader, Buffer.alloc(2 ** 22)], /expands/],
  ['endless entries', [stateHeader, ...Array.from({ length: 2 ** 13 }, () => header('a', '0'))], /expands/],
  ['a huge state of zeros', [header('state.lockstep', '77777777777'), Buffer.alloc(2 ** 22)], /expands/],
  ['a negative size', [header('state.lockstep', '-1000'), Buffer.alloc(2048)], /not a Lockstep snapshot/],
])('rejects an archive with %s', async (_, deps, message) => {
  await expect(collect(extractSnapshotArchive(splitIntoChunks(gzipSync(Buffer.concat(deps)), 1000)))).rejects.toThrow(
    message,
  );
});

test('accepts a recompressed archive', async () => {
  const file = randomBytes(2 ** 21);
  const archive = gzipSync(Buffer.concat([header('state.lockstep', file.length.toString(8)), file]));
  expect((await collect(extractSnapshotArchive(splitIntoChunks(archive, 70_000)))).equals(file)).toBe(true);
});

test('a header has an empty link name, followed by the ustar magic', async () => {
  const tar = gunzipSync(await buildArchive(randomBytes(1)));
  expect(tar.toString('latin1', 157, 263)).toBe(`${'\0'.repeat(100)}ustar\0`);
});
