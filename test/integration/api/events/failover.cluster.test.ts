import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { startWebhookReceiver } from './receiver.fixture.ts';

const hook = 'sys/events/webhooks/a';

test('a new leader resumes from the replicated position, with the event that was in flight', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, hasKv: true });
  let isResponding = true;
  await using receiver = await startWebhookReceiver((response) => isResponding && response.end());
  const node = await cluster.waitForLeader();
  const put = (name: string): Promise<unknown> =>
    node.call('PUT', `secret/data/${name}`, { body: { data: { a: 'b' } } });
  await node.call('PUT', hook, { body: { ...receiver.fields, timeout: 60 } });
  await put('1');
  await expect.poll(() => node.call('GET', hook)).toMatchObject({ body: { data: { delivered: 1 } } });
  isResponding = false;
  await put('2');
  await put('3');
  await expect.poll(receiver.names).toContain('2');
  const before = receiver.names().length;
  await (await cluster.waitForLeader()).process.kill();
  isResponding = true;
  await expect.poll(() => [...new Set(receiver.names().slice(before))]).toEqual(['2', '3']);
  expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(3);
});
