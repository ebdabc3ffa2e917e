import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { uploadPartBytes } from './limits.ts';
import { openPlace, type Place } from './place.ts';
import { keptIn, markProven, nameAt, removeOld, tooOld } from './retention.ts';
import { type S3Server, s3Servers, startS3 } from './s3-server.fixture.ts';

async function content(place: Place, name: string): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  await place.read(name, async (data) => {
    pieces.push(Buffer.from(data));
  });
  return Buffer.concat(pieces);
}

/** Checks the behavior that every backup store must provide. */
async function keepsWhole(place: Place): Promise<void> {
  expect(await place.list()).toEqual([]);
  const large = randomBytes(2 * uploadPartBytes + 1);
  const breaksOff = place.add('lockstep-half', async (take) => {
    await take(large);
    expect(await place.list()).toEqual([]);
    throw new Error('write interrupted');
  });
  await expect(breaksOff).rejects.toThrow('write interrupted');
  expect(await place.list()).toEqual([]);
  for (const [name, data] of [
    ['empty', Buffer.alloc(0)],
    ['large', large],
    ['one-part', large.subarray(0, uploadPartBytes)],
  ] as const) {
    await place.add(name, async (take) => {
      for (let at = 0; at < data.length; at += 3_000_000) await take(data.subarray(at, at + 3_000_000));
    });
    expect((await content(place, name)).equals(data), name).toBe(true);
  }
  await expect(place.add('large', async () => undefined)).rejects.toMatchObject({ code: 'failed-precondition' });
  expect(await place.list()).toEqual([
    { name: 'empty', bytes: 0 },
    { name: 'large', bytes: large.length },
    { name: 'one-part', bytes: uploadPartBytes },
  ]);
  for (const { name } of await place.list()) await place.remove(name);
  await place.clean(Date.now() + 1_000);
  expect(await place.list()).toEqual([]);
}

async function retains(place: Place): Promise<void> {
  const names = [1, 2, 3, 4, 5].map((day) => nameAt(new Date(Date.UTC(2026, 0, day))));
  for (const name of [...names, 'mine.snapshot']) await place.add(name, async (take) => await take(Buffer.from('a')));
  await markProven(place, names[0] ?? '');
  await markProven(place, names[1] ?? '');
  expect(await removeOld(place, 2, names[4] ?? '')).toEqual([names[0], names[2]]);
  expect((await keptIn(place)).map(({ name, isProven }) => [name, isProven])).toEqual([
    [names[1], true],
    [names[3], false],
    [names[4], false],
  ]);
  expect((await place.list()).map(({ name }) => name)).toEqual([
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
    writeFileSync(join(folder, 'lockstep-20250101T000000Z.snapshot.part'), 'half');
    const place = await openPlace(folder, {});
    await keepsWhole(place);
    expect(readdirSync(folder)).toEqual([]);
    await retains(place);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

describe.each(s3Servers)('an S3 store on %s', (kind, program) => {
  let server: S3Server | undefined;
  beforeAll(async () => {
    server = await startS3(kind, program);
  }, 90_000);
  afterAll(async () => await server?.close());

  test('lists only complete files and prunes old snapshots', async (context) => {
    if (server === undefined) return context.skip(`${program} is not installed`);
    await keepsWhole(await openPlace(`s3://${server.bucket}/whole/here`, server.options));
    await retains(await openPlace(`s3://${server.bucket}`, server.options));
  }, 60_000);

  test('names the bucket in errors without leaking the secret key', async (context) => {
    if (server === undefined) return context.skip(`${program} is not installed`);
    // Use both a missing bucket and a wrong key, because SeaweedFS creates buckets on demand and moto accepts any
    // signature.
    const accessKey = { id: 'backup', secret: Secret.fromText('canary-of-another') };
    const place = await openPlace('s3://not-there/a', { ...server.options, accessKey });
    const adding = place.add('b', async (take) => await take(Buffer.from('a')));
    const fault: unknown = await adding.catch((thrown: unknown) => thrown);
    expect(fault).toMatchObject({ code: 'unavailable', message: expect.stringContaining('s3://not-there/a/b') });
    expect(String(Object(fault).stack)).not.toContain('canary');
  });
});

test.each(['s3://', 's3://A/b', 's3:///prefix', 's3:/bucket/a'])('rejects the invalid location %s', async (at) => {
  await expect(openPlace(at, {})).rejects.toMatchObject({ code: 'invalid-input' });
});

test('always retains the newest verified snapshot', () => {
  const kept = [true, true, false, false].map((isProven, day) => ({ name: String(day), bytes: 1, isProven }));
  expect(tooOld(kept, 1).map(({ name }) => name)).toEqual(['0', '2']);
  expect(tooOld(kept, 4)).toEqual([]);
});
