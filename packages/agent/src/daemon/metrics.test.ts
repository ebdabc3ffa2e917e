import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { serveMetrics } from './metrics.ts';

it('does not compute the status for each of many pipelined requests', async () => {
  const host = '127.0.0.1';
  const probe = createServer().listen(0, host);
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  let statusCount = 0;
  onTestFinished(
    await serveMetrics({ host, port }, () => {
      statusCount++;
      return { items: [], workloads: [] };
    }),
  );
  const request = 'GET /metrics HTTP/1.1\r\nHost: a\r\n';
  const connection = connect(port, host);
  connection.write(`${`${request}\r\n`.repeat(99)}${request}Connection: close\r\n\r\n`);
  expect((await text(connection)).match(/200 OK/g)).toHaveLength(100);
  expect(statusCount).toBeLessThan(50);
});
