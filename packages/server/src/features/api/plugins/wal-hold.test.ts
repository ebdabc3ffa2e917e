import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { WalHold, heldDeletionsMax } from './wal-hold.ts';

function createHold(holdMs = 3_600_000): { readonly hold: WalHold; readonly deleted: readonly string[] } {
  const deleted: string[] = [];
  return { hold: new WalHold(async (key) => void deleted.push(key), holdMs), deleted };
}

it('holds only the deletion of a WAL entry, and only during a request', () => {
  const { hold } = createHold();
  expect(hold.hold('wal/a')).toBe(false);
  const request = hold.begin();
  expect([hold.hold('role/a'), hold.hold('wal/a'), hold.isHeld('wal/a')]).toEqual([false, true, true]);
  request.markAnswered();
  expect(hold.hold('wal/b')).toBe(false);
});

it('makes the requests in flight wait for each other, but not for a later one', async () => {
  const { hold, deleted } = createHold();
  const first = hold.begin();
  const second = hold.begin();
  hold.hold('wal/a');
  hold.begin();
  const released = first.release();
  expect(await Promise.race([released, setImmediate('waiting')])).toBe('waiting');
  expect(deleted).toEqual([]);
  await Promise.all([released, second.release()]);
  expect([deleted, hold.isHeld('wal/a')]).toEqual([['wal/a'], false]);
});

it('keeps the entry if a request is abandoned, and fails the others that may have deleted it', async () => {
  const { hold, deleted } = createHold();
  const first = hold.begin();
  const second = hold.begin();
  hold.hold('wal/a');
  const released = first.release();
  second.abandon();
  await expect(released).rejects.toMatchObject({ code: 'unavailable' });
  expect([deleted, hold.isHeld('wal/a')]).toEqual([[], false]);
});

it('stops waiting for a request that hangs, but not for one whose lease is being recorded', async () => {
  const { hold, deleted } = createHold(0);
  const finished = hold.begin();
  const recording = hold.begin();
  hold.begin();
  hold.hold('wal/a');
  recording.markAnswered();
  const released = finished.release();
  await new Promise((resolve) => setTimeout(resolve, 0));
  expect(deleted).toEqual([]);
  await Promise.all([released, recording.release()]);
  expect(deleted).toEqual(['wal/a']);
});

it('does not delete an entry that the plugin has written again', async () => {
  const { hold, deleted } = createHold();
  const request = hold.begin();
  hold.hold('wal/a');
  await hold.cancel('wal/a');
  await request.release();
  expect(deleted).toEqual([]);
});

it('bounds the held deletions', () => {
  const { hold } = createHold();
  hold.begin();
  for (let count = 0; count < heldDeletionsMax; count++) hold.hold(`wal/${count}`);
  expect(() => hold.hold('wal/more')).toThrow('are waiting');
});
