import { randomBytes } from 'node:crypto';
import { defineHttp, get, list, type OperationRequest, post } from '../http-operation.ts';
import type { MeasuredServer } from '../measured-server.ts';
import type { Operation } from '../operation.ts';

export const smallSecret: { readonly password: string } = { password: randomBytes(192).toString('base64') };
const large = { password: randomBytes(375_000).toString('base64') };
const wide = Object.fromEntries(Array.from({ length: 400 }, (_, n) => [`field${n}`, `value of field ${n}`]));
const manyKeysCount = 10_000;

export const readSecret = (n: number): OperationRequest => get(`kv2/data/few/${n % 20}`);
export const writeSecret = (n: number): OperationRequest =>
  post(`kv2/data/written/${n % 200}`, { data: { ...smallSecret, n } });

/** The read and the write that warm a server up before the first row. */
export const warmUpOperations: readonly Operation[] = [
  defineHttp({ name: 'kv2-read', count: 1_000, setUp: mountKv2, request: readSecret, expect: smallSecret.password }),
  defineHttp({ name: 'kv2-write', count: 400, setUp: mountKv2, request: writeSecret, expect: '"version"' }),
];

export const kvOperations: readonly Operation[] = [
  ...warmUpOperations,
  defineHttp({
    name: 'kv2-read-missing',
    count: 1_000,
    setUp: mountKv2,
    request: (n) => get(`kv2/data/missing/${n}`),
    expect: 404,
  }),
  defineHttp({
    name: 'kv2-read-400-fields',
    count: 150,
    setUp: mountKv2,
    request: () => get('kv2/data/wide'),
    expect: 'field399',
  }),
  defineHttp({
    name: 'kv2-read-500kb',
    count: 40,
    setUp: mountKv2,
    request: () => get('kv2/data/large'),
    expect: '"password"',
  }),
  defineHttp({
    name: 'kv2-write-500kb',
    count: 24,
    setUp: mountKv2,
    request: (n) => post('kv2/data/written-large', { data: { ...large, n } }),
    expect: '"version"',
  }),
  defineHttp({
    name: 'kv2-patch',
    count: 400,
    setUp: mountKv2,
    request: (n) => ({ method: 'PATCH', path: 'kv2/data/patched', data: { data: { n } } }),
    expect: '"version"',
  }),
  defineHttp({
    name: 'kv2-metadata-read',
    count: 1_000,
    setUp: mountKv2,
    request: () => get('kv2/metadata/few/0'),
    expect: '"versions"',
  }),
  defineHttp({
    name: 'kv2-list-20',
    count: 1_000,
    setUp: mountKv2,
    request: () => list('kv2/metadata/few'),
    expect: '"19"',
  }),
  defineHttp({
    name: 'kv2-list-verb',
    count: 1_000,
    setUp: mountKv2,
    request: () => ({ method: 'LIST', path: 'kv2/metadata/few' }),
    expect: '"19"',
  }),
  defineHttp({
    name: 'kv2-list-10000',
    count: 12,
    setUp: writeManyKeys,
    request: () => list('kv2/metadata/many'),
    expect: '"9999"',
  }),
  defineHttp({
    name: 'kv2-read-among-10000',
    count: 1_000,
    setUp: writeManyKeys,
    // A prime step visits every key before it repeats one.
    request: (n) => get(`kv2/data/many/${(n * 7_919) % manyKeysCount}`),
    expect: smallSecret.password,
  }),
  defineHttp({
    name: 'kv2-delete',
    count: 300,
    setUp: async (server, total) => {
      await server.provide(mountKv2);
      await server.fill(total, (admin, n) => admin.request('POST', `kv2/data/deleted/${n}`, { data: smallSecret }));
    },
    request: (n) => ({ method: 'DELETE', path: `kv2/data/deleted/${n}` }),
    expect: 204,
  }),
  defineHttp({
    name: 'kv1-read',
    count: 1_000,
    setUp: mountKv1,
    request: () => get('kv1/small'),
    expect: smallSecret.password,
  }),
  defineHttp({
    name: 'kv1-write',
    count: 400,
    setUp: mountKv1,
    request: (n) => post(`kv1/written/${n % 200}`, { ...smallSecret, n }),
    expect: 204,
  }),
  defineHttp({
    name: 'cubbyhole-write',
    count: 400,
    request: (n) => post(`cubbyhole/${n % 20}`, { ...smallSecret, n }),
    expect: 204,
  }),
  defineHttp({
    name: 'cubbyhole-read',
    count: 1_000,
    setUp: async (server) => {
      await server.withAdmin((admin) => admin.request('POST', 'cubbyhole/small', smallSecret), server.token);
    },
    request: () => get('cubbyhole/small'),
    expect: smallSecret.password,
  }),
];

export async function mountKv2(server: MeasuredServer): Promise<void> {
  await server.write('sys/mounts/kv2', { type: 'kv', options: { version: '2' } });
  // OpenBao briefly rejects requests while a new mount upgrades to version 2.
  await server.withAdmin((admin) => admin.requestWithRetry('POST', 'kv2/data/patched', { data: smallSecret }));
  await server.write('kv2/data/wide', { data: wide });
  await server.write('kv2/data/large', { data: large });
  await server.fill(20, (admin, n) => admin.request('POST', `kv2/data/few/${n}`, { data: smallSecret }));
}

export async function writeManyKeys(server: MeasuredServer): Promise<void> {
  await server.provide(mountKv2);
  await server.fill(manyKeysCount, (admin, n) => admin.request('POST', `kv2/data/many/${n}`, { data: smallSecret }));
}

async function mountKv1(server: MeasuredServer): Promise<void> {
  await server.write('sys/mounts/kv1', { type: 'kv', options: { version: '1' } });
  await server.write('kv1/small', smallSecret);
}
