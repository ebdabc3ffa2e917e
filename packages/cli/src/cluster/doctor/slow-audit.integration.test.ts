import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { expect, onTestFinished, test } from 'vitest';
import { diagnoseMembers } from './diagnostics.ts';

test('reports a node whose audit device is slow, until it is fast again', async () => {
  let delayMs = 0;
  const device = createServer((request, response) => {
    request.resume();
    setTimeout(() => response.end(), delayMs);
  });
  await new Promise<void>((resolve) => device.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void device.close());
  const uri = `http://127.0.0.1:${(device.address() as AddressInfo).port}`;
  const node = await startTestNode({
    change: (config) => ({ ...config, audit: [{ type: 'http', options: { uri } }] }),
  });
  onTestFinished(() => node.close());
  const diagnose = async (): Promise<string> =>
    JSON.stringify(diagnoseMembers(Object(await node.data('GET', 'sys/diagnostics')), new Date()));

  delayMs = 400;
  await Promise.all(Array.from({ length: 4 }, () => node.data('GET', 'sys/mounts')));
  delayMs = 0;
  expect(await diagnose()).toMatch(/its audit writes take \d+ ms/);
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus');
  expect(Number(/^lockstep_audit_write_seconds_total (\S+)$/m.exec(text)?.[1])).toBeGreaterThan(3);
  expect(Number(/^lockstep_audit_writes_total (\S+)$/m.exec(text)?.[1])).toBeGreaterThan(8);

  await expect.poll(diagnose).not.toContain('its audit writes take');
});
