import { expect, test } from 'vitest';
import { type DiskSpace, FreeSpaceMonitor } from './free-space.ts';

const warnBytes = 1_000;
const stopBytes = 400;

/** Starts a monitor with fake free-space values. `next` advances time by one second. */
async function startMonitor(free: Record<string, number | Error>): Promise<{
  readonly watch: FreeSpaceMonitor;
  readonly measured: DiskSpace['level'][];
  readonly events: string[];
  readonly next: () => Promise<DiskSpace['level']>;
  readonly isWaiting: () => boolean;
}> {
  let timer: (() => void) | undefined;
  const measured: DiskSpace['level'][] = [];
  const events: string[] = [];
  const watch = await FreeSpaceMonitor.watch({
    directories: Object.keys(free),
    warnBytes: (directory) => (directory === 'large-state' ? 10 * warnBytes : warnBytes),
    stopBytes,
    extraBytes: (directory) => (directory === 'compacting' ? 500 : 0),
    freeBytes: async (directory) => {
      const found = free[directory] ?? 0;
      if (found instanceof Error) throw found;
      return found;
    },
    clock: {
      setTimer: (ms, run) => {
        expect(ms).toBe(1_000);
        timer = run;
        return () => (timer = undefined);
      },
    },
    log: (event) => events.push(event),
    onMeasured: (space) => measured.push(space.level),
  });
  const next = async (): Promise<DiskSpace['level']> => {
    const run = timer;
    timer = undefined;
    run?.();
    await expect.poll(() => timer !== undefined, { interval: 1 }).toBe(true);
    return watch.space.level;
  };
  return { watch, measured, events, next, isWaiting: () => timer !== undefined };
}

test.each([
  [1_000, 'ok'],
  [999, 'low'],
  [400, 'low'],
  [399, 'full'],
  [100, 'full'],
  [99, 'exhausted'],
  [0, 'exhausted'],
] as const)('classifies %d free bytes as %s', async (free, level) => {
  const { watch } = await startMonitor({ a: free });
  expect(watch.space).toEqual({ level, freeBytes: free, warnBytes, stopBytes });
});

test.each([
  [900, 'low'],
  [899, 'full'],
  [600, 'full'],
  [599, 'exhausted'],
] as const)('classifies %d free bytes as %s if compactions need 500', async (free, level) => {
  expect((await startMonitor({ compacting: free })).watch.space.level).toBe(level);
});

test('applies no margin to the space that compactions need', async () => {
  const free = { compacting: 599 };
  const { next } = await startMonitor(free);
  free.compacting = 615;
  expect(await next()).toBe('full');
});

test('uses the disk with the least free space', async () => {
  expect((await startMonitor({ a: 5_000, b: 399 })).watch.space).toMatchObject({ level: 'full', freeBytes: 399 });
});

test('warns about a disk below its own threshold, unless another is full', async () => {
  const free = { a: 2_000, 'large-state': 9_000 };
  const { watch, next } = await startMonitor(free);
  expect(watch.space).toMatchObject({ level: 'low', freeBytes: 9_000, warnBytes: 10_000 });
  Object.assign(free, { a: 399, 'large-state': 500 });
  expect(await next()).toBe('full');
});

test('degrades immediately, but recovers at once only 10% above the threshold', async () => {
  const free = { a: 399 };
  const { measured, events, next } = await startMonitor(free);
  const levels: string[] = [];
  for (const bytes of [400, 439, 441, 399, 441, 1_000, 1_099, 1_101, 999]) {
    free.a = bytes;
    levels.push(await next());
  }
  expect(levels).toEqual(['full', 'full', 'low', 'full', 'low', 'low', 'low', 'ok', 'low']);
  expect(measured).toEqual(['full', ...levels]);
  expect(events.length).toBe(6);
});

test('recovers without the margin after 30 consecutive measurements above the threshold', async () => {
  const free = { a: 399 };
  const { next } = await startMonitor(free);
  for (const bytes of [...Array<number>(29).fill(400), 399, ...Array<number>(29).fill(400)]) {
    free.a = bytes;
    expect(await next()).toBe('full');
  }
  expect(await next()).toBe('low');
});

test('keeps the last value and logs once if a measurement fails', async () => {
  const free: Record<string, number | Error> = { a: 399 };
  const { watch, events, next } = await startMonitor(free);
  free['a'] = new Error('EIO: i/o error, statfs');
  await next();
  await next();
  expect(watch.space.level).toBe('full');
  expect(events).toEqual(['disk-space', 'disk-space-unknown']);
  free['a'] = 5_000;
  expect(await next()).toBe('ok');
});

test('stops measuring after stop()', async () => {
  const { watch, isWaiting } = await startMonitor({ a: 5_000 });
  expect(isWaiting()).toBe(true);
  watch.stop();
  expect(isWaiting()).toBe(false);
});
