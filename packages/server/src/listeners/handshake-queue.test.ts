import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { VirtualEventLoop } from '../request/overload/event-loop.fixture.ts';
import { overloadIntervalMs, queueDelayTargetMs } from '../request/overload/limits.ts';
import { TurnScheduler, turnBudgets } from '../request/overload/turn-scheduler.ts';
import { ConnectionTracker, rejectAllTokens } from './connection-tracker.ts';
import { HandshakeQueue, overloadedConnectionsPerNetworkMax } from './handshake-queue.ts';
import { bindServer } from './port-sharing.ts';

const handshakeMs = turnBudgets.handshake.ms;
/** Returns a handshake record (RFC 8446, section 5.1). */
const toRecord = (...fragment: readonly number[]): number[] => [22, 3, 1, 0, fragment.length, ...fragment];
/** A message of two bytes. Both its header and its body span two records. */
const clientHello = Buffer.from([...toRecord(1, 0), ...toRecord(0, 2, 3), ...toRecord(3)]);

/** A thread on a virtual clock that starts one handshake in each turn. */
class Thread {
  readonly loop = new VirtualEventLoop();
  shedCount = 0;
  readonly queue = new HandshakeQueue({
    scheduler: new TurnScheduler(this.loop),
    nowMs: this.loop.nowMs,
    onShed: (count) => (this.shedCount += count),
  });

  connect(count: number, network: string, sentBytes = clientHello.length): Socket[] {
    const sockets = Array.from({ length: count }, () => new Socket());
    for (const socket of sockets) socket.push(clientHello.subarray(0, sentBytes));
    for (const socket of sockets) this.queue.add(socket, network, () => (this.loop.timeMs += handshakeMs));
    // A turn that accepted a connection starts nothing.
    this.loop.runTurn();
    return sockets;
  }

  overload(): this {
    while (this.shedCount === 0) {
      expect(this.loop.timeMs).toBeLessThan(5 * overloadIntervalMs);
      this.connect(10, 'flood');
      this.loop.runTurn();
    }
    this.pause(queueDelayTargetMs);
    return this;
  }

  /** Lets time pass, and then runs turns until one sheds nothing. */
  pause(ms: number): void {
    this.loop.timeMs += ms;
    for (let before = -1; before < this.shedCount; this.loop.runTurn()) before = this.shedCount;
  }
}

test('serves a burst that takes several seconds', () => {
  const thread = new Thread();
  thread.connect(800, 'fleet');
  expect(thread.queue.shedOnArrival('fleet')).toBe(false);
  while (!thread.loop.isIdle) thread.loop.runTurn();
  expect([thread.shedCount, thread.loop.timeMs]).toEqual([0, 800 * handshakeMs]);
});

test('starts no handshake for a client that has left while it waited', () => {
  const thread = new Thread();
  const sockets = thread.connect(3, 'fleet');
  sockets[1]?.push(null);
  while (!thread.loop.isIdle) thread.loop.runTurn();
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, false]);
  expect(thread.loop.timeMs).toBe(2 * handshakeMs);
});

test.each([0, 1, 6, 7, 10, 15, 20])(
  'keeps the budget of a turn when many ClientHellos continue after %i bytes',
  async (sentBytes) => {
    const thread = new Thread();
    const sockets = thread.connect(100, 'fleet', sentBytes);
    while (!thread.loop.isIdle) thread.loop.runTurn();
    expect(thread.loop.timeMs).toBe(0);
    for (const socket of sockets) socket.push(clientHello.subarray(sentBytes));
    await Promise.all(sockets.map((socket) => once(socket, 'readable')));
    thread.loop.runTurn();
    expect(thread.loop.timeMs).toBe(handshakeMs);
    while (!thread.loop.isIdle) thread.loop.runTurn();
    expect(thread.loop.timeMs).toBe(100 * handshakeMs);
    expect(sockets[0]?.read()).toEqual(clientHello);
  },
);

test.each([
  ['an empty record', toRecord()],
  ['a warning alert', [21, 3, 1, 0, 2, 1, 90]],
  ['an alert inside its ClientHello', [...toRecord(1), 21, 3, 1, 0, 2, 1, 90]],
  ['the header of an SSL 2 ClientHello', [0x80, 46, 1, 3, 3]],
  ['another handshake message', toRecord(0, 0, 0, 0)],
  ['an oversized ClientHello', toRecord(1, 1, 0, 0)],
  ['too many records', [toRecord(1, 0, 4, 0), ...Array.from({ length: 500 }, () => toRecord(0))].flat()],
])('closes a connection that sends %s, without a handshake', (_name, bytes) => {
  const thread = new Thread();
  const [socket] = thread.connect(1, 'flood', 0);
  socket?.push(Buffer.from(bytes));
  thread.loop.runTurn();
  expect([socket?.destroyed, thread.loop.timeMs]).toEqual([true, 0]);
});

test('closes a connection that ends or stays silent, without a handshake', async () => {
  const thread = new Thread();
  const sockets = thread.connect(2, 'fleet', 0);
  thread.loop.runTurn();
  sockets[0]?.push(null);
  await Promise.all(sockets.map((socket) => once(socket, 'close')));
  expect([thread.loop.isIdle, thread.loop.timeMs]).toEqual([true, 0]);
});

test('stays overloaded after it has shed the backlog of a long turn', () => {
  const thread = new Thread().overload();
  thread.connect(overloadedConnectionsPerNetworkMax, 'flood');
  thread.pause(2 * queueDelayTargetMs);
  for (let turn = 0; turn < 16; turn++) thread.loop.runTurn();
  thread.connect(overloadedConnectionsPerNetworkMax, 'flood');
  expect(thread.queue.shedOnArrival('flood')).toBe(true);
});

test("sheds a network's few connections later than a flood", () => {
  const thread = new Thread().overload();
  const flood = thread.connect(2 * overloadedConnectionsPerNetworkMax, 'flood').at(8);
  const probe = thread.connect(8, 'probe').at(-1);
  thread.pause(queueDelayTargetMs);
  expect([flood?.destroyed, probe?.destroyed]).toEqual([true, false]);
  thread.pause(overloadIntervalMs - queueDelayTargetMs);
  expect(probe?.destroyed).toBe(true);
});

test("sheds only the flood's connections on arrival, until the overload ends", () => {
  const thread = new Thread().overload();
  thread.connect(overloadedConnectionsPerNetworkMax, 'flood');
  expect([thread.queue.shedOnArrival('flood'), thread.queue.shedOnArrival('probe')]).toEqual([true, false]);
  thread.loop.timeMs += overloadIntervalMs;
  expect(thread.queue.shedOnArrival('flood')).toBe(false);
});

test('serves bursts again once the queue of an overload is empty', () => {
  const thread = new Thread().overload();
  while (!thread.loop.isIdle) thread.loop.runTurn();
  thread.connect(overloadedConnectionsPerNetworkMax, 'flood');
  expect(thread.queue.shedOnArrival('flood')).toBe(false);
});

test("a full listener closes a flood's newest connection, and creates no socket for it", async () => {
  const thread = new Thread();
  const limit = overloadedConnectionsPerNetworkMax;
  const tracker = new ConnectionTracker(rejectAllTokens, { connectionsMax: 1, unauthenticatedMax: 1 });
  const server = createServer({ blockList: tracker.createBlockList(thread.queue) });
  tracker.watch(server, thread.queue);
  const accepted: Socket[] = [];
  server.on('connection', (socket: Socket) => accepted.push(socket));
  onTestFinished(() => {
    tracker.closeAll();
    server.close();
  });
  const address = { host: '127.0.0.1', port: await bindServer(server, { host: '127.0.0.1', port: 0 }) };
  thread.connect(limit, address.host);
  connect(address);
  await once(server, 'connection');
  await once(connect(address), 'close');
  expect([thread.shedCount, accepted.map((socket) => socket.destroyed)]).toEqual([1, [false]]);
});
