import { connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { guardEntrance } from './entrance.ts';

test('closes a rejected connection before the server’s listeners run', async () => {
  const heard: Socket[] = [];
  const server = createServer((socket) => heard.push(socket.resume()));
  let mayEnter = false;
  guardEntrance(server, () => mayEnter);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const refused = connect(port, '127.0.0.1').resume();
  await new Promise((resolve) => refused.on('error', resolve).on('close', resolve));
  expect(heard).toEqual([]);
  mayEnter = true;
  const entered = connect(port, '127.0.0.1');
  await expect.poll(() => heard.length).toBe(1);
  entered.destroy();
  await new Promise((resolve) => server.close(resolve));
});
