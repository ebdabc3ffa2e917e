import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { VirtualEventLoop } from './event-loop.fixture.ts';
import { TurnScheduler, acceptOnlyMsMax, turnBudgets, overloadedHandshakeBudget } from './turn-scheduler.ts';

const kinds = ['admission', 'authenticated', 'unauthenticated', 'refusal', 'handshake'] as const;

test.each(['refusal', 'handshake'])(
  'serves every kind in each turn within its budget, without a %s',
  async (omitted) => {
    const group = fc.record({ count: fc.nat(600), costMs: fc.constantFrom(0, 0.25, 3, 50) });
    const independent = kinds.filter((kind) => kind !== omitted);
    await fc.assert(
      fc.property(fc.tuple(...independent.map((kind) => group.map((values) => ({ ...values, kind })))), (groups) => {
        const loop = new VirtualEventLoop();
        const scheduler = new TurnScheduler(loop);
        const turnsByKind = groups.map((): number[] => []);
        let turn = 0;
        for (const [at, { kind, count, costMs }] of groups.entries()) {
          const task = (): void => {
            loop.timeMs += costMs;
            turnsByKind[at]?.push(turn);
          };
          for (let added = 0; added < count; added++) scheduler.add(kind, 'client', task);
        }
        for (; !loop.isIdle; turn++) loop.runTurn();
        const expected = groups.map(({ kind, count, costMs }) => {
          const perTurn = Math.min(turnBudgets[kind].tasks, Math.ceil(turnBudgets[kind].ms / costMs) || 1);
          return Array.from({ length: count }, (_, at) => Math.floor(at / perTurn));
        });
        expect(turnsByKind).toEqual(expected);
      }),
    );
  },
);

test.each([
  ['authenticated', 0.5, 40],
  ['authenticated', 0.01, 100],
  ['unauthenticated', 0.5, 5],
] as const)('runs %s handlers with %d of a CPU for %i ms', (kind, cpuShare, expectedMs) => {
  const loop = Object.assign(new VirtualEventLoop(), { cpuShare });
  const scheduler = new TurnScheduler(loop);
  for (let added = 0; added < 500; added++) scheduler.add(kind, '', () => loop.timeMs++);
  for (const turns of [1, 2]) {
    loop.runTurn();
    expect(loop.timeMs).toBe(turns * expectedMs);
  }
});

test('starts few handshakes while refusals are waiting', () => {
  const loop = new VirtualEventLoop();
  const scheduler = new TurnScheduler(loop);
  let handshakes = 0;
  for (let added = 0; added <= turnBudgets.refusal.tasks; added++) {
    scheduler.add('refusal', '', () => undefined);
    scheduler.add('handshake', '', () => handshakes++);
  }
  loop.runTurn();
  expect(handshakes).toBe(overloadedHandshakeBudget.tasks);
  loop.runTurn();
  expect(handshakes).toBe(overloadedHandshakeBudget.tasks + turnBudgets.handshake.tasks);
});

test('serves client networks in turn', () => {
  const loop = new VirtualEventLoop();
  const scheduler = new TurnScheduler(loop);
  const order: string[] = [];
  for (const network of 'aaab') scheduler.add('handshake', network, () => order.push(network));
  loop.runTurn();
  expect(order.join('')).toBe('abaa');
});

test('runs a task that a later kind has queued in the next turn', () => {
  const loop = new VirtualEventLoop();
  const scheduler = new TurnScheduler(loop);
  let runs = 0;
  scheduler.add('handshake', '', () => scheduler.add('admission', '', () => runs++));
  loop.runTurn();
  expect(runs).toBe(0);
  loop.runTurn();
  expect([runs, loop.isIdle]).toEqual([1, true]);
});

test.each(kinds)('delays %s tasks while every turn accepts a connection, but not forever', (kind) => {
  const loop = new VirtualEventLoop();
  const scheduler = new TurnScheduler(loop);
  const startsMs = new Set<number>();
  for (; loop.timeMs < 3 * (acceptOnlyMsMax + 1); loop.timeMs++) {
    scheduler.recordAccept();
    scheduler.add(kind, '', () => startsMs.add(loop.timeMs));
    loop.runTurn();
  }
  expect([...startsMs]).toEqual([1, 2, 3].map((period) => period * (acceptOnlyMsMax + 1) - 1));
});

test("counts the time of a task's promise callbacks on the real event loop", async () => {
  const scheduler = new TurnScheduler();
  let done = 0;
  const work = async (): Promise<void> => {
    for (let hop = 0; hop < 5; hop++) await Promise.resolve();
    const untilMs = performance.now() + turnBudgets.unauthenticated.ms;
    while (performance.now() < untilMs);
    done += 1;
  };
  for (let added = 0; added < 3; added++) scheduler.add('unauthenticated', '', () => void work());
  const counts: number[] = [];
  while (done < 3) counts.push(await setImmediate().then(() => done));
  expect(counts).toEqual([1, 2, 3]);
});

test('skips the work of a disconnected client', async () => {
  const scheduler = new TurnScheduler();
  const skipped = scheduler.run('authenticated', '', AbortSignal.abort(), () => Promise.resolve('begun'));
  await expect(skipped).rejects.toMatchObject({ code: 'deadline-exceeded' });
  await expect(scheduler.run('authenticated', '', undefined, () => Promise.resolve('next'))).resolves.toBe('next');
});
