import { connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { filterConnections } from './filter-connections.ts';

test('closes a rejected connection before the server’s listeners run', async () => {
  const accepted: Socket[] = [];
  const server = createServer((socket) => accepted.push(socket.resume()));
  let isAllowed = false;
  filterConnections(server, () => isAllowed);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const refused = connect(port, '127.0.0.1').resume();
  await new Promise((resolve) => refused.on('error', resolve).on('close', resolve));
  expect(accepted).toEqual([]);
  isAllowed = true;
  const client = connect(port, '127.0.0.1');
  await expect.poll(() => accepted.length).toBe(1);
  client.destroy();
  await new Promise((resolve) => server.close(resolve));
});
