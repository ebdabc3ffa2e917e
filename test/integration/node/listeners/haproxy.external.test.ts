import { randomUUID, X509Certificate } from 'node:crypto';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readTestConfig } from '@lockstep/server/node/config/config.fixture';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import {
  haproxyProgram,
  type ListenerAddresses,
  readDocumentedProxySettings,
  startHaproxy,
} from '../../../support/haproxy.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import {
  type ConnectOptions,
  createCertificate,
  openTlsSocket,
  sendRequest,
  type TestRequest,
  transports,
} from './tls-client.fixture.ts';

const { path: directory, remove } = createTemporaryFolder('lockstep-haproxy-');
afterAll(remove);
const server = createCertificate(join(directory, 'server'), 'server');
const client = createCertificate(join(directory, 'client'), 'client');
writeFileSync(join(directory, 'site.pem'), server.cert + server.key);
writeFileSync(join(directory, 'clients.pem'), client.cert);
const allowed = '127.0.0.7';
const other = '127.0.0.8';

beforeEach(({ skip }) => {
  if (haproxyProgram === undefined) skip('haproxy is not installed');
});

describe.each([
  ['PROXY version 1', 'passthrough', 'send-proxy'],
  ['PROXY version 2', 'passthrough', 'send-proxy-v2'],
  ['X-Forwarded-For', 'termination', ''],
] as const)('behind HAProxy with %s', (_, mode, keyword) => {
  const resources = new AsyncDisposableStack();
  let node: TestNode;
  let direct: ListenerAddresses;
  let balancer: ListenerAddresses;
  const boundToken = { 'x-vault-token': '' };

  afterAll(() => resources.disposeAsync());
  beforeAll(async () => {
    if (haproxyProgram === undefined) return;
    const { proxy = {} } = readTestConfig({
      http: { address: '127.0.0.1:1', ...readDocumentedProxySettings(mode) },
    }).http;
    node = await startTestNode({
      hasTls: true,
      change: (config) => ({ ...config, http: { ...config.http, proxy }, grpc: { ...config.grpc, proxy } }),
    });
    resources.defer(() => node.close());
    await node.call('POST', 'sys/auth/cert', { body: { type: 'cert' } });
    await node.call('POST', 'auth/cert/certs/client', { body: { certificate: client.cert } });
    await node.call('POST', 'auth/token/roles/bound', { body: { token_bound_cidrs: allowed } });
    const created = await node.call('POST', 'auth/token/create/bound', { body: { ttl: '1h' } });
    boundToken['x-vault-token'] = JSON.parse(created.text).auth.client_token;
    copyFileSync(node.caFile, join(directory, 'ca.pem'));
    direct = { http: `127.0.0.1:${node.config.http.port}`, grpc: `127.0.0.1:${node.config.grpc.port}` };
    // Lengthen the health check interval. It is also the check's timeout, which must not expire on a busy machine.
    const editConfig = (config: string): string =>
      config.replaceAll('send-proxy-v2', keyword).replace('inter 1s', 'inter 30s');
    balancer = resources.use(await startHaproxy({ mode, directory, nodes: [direct], editConfig }));
  });

  describe.each(transports)('over %s', (transport) => {
    const send = async (
      to: ListenerAddresses,
      localAddress: string,
      given: TestRequest & ConnectOptions,
    ): Promise<string> =>
      await sendRequest(await openTlsSocket(transport, to[transport], { localAddress, ...given }), given);
    const forged = { 'x-forwarded-for': allowed };

    test("audits the client's address", async () => {
      const path = `missing/${randomUUID()}`;
      await send(balancer, other, { path, headers: { ...forged, 'x-vault-token': node.rootToken } });
      expect(node.audited.split('\n').find((line) => line.includes(path))).toContain(`"remote_address":"${other}"`);
    });

    test('enforces CIDR bindings despite forged headers', async () => {
      const list = { operation: 'list', path: 'sys/policies/acl', headers: boundToken } as const;
      const spoofed = { ...list, headers: { ...boundToken, ...forged } };
      expect(await send(balancer, allowed, list)).toBe('ok');
      expect(await send(direct, allowed, list)).toBe('ok');
      expect(await send(balancer, other, spoofed)).toContain('permission denied');
      expect(await send(direct, other, spoofed)).toContain(
        mode === 'termination' ? 'not authorized' : 'permission denied',
      );
      const proxyHeader = `PROXY TCP4 ${allowed} 127.0.0.1 1 2\r\n`;
      await expect(send(balancer, other, { ...list, proxyHeader })).rejects.toThrow();
      if (mode === 'passthrough')
        expect(await send(direct, other, { ...list, proxyHeader })).toContain('permission denied');
    });

    test('limits the rate of each client separately', async () => {
      await node.call('POST', `sys/mounts/${transport}`, { body: { type: 'kv' } });
      await node.call('POST', `${transport}/a`, { body: { a: 'b' } });
      await node.call('POST', `sys/quotas/rate-limit/${transport}`, {
        body: { path: `${transport}/`, rate: 1, interval: '1h' },
      });
      const read = { path: `${transport}/a`, headers: { ...forged, 'x-vault-token': node.rootToken } };
      expect(await send(balancer, other, read)).toBe('ok');
      expect(await send(balancer, other, read)).toContain('rate limit');
      expect(await send(balancer, allowed, read)).toBe('ok');
    });

    test('accepts a certificate login only from the holder of the key', async () => {
      const login = { operation: 'write', path: 'auth/cert/login' } as const;
      const headers = { 'x-client-cert': new X509Certificate(client.cert).raw.toString('base64') };
      expect(await send(balancer, other, { ...login, tls: client })).toBe('ok');
      for (const to of [balancer, direct])
        expect(await send(to, other, { ...login, headers })).toContain('certificate');
      const malformed = { ...login, headers: { ...forged, 'x-client-cert': 'AAAA' } };
      expect(await send(direct, '127.0.0.1', malformed)).toContain('certificate');
    });
  });
});
