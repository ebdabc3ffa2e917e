import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls, createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { VirtualEventLoop } from '../request/overload/event-loop.fixture.ts';
import { TurnScheduler } from '../request/overload/turn-scheduler.ts';
import { ConnectionTracker, rejectAllTokens } from './connection-tracker.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { bindServer } from './port-sharing.ts';
import { testCertificate } from './test-certificate.fixture.ts';

/** Returns OpenSSL's ClientHello, divided into two records. */
async function splitClientHello(): Promise<readonly [Buffer, Buffer]> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const client = connectTls({ socket: new Duplex({ read: () => undefined, write: resolve }) });
  const message = (await promise).subarray(5);
  client.destroy();
  const toRecord = (part: Buffer) => Buffer.from([22, 3, 1, part.length >> 8, part.length & 255, ...part]);
  return [toRecord(message.subarray(0, 50)), toRecord(message.subarray(50))];
}

test('OpenSSL answers a ClientHello in two records only in a turn of the scheduler', async () => {
  const [first, second] = await splitClientHello();
  const loop = new VirtualEventLoop();
  const tracker = new ConnectionTracker(rejectAllTokens, { connectionsMax: 8, unauthenticatedMax: 8 });
  const server = createServer(testCertificate);
  tracker.watch(
    server,
    new HandshakeQueue({ scheduler: new TurnScheduler(loop), nowMs: loop.nowMs, onShed: () => {} }),
  );
  const client = connect(await bindServer(server, { host: '127.0.0.1', port: 0 }), '127.0.0.1');
  onTestFinished(() => {
    client.destroy();
    tracker.closeAll();
    server.close();
  });
  client.write(first);
  const [accepted] = await once(server, 'connection');
  await expect.poll(() => accepted.bytesRead).toBe(first.length);
  while (!loop.isIdle) loop.runTurn();
  client.write(second);
  await expect.poll(() => !loop.isIdle || client.bytesRead > 0).toBe(true);
  expect(client.bytesRead).toBe(0);
  loop.runTurn();
  const [response] = await once(client, 'data');
  const handshake = 22;
  const serverHello = 2;
  expect([response[0], response[5]]).toEqual([handshake, serverHello]);
});
