import { once } from 'node:events';
import { createServer } from 'node:https';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { expect, onTestFinished, test } from 'vitest';
import { keyExchangeGroup, restrictKeyExchange } from './key-exchange.ts';
import { FailureCounts, HttpSender } from './vault/sender.ts';

test.each([
  [keyExchangeGroup, 'applied'],
  ['X25519MLKEM768:P-256:P-384:P-521', 'refused'],
])('a request to a server with the groups %s is %s', async (ecdhCurve, outcome) => {
  restrictKeyExchange();
  const ca = await createDevCa({ nowMs: Date.now() });
  const { certificatePem: cert, privateKeyPem: key } = await ca.issue({ name: 'server', host: '127.0.0.1' });
  const server = createServer({ cert, key, ecdhCurve }, (_request, response) => response.end()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = server.address();
  const addresses = [`https://127.0.0.1:${typeof address === 'object' ? address?.port : address}`];
  const sender = new HttpSender(
    { name: 'server', addresses, ca: ca.certificatePem, token: '' },
    0,
    new FailureCounts(),
  );
  expect(await sender.send({ method: 'GET', path: '', token: '', closesConnection: true })).toBe(outcome);
});
