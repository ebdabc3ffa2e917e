import { expect, test } from 'vitest';
import { defaultRaftTimings } from '../clocks/timings.ts';
import type { ProposeOutcome } from '../port.ts';
import { buildDiskSpace, TestNodes } from '../test-nodes.fixture.ts';

const { tickMs, electionTicks } = defaultRaftTimings;

/** Starts a cluster, elects node 1 and lets the cluster come to rest. */
function startIdleCluster(count: number): TestNodes {
  const nodes = new TestNodes(count);
  nodes.get(1).node.campaign();
  nodes.time.pass(3_000);
  return nodes;
}

function countTurns(nodes: TestNodes, durationMs: number): number {
  const before = nodes.get(1).node.status().turns;
  nodes.time.pass(durationMs);
  return nodes.get(1).node.status().turns - before;
}

function propose(nodes: TestNodes): readonly ProposeOutcome[] {
  const outcomes: ProposeOutcome[] = [];
  nodes.get(1).node.propose(Buffer.from('a'), (outcome) => outcomes.push(outcome));
  return outcomes;
}

test('an idle node without peers wakes once a second, also after a write, and counts no tick as late', () => {
  const nodes = startIdleCluster(1);
  expect(countTurns(nodes, 10_000)).toBe(10);
  propose(nodes);
  nodes.time.pass(4 * tickMs);
  expect(nodes.get(1).machine.texts).toHaveLength(1);
  expect(countTurns(nodes, 10_000)).toBe(10);
  expect(nodes.get(1).node.status().lateTicks).toBe(0);
});

test('an idle leader with peers wakes for every tick', () => {
  expect(countTurns(startIdleCluster(3), 1_000)).toBeGreaterThanOrEqual(1_000 / tickMs);
});

test('an idle node detects a stall within half an election timeout', () => {
  const nodes = startIdleCluster(1);
  nodes.stalledDisks.add(nodes.get(1).id);
  propose(nodes);
  nodes.time.pass((electionTicks / 2 + 1) * tickMs);
  expect(nodes.get(1).node.status().isDiskStalled).toBe(true);
});

test('an idle node refuses a write as soon as its disk is full, and accepts one a tick after it has space', () => {
  const nodes = startIdleCluster(1);
  nodes.diskSpaces.set(1, buildDiskSpace('full'));
  expect(propose(nodes)).toEqual([{ kind: 'refused', reason: 'disk-full' }]);
  nodes.time.pass(3_000);
  nodes.diskSpaces.clear();
  nodes.time.pass(tickMs);
  const outcomes = propose(nodes);
  nodes.time.pass(tickMs);
  expect(outcomes).toMatchObject([{ kind: 'appended' }]);
});
