import { randomBytes } from 'node:crypto';
import { measureState } from '@lockstep/storage/state-directory';
import { expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';

const MiB = 1024 * 1024;

test('a full node accepts writes again after deletions, and logs no stack trace meanwhile', async ({
  onTestFinished,
}) => {
  const node = await startTestNode({ hasKv: true });
  onTestFinished(() => node.close());
  const paths = Array.from({ length: 100 }, (_, at) => `f/${at}`);
  for (const path of paths)
    await node.data('POST', `secret/data/${path}`, { data: { value: randomBytes(300_000).toString('base64') } });
  const measure = async (): Promise<number> => (await measureState(`${node.dataDirectory}/state`)).bytes;
  // The restart flushes the write buffers, so that the size of the state is stable.
  await node.stop();
  await node.start();
  const volumeBytes = (await measure()) + node.config.disk.stopFreeBytes - MiB / 4;
  const writeWithStatus = (status: number) =>
    node.until(`status ${status}`, async () => {
      node.freeBytes = volumeBytes - (await measure());
      return (await node.call('POST', 'secret/data/a', { body: { data: { b: 'c' } } })).status === status;
    });
  await writeWithStatus(507);
  for (const path of paths.filter((_, at) => at % 10 > 0)) await node.data('DELETE', `secret/metadata/${path}`);
  await writeWithStatus(200);
  expect((await node.call('GET', 'secret/data/f/10')).status).toBe(200);
  expect(node.logged).not.toContain('"stack"');
});
