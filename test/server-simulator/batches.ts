// Sends requests through the HTTP listener's batch code, without a socket.
import assert from 'node:assert/strict';
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { buildListQuery, buildRequestTarget } from '@lockstep/client/http-client';
import { parseItemHeaders } from '@lockstep/server/listeners/batch';
import { type HttpBatch, parseHttpBatch, serveHttpBatch } from '@lockstep/server/listeners/http/http-batch';
import type { HttpReply } from '@lockstep/server/listeners/http/http-reply';
import type { ApiListenerHooks } from '@lockstep/server/node/api-listeners';
import type { ApiRequest } from '@lockstep/server/request/api-request';
import { loop, sleep, type VirtualProcess } from './platform/virtual-time.ts';

/** Adds a call to the next batch from an address to a node. The caller handles the death of the node's process. */
export type BatchCollector = (address: string, call: BatchedCall) => Promise<void>;

interface BatchedCall {
  readonly item: object;
  readonly requestId: string;
  readonly resolve: (reply: HttpReply) => void;
}

/** Time for which a batch collects requests, as an agent's does. */
const collectMs = 5;
/** With `itemBytesMax`, this keeps a batch within the listener's limit. */
const callsMax = 16;
const itemBytesMax = 4_000;
const methods = { read: 'GET', list: 'GET', scan: 'GET', write: 'PUT', patch: 'PATCH', delete: 'DELETE' } as const;

/** Returns the request as an item of a batch, or undefined if an item cannot express it. */
export function toBatchItem(
  request: Pick<ApiRequest, 'operation' | 'path'> &
    Partial<Pick<ApiRequest, 'namespace' | 'idempotencyKey' | 'wrapTtl' | 'remoteAddress' | 'items'>>,
  data: object,
  token: string,
): object | undefined {
  const { operation, path, namespace, idempotencyKey, wrapTtl, items, remoteAddress: _, ...rest } = request;
  const takesBody = operation === 'write' || operation === 'patch';
  if (Object.keys(rest).length > 0 || path.includes('sys/storage/') || path.includes('..')) return undefined;
  if (!takesBody && Object.values(data).some((value) => typeof value === 'object')) return undefined;
  const item = {
    method: methods[operation],
    path: buildRequestTarget(path, takesBody ? {} : { ...data, ...buildListQuery(operation) }),
    headers: {
      'content-type': 'application/merge-patch+json',
      ...(token && (loop.random.chance(0.8) ? { 'x-vault-token': token } : { Authorization: `Bearer ${token}` })),
      'x-vault-namespace': namespace,
      'x-vault-wrap-ttl': wrapTtl,
      'idempotency-key': idempotencyKey,
    },
    body: takesBody ? JSON.stringify(items ?? data) : undefined,
  };
  return JSON.stringify(item).length > itemBytesMax ? undefined : item;
}

export function createBatchCollector(
  hooks: ApiListenerHooks,
  process: VirtualProcess & { readonly enter: <T>(run: () => T) => T },
): BatchCollector {
  const queues: { [address: string]: BatchedCall[] } = {};
  return async (address, call) => {
    const unsent = (queues[address] ??= []);
    if (unsent.push(call) === 1) await sleep(collectMs);
    else if (unsent.length < callsMax) return;
    const calls = unsent.splice(0);
    if (calls.length > 0 && !process.isDead) await process.enter(() => sendBatch(hooks, { address }, calls));
  };
}

export async function sendBatch(
  hooks: Pick<ApiListenerHooks, 'handle' | 'onRefused' | 'onFault'> & Partial<Pick<ApiListenerHooks, 'isDraining'>>,
  origin: HttpBatch['origin'],
  calls: readonly BatchedCall[],
): Promise<void> {
  const envelope = new IncomingMessage(new Socket());
  envelope.headers = { 'content-type': 'application/json' };
  // The choice draws no random number, so that it does not change the meaning of a seed.
  const heartbeats = calls.length % 2 === 1;
  const body = Buffer.from(JSON.stringify({ requests: calls.map(({ item }) => item), heartbeats }));
  const requestIds = calls.map(({ requestId }) => requestId);
  const listener = { ...hooks, stateIndex: undefined, newRequestId: () => requestIds.shift() ?? '' };
  const unanswered = new Set(calls.keys());
  if (loop.random.chance(0.02)) checkForbiddenHeaders(origin.address, body);
  await serveHttpBatch(listener, parseHttpBatch(envelope, origin, body), {
    signal: new AbortController().signal,
    reserve: () => ({ grow: () => undefined, [Symbol.dispose]: () => undefined }),
    authenticate: () => undefined,
    write: (lines, isLast, onSent) => {
      for (const line of lines) {
        if (line === '\n') {
          assert(heartbeats && unanswered.size > 0, 'a batch has a heartbeat that nobody waits for');
          assert(hooks.isDraining?.() !== true, 'an unhealthy node has sent a heartbeat');
          continue;
        }
        const { index, status, headers, body: text, body_base64: encoded } = JSON.parse(line);
        assert(unanswered.delete(index), 'a batch has two results for one request');
        calls[index]?.resolve({
          status,
          contentType: headers['content-type'],
          headers: Object.entries<string>(headers).flat(),
          body: encoded === undefined ? text : Buffer.from(encoded, 'base64'),
        });
      }
      assert.equal(isLast, unanswered.size === 0, 'a batch must end with its last result');
      onSent();
    },
  });
  assert.equal(unanswered.size, 0, 'a batch has no result for a request');
}

/** The envelope cannot describe a call, and an item cannot describe the connection (docs/reference/batches.md). */
function checkForbiddenHeaders(address: string, body: Buffer): void {
  const envelope = new IncomingMessage(new Socket());
  const name = loop.random.pick(['x-vault-token', 'x-vault-namespace', 'authorization', 'x-vault-wrap-ttl']);
  envelope.headers = { 'content-type': 'application/json', [name]: 'a' };
  assert.throws(() => parseHttpBatch(envelope, { address }, body));
  assert.throws(() =>
    parseItemHeaders({ [loop.random.pick(['X-Forwarded-For', 'Cookie', 'X-Lockstep-Console'])]: 'a' }),
  );
}
