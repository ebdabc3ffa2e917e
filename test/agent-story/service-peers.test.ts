// Envoy serves a service with the certificates from its socket, and admits the clients in its file `peers`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { buildEnvoyConfig } from '../compatibility/workload-api/envoy-config.ts';
import { declareService, isReady, startHost, waitForService } from '../integration/workloads/agent/services.fixture.ts';
import { type HostMachine, prepareForServices } from '../integration/workloads/hosts/enrolled-host.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';

test("a service's peer holds a mutual TLS conversation with it, and another service is refused", async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  await prepareForServices(node);
  for (const name of ['checkout', 'reports']) await declareService(node, name, { identity: ['svid'] });
  await declareService(node, 'orders', { peers: ['checkout'] });
  await using server = await startHost(node, 'web-1', { services: ['orders'] });
  await using clients = await startHost(node, 'web-2', { services: ['checkout', 'reports'] });
  await waitForService(server, 'orders', isReady);
  for (const name of ['checkout', 'reports']) await waitForService(clients, name, isReady);
  const echo = { server: 'URI:spiffe://example.org/service/orders', reply: 'ping' };

  const first = await startEnvoy(server, 'first');
  expect(await converse(clients, 'checkout', first)).toEqual(echo);
  await expect(converse(clients, 'reports', first)).rejects.toThrow(/alert/);

  await declareService(node, 'orders', { peers: ['reports'] });
  await waitForService(server, 'orders', (status) => status.isReady && status.service?.version === 2);
  const second = await startEnvoy(server, 'second');
  expect(await converse(clients, 'reports', second)).toEqual(echo);
  await expect(converse(clients, 'checkout', second)).rejects.toThrow(/alert/);
});

/** Starts Envoy with the current peers of `orders`, and returns the path of its listener. */
async function startEnvoy(machine: HostMachine, name: string): Promise<string> {
  const listener = join(machine.folder, name);
  const peers = machine.read('run/orders/peers').trimEnd().split('\n');
  const config = buildEnvoyConfig(join(machine.folder, 'run/orders/socket'), { ROOTCA: listener }, peers);
  const envoy = spawn('envoy', [
    '--concurrency',
    '1',
    '--disable-hot-restart',
    '--config-yaml',
    JSON.stringify(config),
  ]);
  await once(envoy, 'spawn');
  onTestFinished(() => void envoy.kill());
  let log = '';
  envoy.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await expect.poll(() => log).toContain('starting workers');
  return listener;
}

/** In TLS 1.3, only a read shows that the server has accepted the client's certificate. */
async function converse(machine: HostMachine, service: string, path: string): Promise<object> {
  const [cert, key, ca] = ['svid.pem', 'svid.key', 'bundle.pem'].map((file) => machine.read(`run/${service}/${file}`));
  // An SVID has no host name. The test compares the server's SPIFFE ID instead.
  const socket = connect({ path, cert, key, ca, checkServerIdentity: () => undefined });
  try {
    await once(socket, 'secureConnect');
    const server = socket.getPeerCertificate().subjectaltname;
    const reading = once(socket, 'data');
    socket.write('ping');
    return { server, reply: String((await reading)[0]) };
  } finally {
    socket.destroy();
  }
}
