import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { ApiRequest, ApiResponse } from '../api-request.ts';
import { classifyRequest } from '../classify-request.ts';
import { deferredRequestsPerTokenMax, waitingRequestsMax } from './limits.ts';
import { windowSlotsMin } from './request-queue.ts';
import { VirtualEventLoop } from './event-loop.fixture.ts';
import { TurnScheduler, turnBudgets } from './turn-scheduler.ts';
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

test('lets a limited number of requests wait on request, in order, and sheds the others of a full queue', async () => {
  const loop = new VirtualEventLoop();
  const shedder = new LoadShedder({
    scheduler: new TurnScheduler(loop),
    classify: ({ path }) => ({ kind: 'ordinary', isProtected: false, shareKeys: ['tenant', 'root', path] }),
    onRefused: ({ refusal }) => Promise.resolve(refusal),
  });
  const started = new Array<string>();
  const resumed = Promise.withResolvers<void>();
  const handle = async ({ path, requestId }: ApiRequest): Promise<ApiResponse> => {
    started.push(path);
    await resumed.promise;
    return { kind: 'reply', requestId, reply: {} };
  };
  const send = (path: string, count: number, values: readonly string[] = []): Promise<readonly ApiResponse[]> =>
    Promise.all(
      Array.from({ length: count }, () => shedder.run({ ...request, path, headerValues: () => values }, handle)),
    );
  const sent = Promise.all([
    send('running', windowSlotsMin),
    send('first', deferredRequestsPerTokenMax + 1, ['wait']),
    send('second', 2, ['wait']),
    send('flood', waitingRequestsMax),
  ]);
  resumed.resolve();
  let isDone = false;
  void sent.then(() => (isDone = true));
  while (!isDone) await setImmediate().then(() => loop.isIdle || loop.runTurn());
  const failures = (await sent).map((responses) => responses.filter(({ kind }) => kind === 'error').length);
  expect(failures.slice(0, 3)).toEqual([0, 1, 0]);
  expect(started.lastIndexOf('first')).toBeLessThan(started.indexOf('second'));
  expect(started.indexOf('flood')).toBeLessThan(started.indexOf('second'));
});

test("a running host's public read and another method's login do not wait behind the logins of a fleet", async () => {
  const loop = new VirtualEventLoop();
  const shedder = new LoadShedder({
    scheduler: new TurnScheduler(loop),
    classify: (one) => classifyRequest(undefined, one, 0),
    onRefused: ({ refusal }) => Promise.resolve(refusal),
  });
  const started = new Array<string>();
  const handle = async ({ path, requestId }: ApiRequest): Promise<ApiResponse> => {
    started.push(path);
    return { kind: 'reply', requestId, reply: {} };
  };
  const others = ['spiffe/trust_bundle/web', 'auth/spiffe/login'];
  const paths = [...Array<string>(1_000).fill('auth/approle/login'), ...others];
  const send = (path: string, at: number): Promise<ApiResponse> =>
    shedder.run(
      { ...request, path, remoteAddress: `127.0.${at >> 8}.${at & 255}`, headerValues: () => ['wait'] },
      handle,
    );
  let isDone = false;
  void Promise.all(paths.map(send)).then(() => (isDone = true));
  while (!isDone) await setImmediate().then(() => loop.isIdle || loop.runTurn());
  expect(started).toHaveLength(paths.length);
  expect(started.slice(windowSlotsMin, windowSlotsMin + 4)).toEqual(expect.arrayContaining(others));
});
