import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

// Tests audit devices enabled through the API, on a node whose configuration allows them.
let node: TestNode;
let directory: string;
let collector: Server;
let address: string;
let collected = '';
const sockets = new Set<Socket>();

beforeAll(async () => {
  collector = createServer((socket) => sockets.add(socket.on('data', (chunk) => (collected += String(chunk)))));
  await new Promise<void>((resolve) => collector.listen(0, '127.0.0.1', resolve));
  address = `127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const allowApiDevices = (config: NodeConfig): NodeConfig => {
    directory = join(dirname(config.dataDirectory), 'devices');
    mkdirSync(directory);
    const auditBounds = { directory, addresses: [address, '127.0.0.1:1'], allowsPrefix: false, rotation: undefined };
    return { ...config, auditBounds };
  };
  node = await startTestNode({ change: allowApiDevices });
});
afterAll(async () => {
  await node.close();
  for (const socket of sockets) socket.destroy();
  collector.close();
});

const enable = async (name: string, type: string, options: { readonly [name: string]: string }): Promise<string> => {
  const { status, body } = await node.call('POST', `sys/audit/${name}`, { body: { type, options } });
  return status === 204 ? 'enabled' : `${status} ${String(body['errors'])}`;
};

test('rejects a disallowed or unwritable device without storing it', async () => {
  const outside = join(dirname(directory), 'x.log');
  symlinkSync(outside, join(directory, 'link'));
  writeFileSync(join(directory, 'script'), '#!/bin/sh\n', { mode: 0o600 });
  spawnSync('mkfifo', [join(directory, 'pipe')]);
  const refused: readonly (readonly [type: string, options: { readonly [name: string]: string }, says: RegExp])[] = [
    ['file', { file_path: outside }, /file_path must be a file directly in/],
    ['file', { file_path: `${directory}/../x.log` }, /file_path must be a file directly in/],
    ['file', { file_path: `${directory}/.hidden` }, /file_path must be a file directly in/],
    ['file', { file_path: `${directory}/link` }, /is a symbolic link/],
    ['file', { file_path: `${directory}/pipe` }, /file_path must name a regular file/],
    ['file', { file_path: `${directory}/script` }, /must name a new file, or one that an audit device has written/],
    ['file', { file_path: `${directory}/a`, mode: '0755' }, /not executable/],
    ['file', { file_path: `${directory}/a`, prefix: '#!/bin/sh ' }, /prefix is not allowed by audit_by_api/],
    ['file', { file_path: `${directory}/a`, log_raw: 'true' }, /log_raw is not supported/],
    ['socket', { address: '127.0.0.2:514' }, /addresses in this node's configuration does not name 127\.0\.0\.2:514/],
    ['http', { uri: 'http://127.0.0.2/latest' }, /does not name 127\.0\.0\.2:80/],
    ['socket', { address: '127.0.0.1:1' }, /audit backend failed test message: .*ECONNREFUSED/],
    ['fax', {}, /unknown backend type: "fax"/],
  ];
  for (const [type, options, expectedMessage] of refused)
    expect(await enable('x', type, options)).toMatch(expectedMessage);
  expect(Object.keys((await node.call('GET', 'sys/audit')).body['data'] as object)).toEqual(['file/']);
});

test('an enabled device receives every line until it is disabled, across restarts', async () => {
  const file = join(directory, 'second.log');
  expect(await enable('second', 'file', { file_path: file, hmac_accessor: 'false' })).toBe('enabled');
  expect(await enable('siem', 'socket', { address })).toBe('enabled');
  expect(await enable('second', 'file', { file_path: file })).toMatch(/path already in use/);
  const accessor = String(
    ((await node.call('GET', 'auth/token/lookup-self')).body['data'] as { accessor: string }).accessor,
  );
  // Poll for the audit line. The server responds as soon as one audit device has written it, and other devices may lag.
  await expect.poll(() => readFileSync(file, 'utf8')).toContain(`"accessor":"${accessor}"`);
  expect(node.audited).not.toContain(accessor);
  await expect.poll(() => collected).toMatch(/"path":"auth\/token\/lookup-self"[^\n]*"response"/);
  await node.stop();
  await node.start();
  await node.call('GET', 'sys/policies/acl/after-restart');
  await expect.poll(() => readFileSync(file, 'utf8')).toContain('after-restart');
  await expect.poll(() => collected).toContain('after-restart');
  expect((await node.call('DELETE', 'sys/audit/second')).status).toBe(204);
  await node.call('GET', 'sys/policies/acl/after-disabling');
  expect(readFileSync(file, 'utf8')).not.toContain('after-disabling');
  expect(await verifyAuditTrail([file])).toMatchObject({ problemCount: 0, runs: [{}, {}] });
});

test('a hung device does not block requests', async () => {
  for (const socket of sockets) socket.pause();
  // Field names are not hashed, so long names produce long lines.
  const body = Object.fromEntries(Array.from({ length: 900 }, (_, n) => [`${'x'.repeat(200)}${n}`, n]));
  await node.call('POST', 'sys/mounts/kv', { body: { type: 'kv' } });
  // Write enough to fill the socket buffers.
  for (let n = 0; n < 40; n++) expect((await node.call('POST', `kv/${n}`, { body })).status).toBe(204);
  for (const socket of sockets) socket.resume();
});

test('logs the configured headers and always hashes credentials', async () => {
  await node.call('POST', 'sys/config/auditing/request-headers/X-Ticket', { body: {} });
  await node.call('POST', 'sys/config/auditing/request-headers/X-Secret', { body: { hmac: true } });
  await node.call('POST', 'sys/config/auditing/request-headers/X-Vault-Token', { body: {} });
  const { body } = await node.call('GET', 'sys/config/auditing/request-headers');
  expect((body['data'] as { headers: object }).headers).toEqual({
    'x-ticket': { hmac: false },
    'x-secret': { hmac: true },
    'x-vault-token': { hmac: true },
  });
  const before = node.audited.length;
  await node.call('GET', 'auth/token/lookup-self', { headers: { 'X-Ticket': 'OPS-7', 'X-Secret': 'hunter2' } });
  // Poll for the audit line. The server responds as soon as one audit device has written it, and this file may lag.
  const findLine = (): string | undefined => /^.*lookup-self.*\n/m.exec(node.audited.slice(before))?.[0];
  const line = await waitUntil(findLine);
  expect(JSON.parse(line).request.headers).toEqual({
    'x-ticket': ['OPS-7'],
    'x-secret': [expect.stringMatching(/^hmac-sha256:/)],
    'x-vault-token': [expect.stringMatching(/^hmac-sha256:/)],
  });
});
