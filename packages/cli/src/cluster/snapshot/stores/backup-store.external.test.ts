import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { uploadPartBytes } from './s3-store.ts';
import { type BackupSeries, formatBackupName } from './backup-file-name.ts';
import type { BackupStore } from './backup-store.ts';
import { listBackups, markBackupVerified, pruneBackups, selectBackupsToPrune } from './retention.ts';
import { type S3Server, s3Servers, startS3 } from './s3-server.fixture.ts';
import { openBackupStore } from './open-store.ts';

const series: BackupSeries = { clusterId: 'a'.repeat(32), kind: 'scheduled' };

async function readContent(store: BackupStore, name: string): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  await store.read(name, async (data) => {
    pieces.push(Buffer.from(data));
  });
  return Buffer.concat(pieces);
}

/** Checks the behavior that every backup store must provide. */
async function checkAtomicWrites(store: BackupStore): Promise<void> {
  expect(await store.list()).toEqual([]);
  const large = randomBytes(2 * uploadPartBytes + 1);
  const interrupted = store.add('lockstep-half', async (sink) => {
    await sink(large);
    expect(await store.list()).toEqual([]);
    throw new Error('write interrupted');
  });
  await expect(interrupted).rejects.toThrow('write interrupted');
  expect(await store.list()).toEqual([]);
  for (const [name, data] of [
    ['empty', Buffer.alloc(0)],
    ['large', large],
    ['one-part', large.subarray(0, uploadPartBytes)],
  ] as const) {
    await store.add(name, async (sink) => {
      for (let at = 0; at < data.length; at += 3_000_000) await sink(data.subarray(at, at + 3_000_000));
    });
    expect((await readContent(store, name)).equals(data), name).toBe(true);
  }
  await expect(store.add('large', async () => undefined)).rejects.toMatchObject({ code: 'failed-precondition' });
  expect(await store.list()).toEqual([
    { name: 'empty', bytes: 0 },
    { name: 'large', bytes: large.length },
    { name: 'one-part', bytes: uploadPartBytes },
  ]);
  for (const { name } of await store.list()) await store.remove(name);
  await store.removeIncomplete(series.clusterId, Date.now() + 1_000);
  expect(await store.list()).toEqual([]);
}

async function checkRetention(store: BackupStore): Promise<void> {
  const names = [1, 2, 3, 4, 5].map((day) => formatBackupName(series, new Date(Date.UTC(2026, 0, day))));
  const others = [
    'lockstep-20250101T000000Z.snapshot',
    formatBackupName({ ...series, clusterId: 'b'.repeat(32) }, new Date(Date.UTC(2025, 0, 2))),
  ];
  for (const name of [...others, ...names, 'mine.snapshot'])
    await store.add(name, async (sink) => await sink(Buffer.from('a')));
  await markBackupVerified(store, names[0] ?? '');
  await markBackupVerified(store, names[1] ?? '');
  expect(await pruneBackups(store, series, 2, names[4] ?? '')).toEqual([names[0], names[2]]);
  expect((await listBackups(store)).map(({ name, isVerified }) => [name, isVerified])).toEqual([
    ...others.map((name) => [name, false]),
    [names[1], true],
    [names[3], false],
    [names[4], false],
  ]);
  expect((await store.list()).map(({ name }) => name)).toEqual([
    ...others,
    names[1],
    `${names[1]}.proven`,
    names[3],
    names[4],
    'mine.snapshot',
  ]);
}

test('a directory store lists only complete files and prunes old snapshots', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-kept-'));
  try {
    writeFileSync(join(folder, `${formatBackupName(series, new Date(0))}.part`), 'half');
    const store = await openBackupStore(folder, {});
    await checkAtomicWrites(store);
    expect(readdirSync(folder)).toEqual([]);
    await checkRetention(store);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

describe.each(s3Servers)('an S3 store on %s', (kind, program) => {
  let server: S3Server | undefined;
  beforeAll(async () => {
    server = await startS3(kind, program);
  });
  afterAll(async () => await server?.close());

  test('lists only complete files and prunes old snapshots', async (context) => {
    if (server === undefined) return context.skip(`${program} is not installed`);
    await checkAtomicWrites(await openBackupStore(`s3://${server.bucket}/whole/here`, server.options));
    await checkRetention(await openBackupStore(`s3://${server.bucket}`, server.options));
  });

  test('names the bucket in errors without leaking the secret key', async (context) => {
    if (server === undefined) return context.skip(`${program} is not installed`);
    // Use both a missing bucket and a wrong key, because SeaweedFS creates buckets on demand and moto accepts any
    // signature.
    const accessKey = { id: 'backup', secret: Secret.fromText('canary-of-another') };
    const store = await openBackupStore('s3://not-there/a', { ...server.options, accessKey });
    const adding = store.add('b', async (sink) => await sink(Buffer.from('a')));
    const error: unknown = await adding.catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'unavailable', message: expect.stringContaining('s3://not-there/a/b') });
    expect(String(Object(error).stack)).not.toContain('canary');
  });
});

test.each(['s3://', 's3://A/b', 's3:///prefix', 's3:/bucket/a'])('rejects the invalid location %s', async (at) => {
  await expect(openBackupStore(at, {})).rejects.toMatchObject({ code: 'invalid-input' });
});

test('always retains the newest verified snapshot', () => {
  const snapshots = [true, true, false, false].map((isVerified, day) => ({ name: String(day), bytes: 1, isVerified }));
  expect(selectBackupsToPrune(snapshots, 1).map(({ name }) => name)).toEqual(['0', '2']);
  expect(selectBackupsToPrune(snapshots, 4)).toEqual([]);
});
