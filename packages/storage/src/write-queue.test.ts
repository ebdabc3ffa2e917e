import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex } from '@lockstep/contract/ids';
import { afterEach, describe, expect, it } from 'vitest';
import { stateValueBytesMax } from './limits.ts';
import { StateDatabase } from './state-database.ts';
import { WriteQueue, writeQueueBytesMax } from './write-queue.ts';

const folders: string[] = [];
const databases: StateDatabase[] = [];
afterEach(async () => {
  for (const database of databases.splice(0)) await database.close();
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
});

function createQueue(callbacks: { onFatal?: (error: unknown) => void; onCaughtUp?: () => void } = {}) {
  const path = mkdtempSync(join(tmpdir(), 'lockstep-queue-'));
  folders.push(path);
  const database = new StateDatabase(path);
  databases.push(database);
  const fail = (error: unknown): never => {
    throw error;
  };
  const queue = new WriteQueue({
    database,
    applied: LogIndex(0),
    onFatal: callbacks.onFatal ?? fail,
    onCorruption: fail,
    onCaughtUp: callbacks.onCaughtUp ?? (() => undefined),
  });
  return { path, database, queue };
}

const write = (key: string, value: string): ReadonlyMap<string, Uint8Array> => new Map([[key, Buffer.from(value)]]);

describe('WriteQueue', () => {
  it('stops writing and acknowledging after the first failure', async () => {
    const { promise: fatal, resolve: onFatal } = Promise.withResolvers<unknown>();
    const { path, database, queue } = createQueue({ onFatal });
    await database.close();
    queue.add(LogIndex(1), write('s/a', '1'), undefined);
    let resolvedCount = 0;
    const onResolved = (): void => {
      resolvedCount++;
    };
    void queue.flush().then(onResolved);
    void queue.sync().then(onResolved);
    expect(await fatal).toMatchObject({ code: 'internal' });
    const reopened = new StateDatabase(path);
    databases.push(reopened);
    queue.add(LogIndex(2), write('s/b', '2'), undefined);
    void queue.flush().then(onResolved);
    expect([queue.hasFailed, resolvedCount, await reopened.listKeys({ prefix: 's/', limit: 1 })]).toEqual([
      true,
      0,
      [],
    ]);
  });

  it('merges writes while a batch is in flight and serves reads from the queue', async () => {
    const { database, queue } = createQueue();
    queue.add(LogIndex(1), write('s/a', '1'), undefined);
    queue.add(LogIndex(2), write('s/a', '2'), undefined);
    queue.add(LogIndex(3), new Map([['s/b', undefined]]), undefined);
    expect(queue.pending('s/a')?.stored?.toString()).toBe('2');
    expect(queue.pending('s/b')).toEqual({ stored: undefined });
    expect(queue.pending('s/c')).toBeUndefined();
    expect([...queue.pendingUnder('s/')]).toEqual([
      ['s/a', true],
      ['s/b', false],
    ]);
    await queue.flush();
    expect([queue.pending('s/a'), queue.isIdle, queue.pendingBytes]).toEqual([undefined, true, 0]);
    expect(Buffer.from(database.get('s/a')!).toString()).toBe('2');
  });

  it('is full above writeQueueBytesMax and calls onCaughtUp at half capacity', async () => {
    const { promise: caughtUp, resolve: onCaughtUp } = Promise.withResolvers<void>();
    const { queue } = createQueue({ onCaughtUp });
    const large = Buffer.alloc(stateValueBytesMax);
    let index = 0;
    const next = (): void => queue.add(LogIndex(++index), new Map([[`s/${index}`, large]]), undefined);
    while (queue.pendingBytes + stateValueBytesMax + 10 <= writeQueueBytesMax) next();
    expect(queue.isFull).toBe(false);
    next();
    expect(queue.isFull).toBe(true);
    await caughtUp;
    expect([queue.isFull, queue.pendingBytes <= writeQueueBytesMax / 2]).toEqual([false, true]);
    await queue.flush();
  });
});
