import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { acceptOnlyMsMax } from '../../limits.ts';
import { recordAcceptedConnection } from '../../offload/accept-priority.ts';
import type { ApiRequest, ApiResponse } from '../api-request.ts';
import { refusalsPerTurnMax, windowSlotsMin } from './limits.ts';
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

test('the queue waits while a connection is accepted in every turn, but not forever', async () => {
  const shedder = new LoadShedder({
    classify: () => ({ isPriority: false, shareKeys: ['token'] }),
    onRefused: ({ refusal }) => Promise.resolve(refusal),
  });
  const response: ApiResponse = { kind: 'reply', requestId: 'id', reply: {} };
  let startedCount = 0;
  const handle = (): Promise<ApiResponse> => {
    startedCount += 1;
    return Promise.resolve(response);
  };
  const responses = Array.from({ length: windowSlotsMin + 1 }, () => shedder.run(request, handle));
  const startMs = performance.now();
  while (startedCount < responses.length) {
    recordAcceptedConnection();
    await setImmediate();
  }
  await Promise.all(responses);
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(acceptOnlyMsMax);
});

test('refuses a limited number of requests in each turn, until none is left', async () => {
  let refusedCount = 0;
  const shedder = new LoadShedder({
    classify: () => ({ isPriority: false, shareKeys: ['token'] }),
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
  while (refusedCount < excessCount) counts.push(await setImmediate().then(() => refusedCount));
  await Promise.all(responses);
  expect(counts).toEqual([refusalsPerTurnMax, 2 * refusalsPerTurnMax, excessCount]);
});
