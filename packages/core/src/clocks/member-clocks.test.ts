import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { voterClockReadingTtlMs, leaderClockSkewMsMax } from './member-clocks.ts';
import type { ReadOutcome } from '../port.ts';
import { TestNodes } from '../test-nodes.fixture.ts';

const year = 365 * 24 * 3_600_000;

/** Starts a cluster and elects node 1. */
function startCluster(ahead: Readonly<Record<number, number>> = {}, size = 3): TestNodes {
  const nodes = new TestNodes(size);
  for (const [id, ms] of Object.entries(ahead)) nodes.aheadMs.set(NodeId(Number(id)), ms);
  nodes.get(1).node.campaign();
  nodes.time.pass(500);
  return nodes;
}

/** Returns the difference between the leader's log timestamps and the true time, in milliseconds. */
function measureLogTimeOffset(nodes: TestNodes, at = 1): number | string {
  let outcome: ReadOutcome | undefined;
  nodes.get(at).node.readIndex((result) => {
    outcome = result;
  });
  nodes.time.pass(100);
  if (outcome?.kind !== 'confirmed') return outcome?.reason ?? 'no answer';
  return Math.round((outcome.timeMs - 1_000_000 - nodes.time.nowMs) / 100) * 100;
}

function findLeader(nodes: TestNodes): number {
  return nodes.nodes.find(({ node }) => node.status().raft.role === 'leader')?.id ?? 0;
}

describe('log time', () => {
  test('follows the local clock in a single-node cluster', () => {
    const nodes = new TestNodes(1);
    nodes.time.pass(3_000);
    expect(measureLogTimeOffset(nodes)).toBe(-100);
  });

  test.each([
    ['ahead', { 1: year }],
    ['behind', { 1: -900_000 }],
  ])('ignores a leader’s clock that is %s', (_, ahead) => {
    expect(Math.abs(Number(measureLogTimeOffset(startCluster(ahead))))).toBeLessThanOrEqual(100);
  });

  test('ignores a clock jump on a follower', () => {
    const nodes = startCluster();
    nodes.aheadMs.set(NodeId(2), year);
    nodes.time.pass(5_000);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)))).toBeLessThanOrEqual(100);
  });

  test('ignores a clock jump on the leader, even before it is detected', () => {
    const nodes = startCluster();
    nodes.aheadMs.set(NodeId(1), year);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)))).toBeLessThanOrEqual(100);
  });

  test('follows a majority of the clocks', () => {
    const nodes = startCluster();
    for (const id of [1, 2]) nodes.aheadMs.set(NodeId(id), 30_000);
    nodes.time.pass(3_000);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)) - 30_000)).toBeLessThanOrEqual(100);
  });

  test('confirms no read with the time from before a step that all nodes accept at once, such as a suspend', () => {
    const nodes = startCluster();
    for (const id of [1, 2, 3]) nodes.aheadMs.set(NodeId(id), year);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)) - year)).toBeLessThanOrEqual(100);
  });

  test.each([
    ['the leader’s clock', [1]],
    ['all clocks', [1, 2, 3]],
  ])('is not earlier than the start of a read, if a step of %s interrupts the read', (_, ids) => {
    const nodes = startCluster();
    nodes.get(1).node.propose(Buffer.from('write'), () => undefined);
    nodes.time.pass(60_000);
    const startMs = 1_000_000 + nodes.time.nowMs;
    const outcomes: ReadOutcome[] = [];
    nodes.get(1).node.readIndex((outcome) => outcomes.push(outcome));
    nodes.time.pass(1);
    expect(outcomes).toEqual([]);
    for (const id of ids) nodes.aheadMs.set(NodeId(id), year);
    nodes.until(() => outcomes.length > 0);
    expect(outcomes[0]?.kind === 'confirmed' ? outcomes[0].timeMs : 0).toBeGreaterThanOrEqual(startMs);
  });

  test('does not add the offset of a rewind to readings from before the correction of the clocks', () => {
    const nodes = startCluster({ 1: year, 2: year, 3: year });
    nodes.aheadMs.clear();
    for (const { machine } of nodes.nodes) Object.assign(machine, { timeOffsetMs: () => year });
    expect(Math.abs(Number(measureLogTimeOffset(nodes)) - year)).toBeLessThanOrEqual(100);
  });

  test('ignores a jump of all clocks, also after a change of leader', () => {
    const nodes = startCluster();
    nodes.get(1).node.propose(Buffer.from('write'), () => undefined);
    nodes.time.pass(500);
    for (const id of [1, 2, 3]) nodes.aheadMs.set(NodeId(id), year);
    nodes.time.pass(3_000);
    nodes.get(1).node.transferLeader(NodeId(2));
    nodes.time.pass(3_000);
    expect(findLeader(nodes)).toBe(2);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)))).toBeLessThanOrEqual(100);
  });

  test('keeps running while it is ahead of all clocks, until they have caught up', () => {
    const nodes = startCluster({ 1: 5_000, 2: 5_000, 3: 5_000 });
    measureLogTimeOffset(nodes);
    nodes.aheadMs.clear();
    const leads = Array.from({ length: 500 }, () => Number(measureLogTimeOffset(nodes)));
    expect(Math.abs(Number(leads[200]) - 3_000)).toBeLessThanOrEqual(200);
    expect(Math.abs(Number(leads.at(-1)))).toBeLessThanOrEqual(100);
  });

  test.each([
    { size: 3, ahead: { 3: -900_000 }, slow: [1] },
    { size: 5, ahead: { 2: year, 3: year }, slow: [4, 5] },
  ])('ignores a minority of $size clocks that responds to a new leader first', ({ size, ahead, slow }) => {
    const nodes = startCluster(ahead, size);
    const ids = nodes.nodes.map(({ id }) => id);
    for (const id of slow)
      nodes.start(NodeId(id), ids, { ...nodes.crash(id), schedule: (turn) => void nodes.time.after(20, turn) });
    nodes.time.pass(5_000);
    nodes.leader().node.transferLeader(NodeId(1));
    nodes.time.pass(2_000);
    nodes.get(1).node.propose(Buffer.from('write'), () => undefined);
    nodes.time.pass(20_000);
    nodes.get(1).node.transferLeader(NodeId(2));
    nodes.until(() => nodes.get(2).node.status().raft.role === 'leader', 1);
    expect(Math.abs(Number(measureLogTimeOffset(nodes, 2)))).toBeLessThanOrEqual(100);
  });

  test('ignores two fast clocks of five, even while two other voters are unreachable', () => {
    const nodes = startCluster({ 2: year, 3: year }, 5);
    for (const id of [4, 5]) nodes.partitioned.add(NodeId(id));
    nodes.time.pass(voterClockReadingTtlMs + 5_000);
    expect(Math.abs(Number(measureLogTimeOffset(nodes, findLeader(nodes))))).toBeLessThanOrEqual(100);
  });

  test('uses the earlier of two clocks', () => {
    const nodes = new TestNodes(2);
    nodes.aheadMs.set(NodeId(2), 30_000);
    nodes.get(1).node.campaign();
    nodes.time.pass(500);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)))).toBeLessThanOrEqual(100);
  });

  test('never decreases, even if all clocks do', () => {
    const nodes = startCluster();
    const before = Number(measureLogTimeOffset(nodes)) + nodes.time.nowMs;
    for (const id of [1, 2, 3]) nodes.aheadMs.set(NodeId(id), -900_000);
    nodes.time.pass(3_000);
    expect(Number(measureLogTimeOffset(nodes)) + nodes.time.nowMs).toBeGreaterThanOrEqual(before - 200);
  });
});

describe('a leader with clock skew', () => {
  test(`keeps leadership below ${leaderClockSkewMsMax / 1000} s of skew`, () => {
    const nodes = startCluster({ 1: leaderClockSkewMsMax - 1_000 });
    nodes.time.pass(5_000);
    expect(findLeader(nodes)).toBe(1);
    expect(nodes.get(1).node.status().clockOffsetMs).toBe(leaderClockSkewMsMax - 1_000);
  });

  test.each([['ahead'], ['behind']])('logs the skew and transfers leadership when too far %s', (direction) => {
    const nodes = startCluster();
    const far = (leaderClockSkewMsMax + 1_000) * (direction === 'ahead' ? 1 : -1);
    nodes.aheadMs.set(NodeId(1), far);
    nodes.time.pass(5_000);
    expect(findLeader(nodes)).toBeGreaterThan(1);
    expect(nodes.get(1).events).toContain('clock-skewed');
  });

  test('does not transfer leadership to another skewed node', () => {
    const nodes = new TestNodes(5);
    nodes.get(1).node.campaign();
    nodes.time.pass(500);
    for (const id of [1, 2]) nodes.aheadMs.set(NodeId(id), year);
    nodes.time.pass(5_000);
    expect(findLeader(nodes)).toBeGreaterThan(2);
  });
});

test('a new leader uses the clocks of the reachable voters', () => {
  const nodes = startCluster({ 1: year });
  // Partition the leader, so that a new leader is elected and polls the clocks again.
  nodes.partitioned.add(NodeId(1));
  nodes.time.pass(6_000);
  const leader = findLeader(nodes) === 1 ? 0 : findLeader(nodes);
  const next = nodes.nodes.find(({ id, node }) => id !== 1 && node.status().raft.role === 'leader')?.id ?? leader;
  expect(next).toBeGreaterThan(1);
  expect(Math.abs(Number(measureLogTimeOffset(nodes, next)))).toBeLessThanOrEqual(100);
});

// Each test asserts the desired behavior. See the limits in "The leader reads the voters' clocks" of
// docs/design/time.md.
describe('known limits', () => {
  test.fails('one slow clock does not hold the time back while another voter is down', () => {
    const nodes = startCluster({ 2: -30_000 });
    nodes.crash(3);
    nodes.time.pass(voterClockReadingTtlMs + 5_000);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)))).toBeLessThanOrEqual(100);
  });

  test.fails('a read includes a suspend of all machines for a few seconds, before the next poll', () => {
    const nodes = startCluster();
    for (const id of [1, 2, 3]) nodes.aheadMs.set(NodeId(id), 8_000);
    expect(Math.abs(Number(measureLogTimeOffset(nodes)) - 8_000)).toBeLessThanOrEqual(100);
  });

  test.fails('a leader whose clock steps twice a second confirms reads while a voter is down', () => {
    const nodes = startCluster();
    nodes.crash(3);
    const outcomes: ReadOutcome[] = [];
    for (let step = 1; step <= 20; step++) {
      nodes.aheadMs.set(NodeId(1), step * -20_000);
      if (step === 1) nodes.get(1).node.readIndex((outcome) => outcomes.push(outcome));
      nodes.time.pass(500);
    }
    expect(outcomes).toMatchObject([{ kind: 'confirmed' }]);
  });
});
