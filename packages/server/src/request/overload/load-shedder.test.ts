import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { ApiRequest, ApiResponse } from '../api-request.ts';
import { turnBudgets, windowSlotsMin } from './limits.ts';
import { VirtualEventLoop } from './event-loop.fixture.ts';
import { TurnScheduler } from './turn-scheduler.ts';
import { LoadShedder } from './load-shedder.ts';

const request: ApiRequest = {
  operation: 'read',
  path: 'sys/mounts',
  data: {},
  token: undefined,
  remoteAddress: '127.0.0.1',
  transport: 'http',
  requestId: 'id',
  namespace: undefined,
  idempotencyKey: undefined,
  wrapTtl: undefined,
  deadlineMs: undefined,
  signal: new AbortController().signal,
};

test('refuses a limited number of requests in each turn, until none is left', async () => {
  let refusedCount = 0;
  const refusalsPerTurnMax = turnBudgets.refusal.tasks;
  const loop = new VirtualEventLoop();
  const shedder = new LoadShedder({
    scheduler: new TurnScheduler(loop),
    classify: () => ({ kind: 'ordinary', isProtected: false, shareKeys: ['token'] }),
    onRefused: ({ refusal }) => {
      refusedCount += 1;
      return Promise.resolve(refusal);
    },
  });
  const handle = (): Promise<ApiResponse> => Promise.resolve({ kind: 'reply', requestId: 'id', reply: {} });
  const abandoned = { ...request, signal: AbortSignal.abort() };
  const excessCount = 2 * refusalsPerTurnMax + 1;
  const responses = Array.from({ length: windowSlotsMin + excessCount }, () => shedder.run(abandoned, handle));
  const counts: number[] = [];
  await setImmediate();
  while (!loop.isIdle) {
    loop.runTurn();
    counts.push(refusedCount);
  }
  await Promise.all(responses);
  expect(counts).toEqual([refusalsPerTurnMax, 2 * refusalsPerTurnMax, excessCount]);
});
