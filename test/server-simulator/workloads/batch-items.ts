// Invariant: the handler receives the same request from a batch item as from a single request, in every property.
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { Secret } from '@lockstep/contract/secret';
import { parseRequestFields, parseRequestHead } from '@lockstep/server/listeners/http/http-request';
import { sendBatch } from '../batches.ts';
import type { Workload } from '../workload.ts';
import type { World } from '../world.ts';

type Item = readonly [method: string, path: string, headers: { [name: string]: string }, body?: string];

const origin = { address: '127.0.0.2', port: 1_234, forwardedChain: [Buffer.from('leaf'), Buffer.from('issuer')] };
const items: readonly Item[] = [
  [
    'PUT',
    '/v1/a',
    { 'x-vault-token': 'a', 'x-vault-namespace': 'b', 'x-vault-wrap-ttl': '1m' },
    '{"a":[1.10,18446744073709551615,"é😀"]}',
  ],
  [
    'PATCH',
    '/v1/A%20b',
    { 'content-type': 'application/merge-patch+json', 'idempotency-key': 'A' },
    '{"a":null,"b":1e3}',
  ],
  ['POST', '/v1/a', { 'content-type': 'application/x-www-form-urlencoded', authorization: 'Bearer B' }, 'a=b+c&d=%26'],
  ['POST', '/v1/a', { 'content-type': 'application/ocsp-request' }, ' a\n'],
  ['GET', '/v1/a?version=2&b=%2B', { 'if-none-match': '"A"', 'x-lockstep-timeout': '5s' }],
  ['LIST', '/v1/a/?after=b', {}],
  ['DELETE', '/v1/a', {}, '{"a":1}'],
];

export const workload: Workload = { isAlways: true, setUp: async (world) => ({ check: () => compareItems(world) }) };

async function compareItems({ fail }: World): Promise<void> {
  const received = new Map<string, object>();
  const handle = async (request: { requestId: string }) => {
    received.set(request.requestId, request);
    return { kind: 'flat', status: 200, body: {} } as const;
  };
  const calls = items.map(([method, path, headers, body], at) => ({
    item: { method, path, headers, body },
    requestId: `${at}`,
    resolve: () => undefined,
  }));
  const onRefused = () => Promise.reject(new Error('the batch refused a valid item'));
  await sendBatch({ handle, onRefused, onFault: (error) => fail('batch-item/fault', String(error)) }, origin, calls);
  for (const [at, item] of items.entries()) {
    const evaluate = (value: unknown): unknown => {
      if (value instanceof Secret) return value.revealText();
      return typeof value === 'function' ? ['accept', ...Object.keys(item[2])].map((name) => value(name)) : value;
    };
    for (const [name, value] of Object.entries(parseAlone(item)))
      if (!isDeepStrictEqual(evaluate(Object(received.get(`${at}`))[name]), evaluate(value)))
        fail(`batch-item/${name}`, JSON.stringify(item));
  }
}

function parseAlone([method, url, headers, text = '']: Item): object {
  const headersDistinct = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, [value]]));
  const request = Object.assign(new IncomingMessage(new Socket()), { method, url, headers, headersDistinct });
  const head = parseRequestHead(request, origin);
  const body = Buffer.from(text);
  return { ...head.known, ...parseRequestFields(head, body), rawBody: head.isRaw ? body : undefined };
}
