import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Secret } from '@lockstep/contract/secret';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal } from '../../program/run-cli.fixture.ts';
import { applyClusterFileOnFirstStart } from './first-start.ts';

test('sends the initial root token only to its own listener, even if another address is healthier', async () => {
  const receivers = new Set<string>();
  const start = async (name: string, health: number): Promise<string> => {
    const server = createServer(({ url = '', headers }, response) => {
      if ('x-vault-token' in headers) receivers.add(name);
      const status = url.includes('sys/health') ? health : 200;
      const isLookup = url.includes('lookup-self');
      response.writeHead(isLookup ? 403 : status, { 'Content-Type': 'application/json' });
      response.end(JSON.stringify(isLookup ? { errors: ['permission denied'] } : { sealed: false }));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  // The list stands for a name with two IP addresses, such as localhost.
  const address = `${await start('own', 503)},${await start('other', 200)}`;
  const cluster = { address, rootToken: Secret.fromText('root'), log: Object({ warn: () => undefined }) };
  await applyClusterFileOnFirstStart('unused.yaml', cluster, createTerminal('/nonexistent', {}));
  expect([...receivers]).toEqual(['own']);
});
