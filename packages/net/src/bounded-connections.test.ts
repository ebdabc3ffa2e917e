import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { BoundedConnectionSet, getNetworkPrefix, formatRemoteAddress } from './bounded-connections.ts';

const from = (remoteAddress: string, remotePort: number): Socket =>
  Object.defineProperties(new Socket(), { remoteAddress: { value: remoteAddress }, remotePort: { value: remotePort } });
const sockets = (count: number): readonly Socket[] => Array.from({ length: count }, (_, at) => from('10.0.0.7', at));
const open = (all: readonly Socket[]): readonly boolean[] => all.map(({ destroyed }) => !destroyed);

test('evicts the least recently active connection of the largest group', () => {
  const connections = new BoundedConnectionSet<string>(4);
  const [a1, a2, a3, b1, c1, c2] = sockets(6);
  if (!a1 || !a2 || !a3 || !b1 || !c1 || !c2) return expect.unreachable();
  connections.add(b1, 'b');
  for (const socket of [a1, a2, a3]) connections.add(socket, 'a');
  expect(open([a1, a2, a3, b1])).toEqual([true, true, true, true]);
  connections.touch(formatRemoteAddress(a1));
  connections.add(c1, 'c');
  expect(open([a1, a2, a3, b1, c1])).toEqual([true, false, true, true, true]);
  connections.add(c2, 'c');
  expect(open([a1, a3, b1, c1, c2])).toEqual([true, false, true, true, true]);
  expect(connections.count).toBe(4);
});

test('does not count removed or closed connections', async () => {
  const connections = new BoundedConnectionSet<string>(2);
  const [first, second, third, fourth] = sockets(4);
  if (!first || !second || !third || !fourth) return expect.unreachable();
  connections.add(first, 'a');
  connections.remove(formatRemoteAddress(first));
  connections.add(second, 'a');
  const closed = new Promise((resolve) => second.once('close', resolve));
  second.destroy();
  await closed;
  for (const socket of [third, fourth]) connections.add(socket, 'a');
  expect(open([first, third, fourth])).toEqual([true, true, true]);
});

test.each([
  ['10.0.0.7', '10.0.0.7'],
  ['::ffff:10.0.0.7', '10.0.0.7'],
  ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2'],
  ['2001:db8::5', '2001:db8:0:0'],
  ['fe80::1%eth0', 'fe80:0:0:0'],
  ['::1', '0:0:0:0'],
])('maps %s to network %s', (remoteAddress, network) => {
  expect(getNetworkPrefix(from(remoteAddress, 1))).toBe(network);
});
