import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { createSnapshotArchive, extractSnapshotArchive } from './archive.ts';

async function* splitIntoChunks(data: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < data.length; offset += size) yield data.subarray(offset, offset + size);
}

async function collect(data: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of data) all.push(piece);
  return Buffer.concat(all);
}

test.each([0, 1, 511, 512, 65_023, 65_535, 200_000])(
  'round-trips a file of %i bytes and predicts the archive size',
  async (size) => {
    const file = randomBytes(size);
    const { bytes, chunks } = createSnapshotArchive({ bytes: size, chunks: splitIntoChunks(file, 70_001) });
    const archive = await collect(chunks);
    expect(archive.length).toBe(bytes);
    for (const step of [1_000, 70_000])
      expect((await collect(extractSnapshotArchive(splitIntoChunks(archive, step)))).equals(file)).toBe(true);
    expect((await collect(extractSnapshotArchive(splitIntoChunks(file, 1_000)))).equals(file)).toBe(true);
  },
);

test('tar extracts the archive and its checksums match', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-archive-'));
  const { chunks } = createSnapshotArchive({ bytes: 100_000, chunks: splitIntoChunks(randomBytes(100_000), 4_096) });
  writeFileSync(join(folder, 'a.snapshot'), await collect(chunks));
  execFileSync('tar', ['-xzf', 'a.snapshot'], { cwd: folder });
  expect(execFileSync('sha256sum', ['-c', 'SHA256SUMS'], { cwd: folder, encoding: 'utf8' })).toBe(
    'state.lockstep: OK\n',
  );
  expect(readFileSync(join(folder, 'SHA256SUMS.sealed')).length).toBeGreaterThan(0);
  rmSync(folder, { recursive: true });
});

test.each([
  [
    'a truncated archive',
    async () =>
      (await collect(createSnapshotArchive({ bytes: 9, chunks: splitIntoChunks(randomBytes(9), 9) }).chunks)).subarray(
        0,
        900,
      ),
  ],
  ['an archive without a snapshot', () => gzipSync(Buffer.alloc(10_240))],
  [
    'an oversized unrelated entry',
    () => gzipSync(Buffer.concat([Buffer.from('a'), Buffer.alloc(123), Buffer.from('77777777777'), Buffer.alloc(377)])),
  ],
])('rejects %s', async (_, make) => {
  await expect(collect(extractSnapshotArchive(splitIntoChunks(await make(), 100)))).rejects.toMatchObject({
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
  const tar = gunzipSync(
    await collect(createSnapshotArchive({ bytes: 1, chunks: splitIntoChunks(randomBytes(1), 1) }).chunks),
  );
  expect(tar.toString('latin1', 157, 263)).toBe(`${'\0'.repeat(100)}ustar\0`);
});
