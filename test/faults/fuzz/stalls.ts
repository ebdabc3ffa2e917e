import { createReadStream, statSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { batchBytesMax, batchItemsMax } from '@lockstep/server/listeners/limits';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';

/**
 * The most CPU time that one request may use on the main thread without yielding. docs/reference/security.md states
 * both limits.
 */
export const stallCpuMsMax = 250;
/** The same limit for full batches. One turn can then have a handler, a dry run and a step of apply. */
export const batchStallCpuMsMax = 500;

/** Node.js arguments with which a node logs its stalls. */
export const stallProbeArguments: readonly string[] = ['--import', new URL('./stall-probe.ts', import.meta.url).href];

/** Returns a function that reads the node's longest stall since its previous call, in milliseconds of CPU time. */
export function watchStalls(node: TestNode): () => Promise<number> {
  let offset = statSync(node.logFile).size;
  return async () => {
    // The node logs a stall in its next turn, which this request awaits.
    await node.call('GET', 'sys/health');
    const log = await buffer(createReadStream(node.logFile, { start: offset }));
    const stalls = [...log.toString('latin1').matchAll(/"event":"stall","cpuMs":(\d+)/g)];
    offset += log.length;
    return Math.max(0, ...stalls.map(([, cpuMs]) => Number(cpuMs)));
  };
}

export interface BatchedRequest {
  readonly method: string;
  /** `{n}` stands for the request's position in the batch. */
  readonly path: string;
  readonly body?: JsonFields | undefined;
  readonly token?: string | undefined;
  readonly timeoutSeconds: number;
}

/** Sends as many copies of a request as fit in a batch, and returns their statuses. */
export async function sendFullBatch(node: TestNode, request: BatchedRequest): Promise<readonly number[]> {
  const { method, path, body, token = node.rootToken, timeoutSeconds } = request;
  const headers = {
    'X-Vault-Token': token,
    'X-Lockstep-Timeout': `${timeoutSeconds}s`,
    ...(method === 'PATCH' && { 'Content-Type': 'application/merge-patch+json' }),
  };
  const requests = Array.from({ length: batchItemsMax }, (_, at) => ({
    method,
    path: `/v1/${path.replace('{n}', String(at))}`,
    headers,
    body: JSON.stringify(body),
  }));
  while (Buffer.byteLength(JSON.stringify({ requests })) > batchBytesMax) requests.pop();
  const { status, text } = await node.call('POST', 'sys/batch', {
    token: '',
    headers: { 'Content-Type': 'application/json' },
    body: { requests },
    withinMs: 120_000,
  });
  if (status !== 200) throw new Error(`a batch of ${method} ${path} returned ${status}: ${text}`);
  return [...text.matchAll(/^\{"index":\d+,"status":(\d+)/gm)].map(([, code]) => Number(code));
}
