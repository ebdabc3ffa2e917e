import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { hasBind, startBind } from '../../../support/bind.fixture.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { hasPebble, startPebble } from '../../../support/pebble.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { challengeName, countPebbleLines, enablePublicCa, toAccount, toZone } from './public-ca.fixture.ts';

/** Forwards TCP connections. `deliver` receives each chunk from the server, and resolves to whether it is passed on. */
async function startProxy(target: string, deliver: () => Promise<boolean>): Promise<string> {
  const [host, port] = target.split(':');
  const proxy = createServer((client) => {
    const server = connect(Number(port), host);
    client.pipe(server);
    server.on('data', (chunk) => {
      server.pause();
      void deliver().then((isPassed) => (isPassed ? client.write(chunk, () => server.resume()) : client.destroy()));
    });
    for (const socket of [client, server])
      socket.on('error', () => undefined).on('close', () => [client, server].map((one) => one.destroy()));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  await once(proxy, 'listening');
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

test('a leader that is killed after each change at the CA or in DNS leaves one certificate and no TXT value', {
  timeout: 400_000,
}, async ({ skip }) => {
  skip(!hasBind || !hasPebble, 'BIND or Pebble is not installed');
  using bind = await startBind({ 'example.com': [] });
  using pebble = await startPebble({ dnsServer: bind.server });
  await using cluster = await TestCluster.start({ nodes: 3 });
  const hasLogged = (text: string) => (): boolean => pebble.readLog().includes(text);
  const countValues = async (): Promise<number> => (await bind.listTxtValues(challengeName)).length;
  // The leader is killed before it receives the response to the request that has caused one of these.
  const changes: [name: string, hasOccurred: () => boolean | Promise<boolean>][] = [
    ['the account', hasLogged('accounts in memory')],
    ['the order', hasLogged('Added order')],
    ['the read of an authorization', hasLogged('POST /authZ/')],
    ['the addition', async () => (await countValues()) === 1],
    ['the answer', hasLogged('POST /chalZ/')],
    ['the removal', async () => (await countValues()) === 0],
    ['the finalization', hasLogged('POST /finalize-order/')],
    ['the download', hasLogged('POST /certZ/')],
  ];
  const killedAfter: string[] = [];
  let restarting: Promise<void> = Promise.resolve();
  const deliver = async (): Promise<boolean> => {
    const [name, hasOccurred] = changes[killedAfter.length] ?? [];
    if (name === undefined || !(await hasOccurred?.()) || killedAfter.includes(name)) return true;
    killedAfter.push(name);
    await restarting;
    await (await cluster.waitForLeader()).process.kill();
    restarting = cluster.start();
    return false;
  };
  const directory = new URL(pebble.directoryUrl);
  directory.host = await startProxy(directory.host, deliver);
  const zone = toZone({ server: await startProxy(bind.server, deliver) });
  await enablePublicCa(cluster.first.client, { ...toAccount(pebble), directory_url: directory.href }, zone);
  await cluster.first.client.write('public/certificates/shop/web', { names: '*.shop.example.com' });
  for (const [name] of changes) await waitUntil(() => killedAfter.includes(name), `the kill after ${name}`);

  const readVersion = (): Promise<unknown> =>
    cluster.first.client.read('public/keys/shop/web', 'data.version').catch(() => undefined);
  await expect.poll(readVersion).toBe(1);
  await restarting;
  expect(await countValues()).toBe(0);
  // The order whose response was lost stays unused.
  expect([countPebbleLines(pebble, 'Added order'), countPebbleLines(pebble, 'Issued certificate')]).toEqual([2, 1]);
});
