import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { unhealthyNodeCampaignDelayFactor } from '../driver/campaign-policy.ts';
import type { ProposeOutcome, ReadOutcome } from '../port.ts';
import { type TestNode, TestNodes } from '../test-nodes.fixture.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';

// A sealed node stores entries and votes. It leads only as a last resort, refuses client transactions, and transfers
// leadership as soon as possible.
const electionMs = defaultRaftTimings.tickMs * defaultRaftTimings.electionTicks;

function propose(at: TestNode, text: string): { outcome: ProposeOutcome | undefined } {
  const result: { outcome: ProposeOutcome | undefined } = { outcome: undefined };
  at.node.propose(Buffer.from(text), (outcome) => {
    result.outcome = outcome;
  });
  return result;
}

function read(at: TestNode): { outcome: ReadOutcome | undefined } {
  const result: { outcome: ReadOutcome | undefined } = { outcome: undefined };
  at.node.readIndex((outcome) => {
    result.outcome = outcome;
  });
  return result;
}

const roles = (nodes: TestNodes): readonly string[] => nodes.nodes.map(({ node }) => node.status().raft.role);
const isLeader = (nodes: TestNodes, id: number): boolean => nodes.get(id).node.status().raft.role === 'leader';

/** Advances time until the condition holds and returns the elapsed milliseconds. Throws after one minute. */
function advanceUntil(nodes: TestNodes, condition: () => boolean): number {
  const startMs = nodes.time.nowMs;
  while (!condition()) {
    nodes.time.pass(10);
    if (nodes.time.nowMs - startMs > 60_000) throw new Error(`timed out after a minute: ${roles(nodes).join(', ')}`);
  }
  return nodes.time.nowMs - startMs;
}

/** Seals nodes 2 and 3, partitions node 1, and waits until a sealed node is elected. */
function electSealedLeader(): { readonly nodes: TestNodes; readonly leader: TestNode; readonly leaderlessMs: number } {
  const nodes = new TestNodes(3);
  nodes.get(1).node.campaign();
  nodes.time.pass(200);
  propose(nodes.get(1), 'before');
  nodes.time.pass(200);
  for (const id of [2, 3]) nodes.get(id).machine.isSealed = true;
  nodes.partitioned.add(NodeId(1));
  const leaderlessMs = advanceUntil(nodes, () => isLeader(nodes, 2) || isLeader(nodes, 3));
  return { nodes, leader: nodes.get(isLeader(nodes, 2) ? 2 : 3), leaderlessMs };
}

test('a sealed voter campaigns only after three leaderless timeouts', () => {
  const { leaderlessMs } = electSealedLeader();
  expect(unhealthyNodeCampaignDelayFactor).toBe(3);
  expect(leaderlessMs).toBeGreaterThan(unhealthyNodeCampaignDelayFactor * electionMs);
});

test('a sealed leader commits its no-op and refuses transactions', () => {
  const { nodes, leader } = electSealedLeader();
  nodes.time.pass(200);
  const { term, commit, lastIndex } = leader.node.status().raft;
  expect(commit).toBe(lastIndex);
  const write = propose(leader, 'sealed');
  const pendingRead = read(leader);
  nodes.time.pass(defaultRaftTimings.readDeadlineMs + 1000);
  expect([write.outcome, pendingRead.outcome?.kind]).toEqual([{ kind: 'refused', reason: 'sealed' }, 'refused']);
  expect(leader.node.status().raft).toMatchObject({ role: 'leader', term, lastIndex });
});

test('a sealed leader catches up an unsealed voter and transfers leadership promptly', () => {
  const { nodes, leader } = electSealedLeader();
  for (let n = 0; n < 20; n++) leader.node.proposeControl(Buffer.from(`seal configuration ${n}`), () => undefined);
  nodes.time.pass(500);
  const { lastIndex, term } = leader.node.status().raft;
  const unsealed = nodes.get(1);
  expect(unsealed.node.status().raft.lastIndex).toBeLessThan(lastIndex);
  nodes.partitioned.clear();
  // Retry on the unsealed node after each refusal, as a client would.
  let proposal = propose(unsealed, 'after');
  const transferMs = advanceUntil(nodes, () => {
    if (proposal.outcome?.kind === 'refused') proposal = propose(unsealed, 'after');
    return proposal.outcome?.kind === 'appended';
  });
  expect(isLeader(nodes, 1)).toBe(true);
  expect(unsealed.node.status().raft.term).toBe(term + 1);
  expect(transferMs).toBeLessThan(2 * electionMs);
  nodes.time.pass(200);
  expect(unsealed.machine.texts.map((text) => text.replace(/^\d+:/, ''))).toEqual(['before', 'after']);
  expect(unsealed.machine.controls).toHaveLength(20);
  // The sealed nodes have stored all entries and apply them after unseal.
  for (const id of [2, 3]) {
    nodes.get(id).machine.isSealed = false;
    nodes.get(id).node.resumeApply();
  }
  nodes.time.pass(200);
  for (const id of [2, 3]) expect(nodes.get(id).machine.texts).toEqual(unsealed.machine.texts);
});

test('a leader that becomes sealed transfers leadership, and the transaction completes', () => {
  const nodes = new TestNodes(3);
  nodes.get(1).node.campaign();
  nodes.time.pass(200);
  nodes.get(1).machine.isSealed = true;
  let proposal = propose(nodes.get(2), 'a');
  advanceUntil(nodes, () => {
    if (proposal.outcome?.kind === 'refused') proposal = propose(nodes.get(2), 'a');
    return proposal.outcome?.kind === 'appended';
  });
  nodes.time.pass(200);
  expect(isLeader(nodes, 1)).toBe(false);
  expect(nodes.get(2).machine.texts.map((text) => text.replace(/^\d+:/, ''))).toEqual(['a']);
});

test('the first node unsealed after a full restart becomes leader without a peer’s key proof', () => {
  const nodes = new TestNodes(3, { incarnation: 7 });
  nodes.get(1).node.campaign();
  nodes.time.pass(1_000);
  propose(nodes.get(1), 'before');
  nodes.time.pass(500);
  const ids = [1, 2, 3].map(NodeId);
  const disks = ids.map((id) => nodes.crash(id));
  for (const [at, id] of ids.entries()) {
    const { machine, ...disk } = disks[at] ?? expect.unreachable();
    machine.isSealed = true;
    nodes.start(id, ids, { ...disk, machine });
  }
  nodes.time.pass(20 * electionMs);
  const unsealed = nodes.get(isLeader(nodes, 3) ? 2 : 3);
  unsealed.machine.isSealed = false;
  unsealed.node.resumeApply();
  let proposal = propose(unsealed, 'after');
  advanceUntil(nodes, () => {
    if (proposal.outcome?.kind === 'refused') proposal = propose(unsealed, 'after');
    return proposal.outcome?.kind === 'appended';
  });
  expect(nodes.leader().id).toBe(unsealed.id);
  expect(unsealed.node.status().forgeries).toBe(0);
});

test('a follower that has just unsealed does not count its leader’s entries as forgeries', () => {
  const nodes = new TestNodes(3);
  const leader = nodes.get(1);
  const follower = nodes.get(2);
  follower.machine.isSealed = true;
  leader.node.campaign();
  nodes.time.pass(2_500);
  follower.machine.isSealed = false;
  leader.node.proposeControl(Buffer.from('seal configuration'), () => undefined);
  nodes.time.pass(100);
  const { lastIndex } = leader.node.status().raft;
  expect(follower.node.status()).toMatchObject({ forgeries: 0, raft: { lastIndex } });
});
