import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { levelDbWriteBufferBytes } from './level-log.ts';
import { LogDatabase } from './log-database.ts';

const key = Uint8Array.of(1);

function writeValue(database: LogDatabase, value: number): Promise<void> {
  return database.batch().put(key, Uint8Array.of(value)).write({ sync: false });
}

async function openDatabase(): Promise<LogDatabase> {
  const directory = await mkdtemp(join(tmpdir(), 'log-database-'));
  const database = await LogDatabase.open(directory, levelDbWriteBufferBytes, undefined);
  onTestFinished(async () => {
    await database.close();
    await rm(directory, { recursive: true });
  });
  await writeValue(database, 1);
  return database;
}

test('refuses a write until every scan has ended', async () => {
  const database = await openDatabase();
  const scans = [database.scan({}), database.scan({})];
  for (const scan of scans) await scan.next();
  for (const scan of scans) {
    await expect(writeValue(database, 2)).rejects.toThrow('the log must not be written during a scan');
    await scan.return(undefined);
  }
  expect(database.get(key)?.[0]).toBe(1);
  await writeValue(database, 3);
  expect(database.get(key)?.[0]).toBe(3);
});

test('refuses a scan during a write', async () => {
  const database = await openDatabase();
  const written = writeValue(database, 2);
  await expect(database.scan({}).next()).rejects.toThrow('the log must not be scanned during a write');
  await written;
  expect((await database.scan({}).next()).value).toHaveLength(1);
});
