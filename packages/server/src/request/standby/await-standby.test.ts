import { setImmediate } from 'node:timers/promises';
import { MemoryState } from '@lockstep/contract/memory-state';
import { expect, test } from 'vitest';
import type { ApiRequest, ApiResponse } from '../api-request.ts';
import { windowSlotsMin } from '../overload/request-queue.ts';
import { LoadShedder } from '../overload/load-shedder.ts';
import { replayReply } from '../steps/commit/idempotency.ts';
import { requireKeyReplicated, warnUnlessReplicated } from './await-standby.ts';
import { TurnScheduler } from '../overload/turn-scheduler.ts';

const request: ApiRequest = {
  operation: 'write',
  path: 'auth/token/revoke',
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

test('revocations that wait for a slow standby make no other request queue', async () => {
  let queued = 0;
  const shedder = new LoadShedder({
    scheduler: new TurnScheduler(),
    classify: () => ({ kind: 'ordinary', isProtected: false, shareKeys: [String(queued++)] }),
    onRefused: ({ refusal }) => Promise.resolve(refusal),
  });
  const standby = Promise.withResolvers<readonly string[]>();
  const revoke = async ({ requestId, releaseSlot }: ApiRequest): Promise<ApiResponse> => {
    const runtime = { waitForStandby: () => standby.promise };
    return { kind: 'reply', requestId, reply: await warnUnlessReplicated(runtime, {}, Infinity, releaseSlot) };
  };
  const revocations = Array.from({ length: windowSlotsMin }, () => shedder.run(request, revoke));
  await setImmediate();
  await shedder.run(request, ({ requestId }) => Promise.resolve({ kind: 'reply', requestId, reply: {} }));
  expect(queued).toBe(0);
  standby.resolve(['west']);
  for (const response of await Promise.all(revocations))
    expect(response).toMatchObject({ reply: { warnings: [expect.stringMatching(/^not replicated: /)] } });
});

test('a request keeps its slot in a cluster without a standby', async () => {
  let isReleased = false;
  await warnUnlessReplicated({ waitForStandby: () => Promise.resolve([]) }, {}, Infinity, () => {
    isReleased = true;
  });
  await setImmediate();
  expect(isReleased).toBe(false);
});

test('the outcome of a stored key is unknown if the standby does not confirm it', async () => {
  const runtime = { state: () => new MemoryState().readable, waitForStandby: () => Promise.resolve(['west']) };
  await expect(requireKeyReplicated(runtime, 1)).rejects.toMatchObject({ code: 'outcome-unknown' });
  const replay = (reply: string): Promise<unknown> => replayReply(runtime, Object({ reply }), 1);
  await expect(replay('{"hasKeyFact":true}')).rejects.toMatchObject({ code: 'outcome-unknown' });
  expect(await replay('{"data":{}}')).toEqual({ data: {} });
});
