import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { extractSnapshotArchive } from '@lockstep/storage/snapshot-archive/archive';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { createApiClient } from '../../connection/api.ts';
import type { Terminal } from '../../program/terminal.ts';
import { withRestoredNode } from './temporary-node.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-aside-'));
const file = join(folder, 'a.snapshot');
const terminal: Terminal = {
  print: () => undefined,
  printError: () => undefined,
  readStdin: async () => '',
  promptHidden: undefined,
  environment: {},
  homeDirectory: folder,
};
/**
 * HTTP server that stands in for all external systems. It does not respond during setup, so that the snapshot contains
 * an undelivered webhook event.
 */
const externalServer = createServer();
let address: string;
let node: TestNode;

beforeAll(async () => {
  await once(externalServer.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(externalServer.address() as AddressInfo).port}`;
  const auditBounds = { directory: undefined, addresses: [address], allowsPrefix: false, rotation: undefined };
  node = await startTestNode({ change: (config) => ({ ...config, auditBounds }) });
  for (const [path, body] of Object.entries({
    'sys/mounts/secret': { type: 'kv' },
    'sys/events/webhooks/a': { url: `http://${address}`, secret: `whsec_${'a'.repeat(32)}` },
    'secret/a': { password: 'hush' },
    'sys/audit/socket': { type: 'socket', options: { address } },
  }))
    expect((await node.call('PUT', path, { body })).status, path).toBeLessThan(300);
  writeFileSync(file, (await node.call('GET', 'sys/storage/raft/snapshot')).bytes);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await node.close();
  externalServer.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

test('a forced restore refuses a modified file with a correct hash, and the cluster keeps serving', async () => {
  const body = await buffer(extractSnapshotArchive(Readable.from([readFileSync(file)])));
  body.fill(0, body.length - 100, body.length - 80);
  createHash('sha256')
    .update(body.subarray(0, -32))
    .digest()
    .copy(body, body.length - 32);
  const response = await node.call('POST', 'sys/storage/raft/snapshot-force', { body });
  expect([response.status, response.text]).toEqual([400, expect.stringContaining('was modified')]);
  expect((await node.call('GET', 'secret/a')).text).toContain('hush');
});

test('the temporary node serves only this process, connects to nothing, and leaves nothing', async () => {
  await node.stop();
  // Make one request to flush any pending connections from the stopped node. They must not be included in the count
  // below.
  externalServer.on('request', (_request, response) => response.end());
  await fetch(`http://${address}`);
  let connections = 0;
  externalServer.on('connection', () => connections++);
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://${address}`);
  const opener = { by: 'seals', configFile: node.configFile } as const;
  const left = await withRestoredNode(terminal, { file, opener }, async (settings) => {
    const api = createApiClient(settings);
    expect((await api.call('read', 'secret/a')).data).toEqual({ password: 'hush' });
    expect((await api.call('read', 'sys/events/webhooks/a')).data).toMatchObject({ state: 'paused' });
    // The temporary node must reject tokens stored in the snapshot, because they may have been revoked since it was
    // saved.
    await expect(api.withToken(node.rootToken).call('read', 'secret/a')).rejects.toMatchObject({ status: 403 });
    await expect(api.withToken(undefined).call('read', 'sys/init')).rejects.toMatchObject({ status: 403 });
    return { api, identity: dirname(settings.caFile ?? '') };
  });
  expect([connections, existsSync(left.identity)]).toEqual([0, false]);
  await expect(left.api.call('read', 'sys/health')).rejects.toMatchObject({ status: undefined });
});

test.each(['SIGINT', 'SIGTERM'] as const)('%s deletes the temporary folder', async (signal) => {
  const script = `const { withTemporaryFolder } = await import('./temporary-folder.ts');
    await withTemporaryFolder('lockstep-signal-', (path) => new Promise(() => { process.stdin.resume(); console.log(path); }));`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], { cwd: import.meta.dirname });
  const path = String(await once(child.stdout, 'data')).trim();
  expect(existsSync(path)).toBe(true);
  child.kill(signal);
  await once(child, 'exit');
  expect(existsSync(path)).toBe(false);
});
