import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

test('the only member of a cluster becomes leader without waiting for an election timeout', async () => {
  const raftTimings = { ...defaultRaftTimings, electionTicks: 1_000_000 };
  const node = await startTestNode({ change: (config) => ({ ...config, raftTimings }) });
  onTestFinished(() => node.close());
  expect((await node.call('GET', 'sys/leader')).body['is_self']).toBe(true);
});
