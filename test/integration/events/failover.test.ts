import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { openReceiver } from './receiver.fixture.ts';

const hook = 'sys/events/webhooks/a';
const patient = { timeout: 60_000 };

test('a new leader resumes from the replicated position, with the event that was in flight', async () => {
  await using opened = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-webhooks-'));
  opened.defer(() => rmSync(directory, { recursive: true, force: true }));
  const choice = { directory, nodes: 3, basePort: anyBasePort(), plainHttp: true };
  const cluster = await DevCluster.start(choice, { report: () => undefined });
  opened.defer(() => cluster.stop());
  let isAnswering = true;
  const receiver = opened.use(await openReceiver((response) => isAnswering && response.end()));
  const node = await cluster.waitForLeader();
  const put = (name: string): Promise<unknown> =>
    cluster.call(node, 'PUT', `secret/data/${name}`, { data: { a: 'b' } });
  await cluster.call(node, 'PUT', hook, { ...receiver.fields, timeout: 60 });
  await put('1');
  await expect.poll(() => cluster.call(node, 'GET', hook), patient).toMatchObject({ body: { data: { delivered: 1 } } });
  isAnswering = false;
  await put('2');
  await put('3');
  await expect.poll(receiver.names, patient).toContain('2');
  const before = receiver.names().length;
  await (await cluster.waitForLeader()).process.kill();
  isAnswering = true;
  await expect.poll(() => [...new Set(receiver.names().slice(before))], patient).toEqual(['2', '3']);
  expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(3);
}, 300_000);
