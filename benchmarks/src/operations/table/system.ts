import { once } from 'node:events';
import { get as download } from 'node:https';
import { finished } from 'node:stream/promises';
import { defineHttp, get, post } from '../http-operation.ts';
import type { Operation } from '../operation.ts';
import { writeManyKeys } from './kv.ts';

const health = get('sys/health', '');

export const systemOperations: readonly Operation[] = [
  defineHttp({
    name: 'health',
    count: 4_000,
    request: () => health,
    expect: '"sealed":false',
    control: { work: 'health' },
  }),
  defineHttp({
    name: 'connection-new',
    count: 250,
    request: () => ({ ...health, closesConnection: true }),
    expect: '"sealed":false',
    control: { work: 'health', isNewConnection: true },
  }),
  defineHttp({
    // Lockstep issues no session tickets, so its handshake is a full one.
    name: 'connection-resumed',
    count: 250,
    request: () => ({ ...health, closesConnection: true }),
    resumes: true,
    expect: '"sealed":false',
    control: { work: 'health', isNewConnection: true },
  }),
  defineHttp({
    name: 'seal-status',
    count: 2_000,
    request: () => get('sys/seal-status', ''),
    expect: '"sealed":false',
  }),
  defineHttp({ name: 'mounts-list', count: 500, request: () => get('sys/mounts'), expect: '"cubbyhole/"' }),
  defineHttp({ name: 'random', count: 1_000, request: () => post('sys/tools/random/32'), expect: '"random_bytes"' }),
];

/** Less than a snapshot of the keys that the row writes. */
const snapshotBytesMin = 100_000;

export const snapshotOperation: Operation = {
  name: 'snapshot-save',
  count: 2,
  open: async (server) => {
    await server.provide(writeManyKeys);
    const options = { ca: server.ca, headers: { 'X-Vault-Token': server.process.rootToken }, agent: false };
    return {
      run: async () => {
        const [response] = await once(
          download(`${server.process.address}/v1/sys/storage/raft/snapshot`, options),
          'response',
        );
        let bytes = 0;
        await finished(response.on('data', (chunk: Buffer) => (bytes += chunk.length)));
        if (response.statusCode !== 200 || bytes < snapshotBytesMin)
          throw new Error(`the snapshot has status ${response.statusCode} and ${bytes} bytes`);
      },
      [Symbol.dispose]: () => undefined,
    };
  },
};
