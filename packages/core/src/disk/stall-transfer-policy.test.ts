import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { defaultRaftTimings } from '../clocks/timings.ts';
import { stallTransferBackoffElectionTimeouts } from './stall-transfer-policy.ts';
import { hungDiskElectionTimeouts } from './disk-stall.ts';
import { TestNodes } from '../test-nodes.fixture.ts';

const electionMs = defaultRaftTimings.tickMs * defaultRaftTimings.electionTicks;

/** Starts three nodes and elects node 1, whose timers take at least `loop.delayMs`. */
function startCluster(loop = { delayMs: 0 }): TestNodes {
  const nodes = new TestNodes(0);
  const { time } = nodes;
  const ids = [1, 2, 3].map(NodeId);
  const clock = {
    nowMs: () => time.nowMs,
    wallMs: () => 1_000_000 + time.nowMs,
    setTimer: (ms: number, run: () => void) => time.after(Math.max(ms, loop.delayMs), run),
  };
  for (const id of ids) nodes.start(id, ids, id === 1 ? { clock } : {});
  nodes.get(1).node.campaign();
  time.pass(300);
  expect(getTerm(nodes)).toBe(1);
  return nodes;
}

function getTerm(nodes: TestNodes): number {
  return Math.max(...nodes.nodes.map(({ node }) => node.status().raft.term));
}

/** Proposes a transaction every 200 ms. */
function writeFor(nodes: TestNodes, electionTimeouts: number): void {
  for (let ms = 0; ms < electionTimeouts * electionMs; ms += 200) {
    nodes.leader().node.propose(Buffer.from('write'), () => undefined);
    nodes.time.pass(200);
  }
}

test('keeps leadership through occasional slow writes', () => {
  const nodes = startCluster();
  for (let stalls = 0; stalls < 4; stalls++) {
    const latenciesMs = [1.5 * electionMs];
    nodes.diskLatencies.set(1, () => latenciesMs.pop() ?? 1);
    writeFor(nodes, 6);
  }
  expect(nodes.get(1).node.status().diskStalls).toBe(4);
  expect(getTerm(nodes)).toBe(1);
});

test('transfers leadership if every write is slow', () => {
  const nodes = startCluster();
  nodes.diskLatencies.set(1, () => electionMs);
  writeFor(nodes, 8);
  expect(nodes.leader().id).not.toBe(1);
});

test('keeps leadership if the other disks are as slow', () => {
  const nodes = startCluster();
  for (const id of [1, 2, 3]) nodes.diskLatencies.set(id, () => 3 * electionMs);
  writeFor(nodes, 30);
  expect(getTerm(nodes)).toBe(1);
});

test('keeps leadership while the event loop is busy, and reports no stall', () => {
  const loop = { delayMs: 0 };
  const nodes = startCluster(loop);
  loop.delayMs = 0.9 * electionMs;
  nodes.diskLatencies.set(1, () => loop.delayMs);
  writeFor(nodes, 15);
  nodes.time.pass(15 * electionMs);
  expect(nodes.get(1).node.status().diskStalls).toBe(0);
  expect(getTerm(nodes)).toBe(1);
});

test('backs off after a transfer', () => {
  const nodes = startCluster();
  nodes.get(1).node.transferLeader(NodeId(2));
  nodes.time.pass(300);
  nodes.diskLatencies.set(2, () => 3 * electionMs);
  writeFor(nodes, stallTransferBackoffElectionTimeouts - 1);
  expect(getTerm(nodes)).toBe(2);
  writeFor(nodes, 10);
  expect(nodes.leader().id).not.toBe(2);
});

test('gives up leadership during the backoff if the disk hangs', () => {
  const nodes = startCluster();
  nodes.get(1).node.transferLeader(NodeId(2));
  nodes.time.pass(300);
  nodes.stalledDisks.add(NodeId(2));
  writeFor(nodes, hungDiskElectionTimeouts + 3);
  expect(nodes.leader().id).not.toBe(2);
});
