import { expect, test } from 'vitest';
import { DiskBudget } from './disk-budget.ts';

const MiB = 1024 * 1024;

/** Returns a budget whose writers must leave 68 MiB free. */
function createBudget(freeMiB: number): DiskBudget {
  const budget = new DiskBudget(64 * MiB);
  budget.update([{ areas: ['data', 'state', 'log', 'restores'], freeBytes: freeMiB * MiB }]);
  return budget;
}

test('refuses a reservation that would touch the reserve, and says what to do', () => {
  expect(() => createBudget(80).reserve('a snapshot', 104 * MiB)).toThrow(
    'not enough disk space for a snapshot: it needs 104 MiB, and this node has 80 MiB free, of which 68 MiB must stay free; free space on the volume of its state directory, or enlarge the volume',
  );
});

test('counts other reservations until they are released', () => {
  const budget = createBudget(168);
  const first = budget.reserve('a restore', 60 * MiB, 'restores');
  expect(() => budget.reserve('a snapshot', 41 * MiB)).toThrow('60 MiB are reserved for other operations');
  first.release();
  first.release();
  budget.reserve('a snapshot', 100 * MiB);
  expect(budget.reservedBytes).toBe(100 * MiB);
});

test('counts written bytes once, before and after the next measurement', () => {
  const budget = createBudget(168);
  budget.reserve('a restore', 60 * MiB).recordWritten(50 * MiB);
  for (let round = 0; round < 2; round++) {
    expect(() => budget.reserve('a snapshot', 41 * MiB)).toThrow('not enough disk space');
    budget.reserve('a snapshot', 40 * MiB).release();
    budget.update([{ areas: ['state'], freeBytes: 118 * MiB }]);
  }
});

test('keeps the size of a reservation that cannot grow, and always lets it shrink', () => {
  const budget = createBudget(168);
  const reservation = budget.reserve('a restore', 60 * MiB);
  reservation.resize(100 * MiB);
  expect(() => reservation.resize(101 * MiB)).toThrow('not enough disk space');
  expect(budget.reservedBytes).toBe(100 * MiB);
  budget.update([{ areas: ['state'], freeBytes: 70 * MiB }]);
  reservation.resize(50 * MiB);
  expect(budget.reservedBytes).toBe(50 * MiB);
});

test('aborts a writer that exceeds its estimate, without waiting for a measurement', () => {
  const reservation = createBudget(80).reserve('a snapshot', MiB);
  reservation.recordWritten(12 * MiB);
  expect(reservation.signal.aborted).toBe(false);
  reservation.recordWritten(1);
  expect(reservation.signal.reason).toMatchObject({ code: 'disk-full' });
});

test.each([
  ['a small state', { state: 10, free: 100_000 }, 512],
  ['a large state', { state: 1_500, free: 100_000 }, 1_500],
  ['a small disk', { state: 1_500, free: 968 }, 300],
  ['a full disk', { state: 1_500, free: 10 }, 32],
])('sizes the retained log for %s', (_name, { state, free }, retained) => {
  const budget = new DiskBudget(64 * MiB);
  budget.update([{ areas: ['log'], freeBytes: free * MiB }], state * MiB);
  expect(budget.planLogSpace({ sizeBytes: 0, reclaimableBytes: 0 }).retainedBytes).toBe(retained * MiB);
});

test("gives the space that the state's compactions need to neither the log nor a reservation", () => {
  const budget = new DiskBudget(64 * MiB);
  budget.update([{ areas: ['state', 'log'], freeBytes: 1_100 * MiB, compactionBytes: 800 * MiB }], 1_500 * MiB);
  expect(budget.planLogSpace({ sizeBytes: 0, reclaimableBytes: 0 }).retainedBytes).toBe(100 * MiB);
  expect(() => budget.reserve('a restore', 301 * MiB)).toThrow('800 MiB must stay free');
});

test('gives the space of the retained log to a reservation, but not that of held entries', () => {
  const budget = createBudget(668);
  const usage = { sizeBytes: 300 * MiB, reclaimableBytes: 300 * MiB };
  budget.planLogSpace({ ...usage, reclaimableBytes: 0 });
  expect(() => budget.reserve('a snapshot', 780 * MiB)).toThrow('not enough disk space');
  expect(budget.planLogSpace(usage)).toEqual({ retainedBytes: 300 * MiB, bytesMax: 675 * MiB });
  budget.reserve('a snapshot', 780 * MiB);
  expect(budget.planLogSpace(usage)).toEqual({ retainedBytes: 40 * MiB, bytesMax: 90 * MiB });
});

test('accounts for each file system separately', () => {
  const budget = new DiskBudget(64 * MiB);
  const measure = (logMiB: number): void =>
    budget.update([
      { areas: ['state'], freeBytes: 168 * MiB },
      { areas: ['log'], freeBytes: logMiB * MiB },
    ]);
  measure(168);
  const reservations = [budget.reserve('a snapshot', 100 * MiB), budget.reserve('the held log', 100 * MiB, 'log')];
  measure(67);
  expect(reservations.map(({ signal }) => signal.aborted)).toEqual([false, true]);
});
