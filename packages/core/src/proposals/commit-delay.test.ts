import { expect, test } from 'vitest';
import type { ProposeOutcome } from '../port.ts';
import { TestNodes } from '../test-nodes.fixture.ts';

/** Starts three nodes that node 1 leads, and commits `count` transactions at once. */
function startAfterBurst(count: number, fsyncMs = 30): TestNodes {
  const nodes = new TestNodes(3);
  nodes.get(1).node.campaign();
  nodes.time.pass(3_000);
  for (const id of [1, 2, 3]) nodes.diskLatencies.set(id, () => fsyncMs);
  propose(nodes, count);
  nodes.until(() => nodes.get(1).machine.texts.length === 1, 1);
  return nodes;
}

function propose(nodes: TestNodes, count: number): readonly ProposeOutcome[] {
  const outcomes: ProposeOutcome[] = [];
  for (let n = 0; n < count; n++) nodes.get(1).node.propose(Buffer.from('a'), (outcome) => outcomes.push(outcome));
  nodes.time.pass(0);
  return outcomes;
}

function measureDelayMs(nodes: TestNodes): number {
  const startMs = nodes.time.nowMs;
  const outcomes = propose(nodes, 1);
  nodes.until(() => outcomes.length > 0, 1);
  expect(outcomes).toMatchObject([{ kind: 'appended' }]);
  return nodes.time.nowMs - startMs;
}

test('a few concurrent clients never wait', () => {
  expect(measureDelayMs(startAfterBurst(15))).toBe(0);
});

test('the leader appends one entry as soon as half of the recent concurrency waits', () => {
  const nodes = startAfterBurst(40);
  const first = propose(nodes, 19);
  nodes.time.pass(3);
  expect(first).toEqual([]);
  const [last] = propose(nodes, 1);
  expect(last).toEqual({ ...first[0], ordinal: 19 });
});

test('64 transactions never wait', () => {
  expect(propose(startAfterBurst(1_000), 64)).toHaveLength(64);
});

test('a delay lasts at most 10 ms, and no longer than the latest commit', () => {
  expect(measureDelayMs(startAfterBurst(40, 30))).toBe(10);
  // An fsync, and one message in each direction.
  expect(measureDelayMs(startAfterBurst(40, 1))).toBe(3);
});

test('a burst is forgotten after 250 ms', () => {
  const nodes = startAfterBurst(40);
  nodes.time.pass(250);
  expect(measureDelayMs(nodes)).toBe(0);
});

test('a node that closes during a delay refuses the waiting transaction', () => {
  const nodes = startAfterBurst(40);
  const outcomes = propose(nodes, 1);
  nodes.crash(1);
  nodes.time.pass(20);
  expect(outcomes).toEqual([{ kind: 'refused', reason: 'no-leader' }]);
});
