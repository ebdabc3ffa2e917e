// Operations through gRPC, the TypeScript client and the CLI.
import { defineCommand } from '../cli-operation.ts';
import { type ClientRow, defineClientCall } from '../client-operation.ts';
import type { Operation } from '../operation.ts';
import { mountKv2, readSecret, smallSecret, writeSecret } from './kv.ts';
import { issueCertificate, mountPki } from './pki.ts';
import { encrypt, mountTransit } from './transit.ts';

const calls: readonly ClientRow[] = [
  { name: 'kv2-read', count: 800, setUp: mountKv2, request: readSecret, expect: '"password"' },
  { name: 'kv2-write', count: 300, setUp: mountKv2, request: writeSecret, expect: '"version"' },
  { name: 'transit-encrypt', count: 600, setUp: mountTransit, request: encrypt, expect: 'vault:v1:' },
  { name: 'pki-issue', count: 250, setUp: mountPki, request: (n) => issueCertificate(n), expect: 'BEGIN CERTIFICATE' },
];

export const clientOperations: readonly Operation[] = [
  ...calls.map((row) => defineClientCall('grpc', row)),
  ...calls.map((row) => defineClientCall('client', row)),
  defineCommand({ name: 'cli-status', args: ['status'], expect: 'Sealed' }),
  defineCommand({ name: 'cli-kv-get', setUp: mountKv2, args: ['kv', 'get', 'kv2/few/0'], expect: 'password' }),
  defineCommand({
    name: 'cli-kv-put',
    setUp: mountKv2,
    args: ['kv', 'put', 'kv2/put', 'password=new'],
    expect: 'version',
  }),
  defineCommand({
    name: 'cli-run',
    setUp: mountKv2,
    args: ['run', '--env', 'SECRET=kv2/few/0#password', '--', 'printenv', 'SECRET'],
    // OpenBao has no such command. A script would read the field, and then start the program.
    openBao: { args: ['kv', 'get', '-field=password', 'kv2/few/0'] },
    expect: smallSecret.password,
  }),
  defineCommand({
    name: 'cli-completion',
    args: ['__complete', 'kv', 'g'],
    openBao: { args: [], env: { COMP_LINE: 'bao kv g' } },
    expect: 'get',
  }),
];
