import { generateKeyPairSync } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/load', { body: { type: 'kv' } });
  await node.call('POST', 'sys/mounts/transit', { body: { type: 'transit' } });
  await node.data('POST', 'sys/mounts/spiffe', { type: 'spiffe' });
  await node.data('POST', 'spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  await node.data('POST', 'spiffe/role/web', { template: '/web' });
});
afterAll(() => node.close());

const openSocket = (): Socket => connect(node.config.http.port, '127.0.0.1').setEncoding('latin1');

function encodeWrite(path: string, body: string): string {
  const headers = `Host: localhost\r\nX-Vault-Token: ${node.rootToken}\r\nContent-Length: ${body.length}`;
  return `POST /v1/${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`;
}

/**
 * Pipelines three new writes for each response, which exceeds the capacity of any machine. Stops once a write was shed
 * and `onShed` has finished. Returns the head of each response, in the order of the keys.
 */
function overload(onShed: () => Promise<void>): Promise<readonly string[]> {
  const socket = openSocket();
  const heads: string[] = [];
  let sent = 0;
  let unparsed = '';
  let phase: 'growing' | 'shedding' | 'draining' = 'growing';
  const send = (): void => void socket.write(encodeWrite(`load/${sent++}`, '{"a":"b"}'));
  return new Promise((resolve, reject) => {
    socket.on('error', reject).on('data', (chunk: string) => {
      const parts = (unparsed + chunk).split('\r\n\r\n');
      unparsed = parts.pop() ?? '';
      for (const part of parts) {
        heads.push(part.slice(part.indexOf('HTTP/1.1')));
        if (phase === 'growing' && part.includes('HTTP/1.1 503')) {
          phase = 'shedding';
          onShed().then(() => (phase = 'draining'), reject);
        }
        for (let count = 0; count < { growing: 3, shedding: 1, draining: 0 }[phase]; count++) send();
      }
      if (heads.length < sent) return;
      socket.destroy();
      resolve(heads);
    });
    send();
  });
}

test('sheds the excess writes of one token with 503, stores none of them, and serves others', async () => {
  const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
  const token: string = JSON.parse(created.text).auth.client_token;
  const public_key = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    .publicKey.export({ type: 'spki', format: 'pem' })
    .toString();
  const heads = await overload(async () => {
    const others = await Promise.all([
      node.call('GET', 'auth/token/lookup-self', { token }),
      node.call('GET', 'sys/health'),
      // These renewals have the token whose other requests are shed.
      node.call('POST', 'auth/token/renew', { body: { token } }),
      node.call('POST', 'spiffe/role/web/mintx509', { body: { public_key } }),
    ]);
    expect(others.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
    expect((await node.call('POST', 'sys/containment/contain', { body: { principal: token } })).status).toBe(200);
    expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).not.toBe(200);
  });
  const shed = heads.filter((head) => !head.startsWith('HTTP/1.1 204'));
  for (const head of shed) expect(head).toMatch(/^HTTP\/1.1 503.*Subcode: overloaded\r\nRetry-After: 1\r/s);
  const written = heads.flatMap((head, key) => (head.startsWith('HTTP/1.1 204') ? [String(key)] : []));
  const listed = await node.call('GET', 'load?list=true');
  expect(JSON.parse(listed.text).data.keys.toSorted()).toEqual(written.toSorted());
  expect((await node.call('GET', 'sys/metrics')).text).toContain(`\nlockstep_requests_shed_total ${shed.length}\n`);
  expect((await node.call('GET', 'sys/diagnostics')).text).toMatch(/"seconds_since_shedding":\d/);
});

test('stores nothing for a client that has disconnected', async () => {
  const socket = openSocket();
  socket.write(encodeWrite('transit/keys/abandoned', '{"type":"rsa-4096"}'), () => socket.destroy());
  await expect.poll(() => node.audited).toContain('the client has disconnected');
  expect((await node.call('GET', 'transit/keys/abandoned')).status).toBe(404);
});
