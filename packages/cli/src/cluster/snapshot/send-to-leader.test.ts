import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createApiClient } from '../../connection/api.ts';
import { createTerminal } from '../../program/run-cli.fixture.ts';
import { resolveClientSettings } from '../../connection/settings.ts';
import { sendToLeader } from './send-to-leader.ts';

async function serve(body: object): Promise<string> {
  const server = createServer((_request, response) => {
    response
      .writeHead(200, { 'Content-Type': 'application/json', 'X-Lockstep-Epoch': 'c:0' })
      .end(JSON.stringify(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each([
  ['bypasses a load balancer that has selected the leader', 'ours', true, 'advertised'],
  ['keeps to a forwarded port if the advertised address belongs to another cluster', 'other', true, 'configured'],
  ['also does so if the port leads to a follower', 'other', false, 'configured'],
])('%s', async (_name, clusterId, isSelf, expected) => {
  const advertised = await serve({ name: 'advertised', cluster_id: clusterId });
  const address = await serve({ name: 'configured', cluster_id: 'ours', is_self: isSelf, leader_address: advertised });
  const api = createApiClient(resolveClientSettings({ address }, createTerminal('/nonexistent', {})));
  expect((await sendToLeader(api, (node) => node.call('write', 'a'))).data?.['name']).toBe(expected);
});

test("does not move a token from TLS to a member's plain address", () => {
  const terminal = createTerminal('/nonexistent', { LOCKSTEP_TOKEN: 'example' });
  const api = createApiClient(resolveClientSettings({ address: 'https://127.0.0.1:1' }, terminal));
  expect(api.atMember('https://127.0.0.1:2').hasToken).toBe(true);
  expect(() => api.atMember('http://127.0.0.1:2')).toThrow('does not use TLS');
});
