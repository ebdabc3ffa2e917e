// A request that a leader has started early begins again if that leadership ends. See docs/design/early-start.md.
import { randomUUID } from 'node:crypto';
import { Term } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import type { ApiRequest, ApiResponse } from '@lockstep/server/request/api-request';
import { handleRequest } from '@lockstep/server/request/handle-request';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

const node = await startTestNode();
afterAll(() => node.close());

test('writes a response line for each request line of an implied request', async () => {
  await node.data('POST', 'sys/mounts/implied', { type: 'kv-v2' });
  await node.data('POST', 'implied/data/a', { data: { key: 'value' } });
  const linesBefore = readAuditLines().length;

  const response = await writeInEndedTerm('implied/copy/a', { to: 'b' });

  expect(response).toMatchObject({ kind: 'reply' });
  const lines = readAuditLines().slice(linesBefore);
  const answered = new Set(lines.filter(({ type }) => type === 'response').map(({ request }) => request?.id));
  const unanswered = lines.filter(({ type, request }) => type === 'request' && !answered.has(request?.id));
  expect(unanswered.map(({ request }) => request?.path)).toEqual([]);
});

test('charges a rate limit quota once', async () => {
  await node.data('POST', 'sys/mounts/limited', { type: 'kv' });
  await node.data('POST', 'sys/quotas/rate-limit/limited', { path: 'limited/', rate: 1, interval: '1h' });

  const response = await writeInEndedTerm('limited/a', { key: 'value' });

  expect(response.kind === 'error' ? response.code : undefined).toBeUndefined();
});

/** Sends a write whose first attempt is decided in a term that the node does not lead. */
function writeInEndedTerm(path: string, data: ApiRequest['data']): Promise<ApiResponse> {
  const real = node.runtime;
  const peekRead: Runtime['peekRead'] = () => {
    const read = real.peekRead(true);
    if (read === undefined) throw new Error('the node is not a ready leader');
    return { now: read.now, unconfirmedTerm: Term(0) };
  };
  const runtime = new Proxy(real, {
    get: (_real, name) => {
      const member: unknown = name === 'peekRead' ? peekRead : Reflect.get(real, name);
      return typeof member === 'function' ? member.bind(real) : member;
    },
  });
  return handleRequest(runtime, {
    operation: 'write',
    path,
    data,
    token: Secret.fromText(node.rootToken),
    remoteAddress: '127.0.0.1',
    transport: 'http',
    requestId: randomUUID(),
    namespace: undefined,
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    signal: new AbortController().signal,
  });
}

function readAuditLines(): readonly { type: string; request?: { id: string; path: string } }[] {
  return node.audited
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line));
}
