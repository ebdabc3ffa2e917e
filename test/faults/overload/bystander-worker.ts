// Makes a few requests while another thread overloads the node. On that thread's event loop, they would be as late as
// its own requests, whatever the node did.
import { once } from 'node:events';
import { parentPort, workerData } from 'node:worker_threads';
import { ConnectionPool, encodeRequest } from './connection-pool.ts';
import { formatLoad, type OfferedLoad, offerLoad } from './offer-load.ts';

export interface BystanderOptions {
  readonly target: { readonly port: number; readonly ca: string };
  readonly token: string;
  readonly seconds: number;
}

export type BystanderResult = Record<'other' | 'health', { readonly summary: string; readonly isServed: boolean }>;

if (parentPort === null) throw new Error('this module must run in a worker thread');
const { target, token, seconds }: BystanderOptions = workerData;
const established = new ConnectionPool({ ...target, mode: 'reused', localAddress: '127.0.0.2' });
const probes = new ConnectionPool({ ...target, mode: 'new', localAddress: '127.0.0.3' });
const lookUp = encodeRequest('auth/token/lookup-self', token);
await established.open(32, lookUp);
parentPort.postMessage('ready', []);
await once(parentPort, 'message');
const [other, health] = await Promise.all([
  offerLoad(() => established.send(lookUp), 10, seconds),
  offerLoad(() => probes.send(encodeRequest('sys/health?standbyok=true', '')), 2, seconds),
]);
established.close();
parentPort.postMessage({ other: summarize(other), health: summarize(health) } satisfies BystanderResult, []);

function summarize(load: OfferedLoad): BystanderResult['other'] {
  return { summary: formatLoad(load), isServed: [...load.counts.keys()].join() === 'served' };
}
