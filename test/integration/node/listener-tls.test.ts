import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readTestConfig } from '@lockstep/server/node/config/config.fixture';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
});
afterAll(() => node.close());

async function handshake(to: TestNode, options: ConnectionOptions): Promise<TLSSocket> {
  const port = Number(new URL(to.http).port);
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options });
  try {
    await once(socket, 'secureConnect');
  } finally {
    onTestFinished(() => void socket.destroy());
  }
  return socket;
}

// vault-java-driver supports at most TLS 1.2 when it is given a CA certificate.
test('the HTTP listener accepts TLS 1.2 and prefers 1.3', async () => {
  expect((await handshake(node, { maxVersion: 'TLSv1.2' })).getProtocol()).toBe('TLSv1.2');
  expect((await handshake(node, {})).getProtocol()).toBe('TLSv1.3');
});

test.each<[string, ConnectionOptions]>([
  ['TLS 1.1', { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'ALL:@SECLEVEL=0' }],
  ['every cipher without authenticated encryption', { maxVersion: 'TLSv1.2', ciphers: 'ALL:!AESGCM:!CHACHA20' }],
])('rejects %s', async (_, options) => {
  await expect(handshake(node, options)).rejects.toThrow(/alert (protocol version|handshake failure)/);
});

test('rejects renegotiation', async () => {
  const socket = await handshake(node, { maxVersion: 'TLSv1.2' });
  const outcome = await new Promise((resolve) => {
    socket.on('error', resolve).resume().renegotiate({}, resolve);
  });
  expect(String(outcome)).toContain('no renegotiation');
});

test('tls_min_version tls13 refuses TLS 1.2', async () => {
  const { configFile } = node;
  const written = { ...JSON.parse(readFileSync(configFile, 'utf8')).http, tls_min_version: 'tls13' };
  const { http } = readTestConfig({ http: written }, configFile);
  const strict = await startTestNode({
    hasTls: true,
    change: (config) => ({ ...config, http: { ...http, port: config.http.port, tls: config.http.tls } }),
  });
  onTestFinished(() => strict.close());
  await expect(handshake(strict, { maxVersion: 'TLSv1.2' })).rejects.toThrow('alert protocol version');
});

test("tls_min_version is checked, and applies to the node's own certificate too", () => {
  const read = (name: 'http' | 'grpc', version: string) =>
    readTestConfig({ [name]: { address: '127.0.0.1:1', tls_min_version: version } })[name];
  expect(read('http', 'tls13').requiresTls13).toBe(true);
  expect(read('http', 'tls12').requiresTls13).toBe(false);
  expect(() => read('http', 'tls11')).toThrow('http.tls_min_version must be tls12 or tls13');
  expect(() => read('grpc', 'tls12')).toThrow('grpc.tls_min_version must be tls13');
});
