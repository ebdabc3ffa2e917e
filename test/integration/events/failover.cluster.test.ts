import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { nextBasePort } from '@lockstep/dev-cluster/free-ports';
import { startWebhookReceiver } from './receiver.fixture.ts';

const hook = 'sys/events/webhooks/a';
const pollOptions = { timeout: 60_000 };

test('a new leader resumes from the replicated position, with the event that was in flight', async () => {
  await using opened = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-webhooks-'));
  opened.defer(() => rmSync(directory, { recursive: true, force: true }));
  const clusterOptions = { directory, nodes: 3, basePort: nextBasePort(), plainHttp: true };
  const cluster = await DevCluster.start(clusterOptions, { report: () => undefined });
  opened.defer(() => cluster.stop());
  let isResponding = true;
  const receiver = opened.use(await startWebhookReceiver((response) => isResponding && response.end()));
  const node = await cluster.waitForLeader();
  const put = (name: string): Promise<unknown> =>
    cluster.call(node, 'PUT', `secret/data/${name}`, { data: { a: 'b' } });
  await cluster.call(node, 'PUT', hook, { ...receiver.fields, timeout: 60 });
  await put('1');
  await expect
    .poll(() => cluster.call(node, 'GET', hook), pollOptions)
    .toMatchObject({ body: { data: { delivered: 1 } } });
  isResponding = false;
  await put('2');
  await put('3');
  await expect.poll(receiver.names, pollOptions).toContain('2');
  const before = receiver.names().length;
  await (await cluster.waitForLeader()).process.kill();
  isResponding = true;
  await expect.poll(() => [...new Set(receiver.names().slice(before))], pollOptions).toEqual(['2', '3']);
  expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(3);
}, 300_000);
