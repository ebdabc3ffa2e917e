import { expect, test } from 'vitest';
import { defaultRaftLimits } from '../raft/limits.ts';
import { TestNodes } from '../test-nodes.fixture.ts';
import type { LogSpaceLimits } from './compaction.ts';

const KiB = 1024;
const MiB = 1024 * KiB;
const raftLimits = { ...defaultRaftLimits, tailBytesMax: 100 * KiB };

/** Starts three nodes whose logs get the current values of `limits`, and elects node 1. */
function startCluster(limits: LogSpaceLimits): TestNodes {
  const nodes = new TestNodes(3, { planLogSpace: () => limits, raftLimits });
  nodes.get(1).node.campaign();
  nodes.time.pass(200);
  return nodes;
}

function write(nodes: TestNodes, count: number, bytes: number): void {
  for (let written = 0; written < count; written++) {
    nodes.get(1).node.propose(Buffer.alloc(bytes, 'a'), () => undefined);
    nodes.time.pass(4);
    for (const { node } of nodes.running) node.stateSynced(node.status().appliedIndex);
  }
  nodes.time.pass(200);
}

test('a follower catches up from retained entries that are no longer in memory', () => {
  const nodes = startCluster({ retainedBytes: 8 * MiB, bytesMax: 16 * MiB });
  const leader = nodes.get(1).node;
  const behind = nodes.get(3).node;
  nodes.partitioned.add(nodes.get(3).id);
  write(nodes, 60, 10 * KiB);
  nodes.partitioned.clear();
  nodes.until(() => behind.status().appliedIndex === leader.status().appliedIndex);
  expect(behind.status().snapshotsInstalled).toBe(0);
});

test('every node keeps its share of the disk, and shrinks its log when the share falls', () => {
  const limits = { retainedBytes: 4 * MiB, bytesMax: 8 * MiB };
  const nodes = startCluster(limits);
  write(nodes, 100, 100 * KiB);
  for (const retainedBytes of [4 * MiB, MiB]) {
    limits.retainedBytes = retainedBytes;
    nodes.time.pass(200);
    for (const { node } of nodes.nodes) {
      const { firstIndex, lastIndex } = node.status().raft;
      const keptBytes = (lastIndex - firstIndex + 1) * 100 * KiB;
      expect(keptBytes).toBeGreaterThan(0.99 * retainedBytes);
      expect(keptBytes).toBeLessThan(1.3 * retainedBytes);
    }
  }
});

test('a transfer holds the log only while it fits on the disk', () => {
  const nodes = startCluster({ retainedBytes: MiB, bytesMax: 6 * MiB });
  const leader = nodes.get(1).node;
  const behind = nodes.get(3);
  nodes.partitioned.add(behind.id);
  write(nodes, 30, 100 * KiB);
  nodes.partitioned.clear();
  nodes.until(() => leader.status().snapshotsTaken > 0, 1);
  nodes.partitioned.add(behind.id);
  write(nodes, 50, 100 * KiB);
  expect(leader.status().logBytes).toBeGreaterThan(4.5 * MiB);
  write(nodes, 50, 100 * KiB);
  expect(leader.status().logBytes).toBeLessThan(6 * MiB);
});
