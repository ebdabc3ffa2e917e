import { openClient } from '@lockstep/client/grpc-client';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { readHealth, watchGoaway } from '../../support/node-health.fixture.ts';
import { waitUntil } from '../../support/wait.ts';
import { writeFaultFile } from './fault-file.ts';

test.each([
  ['failing', 0],
  ['failing', 1],
  ['failing-in-workers', 1],
] as const)(
  'with HMAC %s and %i workers, a node reports its errors, recovers, and drains when sealed',
  async (hmac, workers) => {
    await using cluster = await TestCluster.create({ workers });
    const node = cluster.first;
    node.preloads.push(import.meta.resolve('./hmac-faults.ts'));
    writeFaultFile(node.configFile, {});
    await cluster.start();
    const client = openClient({ addresses: [`http://${node.grpc}`], token: node.rootToken, attemptsMax: 1 });
    onTestFinished(() => client.close());
    writeFaultFile(node.configFile, { hmac });
    await waitUntil(async () => (await node.call('GET', 'auth/token/lookup-self')).status === 500);
    expect(JSON.stringify(await client.request('read', 'auth/token/lookup-self'))).toContain('internal error');
    await expect.poll(() => readHealth(node)).toBe('200 requests-failing');
    writeFaultFile(node.configFile, {});
    await expect.poll(() => readHealth(node)).toBe('200');
    expect(node.logged).not.toContain('request-worker-exited');

    const goaway = await watchGoaway(node);
    await node.data('PUT', 'sys/seal');
    await waitUntil(goaway);
    expect(await readHealth(node)).toBe('503 sealed');
  },
);
