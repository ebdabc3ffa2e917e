import { describe, expect, test } from 'vitest';
import { criticalFreeSpaceRatio, leaderTransferRetryMs, statusReportIntervalMs } from '../limits.ts';
import { diskStallCooldownElectionTimeouts } from './disk-stall.ts';
import type { MemoryLogImage } from '../log/memory-log.fixture.ts';
import type { PeerTermAndCommitIndex, PeerTermAndCommitIndexStore } from '../members/member-reports.ts';
import type { ProposeOutcome, ReadOutcome } from '../port.ts';
import {
  buildDiskSpace,
  type TestNode,
  TestStateMachine,
  TestNodes,
  type TestNodeOptions,
} from '../test-nodes.fixture.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';

const electionMs = defaultRaftTimings.tickMs * defaultRaftTimings.electionTicks;

function propose(at: TestNode, text: string, allowedWhenDiskFull = false): { outcome: ProposeOutcome | undefined } {
  const result: { outcome: ProposeOutcome | undefined } = { outcome: undefined };
  at.node.propose(Buffer.from(text), (outcome) => (result.outcome = outcome), { allowedWhenDiskFull });
  return result;
}

function read(at: TestNode): { outcome: ReadOutcome | undefined } {
  const result: { outcome: ReadOutcome | undefined } = { outcome: undefined };
  at.node.readIndex((outcome) => (result.outcome = outcome));
  return result;
}

/** Starts three nodes and elects node 1. */
function startCluster(options: TestNodeOptions = {}): TestNodes {
  const nodes = new TestNodes(3, options);
  nodes.get(1).node.campaign();
  nodes.time.pass(300);
  expect(findLeader(nodes)?.id).toBe(1);
  return nodes;
}

function findLeader(nodes: TestNodes): TestNode | undefined {
  const leaders = nodes.nodes.filter(({ node }) => node.status().raft.role === 'leader');
  return leaders.toSorted((a, b) => b.node.status().raft.term - a.node.status().raft.term)[0];
}

/** Returns a node's applied transactions without their timestamps. */
function listAppliedTexts(node: TestNode): readonly string[] {
  return node.machine.texts.map((text) => text.slice(text.indexOf(':') + 1));
}

const refusedFull = { kind: 'refused', reason: 'disk-full' };

describe('a full disk', () => {
  test('on the leader blocks writes, allows deletions and triggers a leadership transfer', () => {
    const nodes = startCluster();
    nodes.diskSpaces.set(1, buildDiskSpace('full'));
    while (nodes.get(1).node.status().diskSpace?.level !== 'full') nodes.time.pass(1);
    nodes.time.pass(defaultRaftTimings.tickMs);
    expect(propose(nodes.get(1), 'here').outcome).toEqual(refusedFull);
    const deletion = propose(nodes.get(1), 'delete', true);
    nodes.time.pass(100);
    expect(deletion.outcome?.kind).toBe('appended');
    nodes.time.pass(leaderTransferRetryMs + statusReportIntervalMs);
    expect(findLeader(nodes)?.id).not.toBe(1);
    const after = nodes.nodes.map((node, at) => propose(node, `after ${at}`));
    nodes.time.pass(200);
    expect(after.map(({ outcome }) => outcome?.kind)).toEqual(['appended', 'appended', 'appended']);
    expect(listAppliedTexts(nodes.get(1)).join()).toBe(listAppliedTexts(nodes.get(2)).join());
  });

  test('on the leader makes followers refuse writes within a second', () => {
    const nodes = startCluster();
    for (const id of [1, 2, 3]) nodes.diskSpaces.set(id, buildDiskSpace('full'));
    nodes.time.pass(statusReportIntervalMs + 100);
    expect(nodes.nodes.map((node) => propose(node, 'x').outcome)).toEqual([refusedFull, refusedFull, refusedFull]);
    expect(nodes.get(3).node.status().reports.get(nodes.get(1).id)).toMatchObject({ disk: 'full', freeBytes: 900 });
  });

  test('on all nodes keeps the leader, allows reads, and recovers when space is freed', () => {
    const nodes = startCluster();
    for (const id of [1, 2, 3]) nodes.diskSpaces.set(id, buildDiskSpace('full'));
    nodes.time.pass(3 * leaderTransferRetryMs);
    expect(findLeader(nodes)?.id).toBe(1);
    const reads = nodes.nodes.map(read);
    const deletion = nodes.nodes.map((node) => propose(node, 'revoke', true));
    nodes.time.pass(100);
    expect(reads.map(({ outcome }) => outcome?.kind)).toEqual(['confirmed', 'confirmed', 'confirmed']);
    expect(deletion.map(({ outcome }) => outcome?.kind)).toEqual(['appended', 'appended', 'appended']);
    nodes.diskSpaces.clear();
    nodes.time.pass(statusReportIntervalMs + 100);
    const again = propose(nodes.get(2), 'again');
    nodes.time.pass(100);
    expect(again.outcome?.kind).toBe('appended');
  });

  test('on followers blocks writes only if no quorum has space', () => {
    const nodes = startCluster();
    nodes.diskSpaces.set(3, buildDiskSpace('full'));
    nodes.time.pass(statusReportIntervalMs + 100);
    const one = propose(nodes.get(1), 'a');
    nodes.diskSpaces.set(2, buildDiskSpace('full'));
    nodes.time.pass(statusReportIntervalMs + 100);
    expect(one.outcome?.kind).toBe('appended');
    expect(propose(nodes.get(1), 'b').outcome).toEqual(refusedFull);
    expect(findLeader(nodes)?.id).toBe(1);
  });

  test('does not block writes at the low level', () => {
    const nodes = startCluster();
    for (const id of [1, 2, 3]) nodes.diskSpaces.set(id, buildDiskSpace('low'));
    nodes.time.pass(statusReportIntervalMs + 100);
    const written = propose(nodes.get(2), 'a');
    nodes.time.pass(100);
    expect(written.outcome?.kind).toBe('appended');
  });

  test('makes a node campaign only if no other node takes the lead', () => {
    const nodes = startCluster();
    nodes.diskSpaces.set(2, buildDiskSpace('full'));
    nodes.time.pass(statusReportIntervalMs + 100);
    nodes.partitioned.add(nodes.get(1).id);
    nodes.time.pass(4 * electionMs);
    expect(findLeader(nodes)?.id).toBe(3);

    const full = startCluster();
    for (const id of [2, 3]) full.diskSpaces.set(id, buildDiskSpace('full'));
    full.partitioned.add(full.get(1).id);
    full.time.pass(12 * electionMs);
    expect([2, 3]).toContain(findLeader(full)?.id);
  });
});

describe('an exhausted disk', () => {
  test('starts below a quarter of stopBytes', () => {
    expect(criticalFreeSpaceRatio).toBe(0.25);
  });

  test('on the leader blocks deletions too', () => {
    const nodes = startCluster();
    for (const id of [1, 2, 3]) nodes.diskSpaces.set(id, buildDiskSpace('exhausted'));
    const deletion = propose(nodes.get(1), 'delete', true);
    let control: ProposeOutcome | undefined;
    nodes.get(1).node.proposeControl(Buffer.from('seal'), (outcome) => (control = outcome));
    nodes.time.pass(100);
    expect([deletion.outcome, control]).toEqual([refusedFull, refusedFull]);
  });

  test('on a follower stops replication until space is freed', () => {
    const nodes = startCluster();
    nodes.diskSpaces.set(3, buildDiskSpace('exhausted'));
    for (const text of ['a', 'b', 'c']) {
      propose(nodes.get(1), text);
      nodes.time.pass(50);
    }
    expect(listAppliedTexts(nodes.get(1))).toEqual(['a', 'b', 'c']);
    expect(nodes.get(3).log.durableImage().entries.length).toBe(1);
    nodes.diskSpaces.delete(3);
    nodes.time.pass(2 * electionMs);
    expect(listAppliedTexts(nodes.get(3))).toEqual(['a', 'b', 'c']);
    expect(findLeader(nodes)?.id).toBe(1);
  });
});

describe('a stalled disk', () => {
  test('ends leadership within three election timeouts, without false acknowledgements', () => {
    const nodes = startCluster();
    const before = propose(nodes.get(1), 'before');
    nodes.time.pass(100);
    nodes.stalledDisks.add(nodes.get(1).id);
    const own = propose(nodes.get(1), 'own');
    const forwarded = propose(nodes.get(2), 'forwarded');
    nodes.time.pass(3 * electionMs);
    expect(before.outcome?.kind).toBe('appended');
    const leader = findLeader(nodes);
    expect([2, 3]).toContain(leader?.id);
    expect(leader?.node.status().raft.term).toBeGreaterThan(nodes.get(1).node.status().raft.vote === 1 ? 1 : 0);
    // Check that the new leader applies proposals that were reported as `appended`.
    nodes.time.pass(electionMs);
    for (const { outcome } of [own, forwarded]) {
      if (outcome?.kind === 'appended')
        expect(listAppliedTexts(leader ?? nodes.get(2)).join()).toMatch(/own|forwarded/);
    }
    expect(nodes.get(1).machine.texts.length).toBeLessThanOrEqual(listAppliedTexts(nodes.get(2)).length);
  });

  test('queues proposals for the next leader, and refuses them if none is elected', () => {
    const nodes = startCluster();
    nodes.stalledDisks.add(nodes.get(1).id);
    propose(nodes.get(1), 'hangs');
    while (!nodes.get(1).node.status().isDiskStalled) nodes.time.pass(1);
    const waiting = propose(nodes.get(1), 'waits');
    nodes.time.pass(3 * electionMs);
    expect(waiting.outcome?.kind).toBe('appended');
    expect(listAppliedTexts(findLeader(nodes) ?? nodes.get(1))).toContain('waits');

    const alone = new TestNodes(1);
    alone.get(1).node.campaign();
    alone.time.pass(300);
    alone.stalledDisks.add(alone.get(1).id);
    propose(alone.get(1), 'hangs');
    while (!alone.get(1).node.status().isDiskStalled) alone.time.pass(1);
    const { lastIndex } = alone.get(1).node.status().raft;
    const refused = propose(alone.get(1), 'refused');
    alone.time.pass(defaultRaftTimings.leaderWaitMs + 200);
    expect(refused.outcome?.kind).toBe('refused');
    expect(alone.get(1).node.status().raft.lastIndex).toBe(lastIndex);
  });

  test('prevents campaigning until the node recovers', () => {
    const nodes = startCluster();
    nodes.stalledDisks.add(nodes.get(2).id);
    propose(nodes.get(1), 'a');
    nodes.time.pass(electionMs);
    nodes.partitioned.add(nodes.get(1).id);
    // One of the two reachable nodes cannot write, so nothing commits. The stalled node must not campaign.
    for (let ms = 0; ms < 6 * electionMs; ms += 10) {
      nodes.time.pass(10);
      expect(nodes.get(2).node.status().raft.role).toBe('follower');
    }
    nodes.partitioned.delete(nodes.get(1).id);
    nodes.stalledDisks.delete(nodes.get(2).id);
    // The simulated disk never completes the stalled write, so restart the node.
    const image = nodes.get(2).log.durableImage();
    const { machine } = nodes.get(2);
    nodes.network.leave(nodes.get(2).id);
    const again = restart(nodes, 2, { image, machine });
    nodes.time.pass(6 * electionMs);
    propose(findLeader(nodes) ?? nodes.get(1), 'b');
    nodes.time.pass(200);
    expect(listAppliedTexts(again).at(-1)).toBe('b');
  });

  test('causes a leadership transfer and delays re-election after a sustained stall', () => {
    const slow = { ms: 1 };
    const nodes = startCluster();
    nodes.diskLatencies.set(1, () => slow.ms);
    slow.ms = 2.5 * electionMs;
    propose(nodes.get(1), 'slow');
    nodes.time.pass(electionMs);
    slow.ms = 1;
    nodes.time.pass(2.5 * electionMs);
    const stalls = nodes.get(1).events.filter((event) => event.startsWith('disk-'));
    expect(stalls.slice(0, 2)).toEqual(['disk-stalled', 'disk-recovered']);
    expect(stalls.length).toBe(2 * nodes.get(1).node.status().diskStalls);
    expect(findLeader(nodes)?.id).not.toBe(1);
    // The node does not start an election for some time after its disk recovers.
    const roleAfterCampaign = (): string => {
      nodes.get(1).node.campaign();
      nodes.time.pass(1);
      return nodes.get(1).node.status().raft.role;
    };
    expect(roleAfterCampaign()).toBe('follower');
    nodes.time.pass(diskStallCooldownElectionTimeouts * electionMs);
    expect(roleAfterCampaign()).toBe('pre-candidate');
  });
});

function restart(
  nodes: TestNodes,
  id: number,
  before: { readonly image: MemoryLogImage; readonly machine: TestStateMachine },
  options: TestNodeOptions = {},
): TestNode {
  const ids = nodes.nodes.map((node) => node.id);
  return nodes.start(nodes.get(id).id, ids, { ...before, ...options });
}

/** Copies node 3's disk, commits more entries, stops the node and returns the stale copy. */
function stopWithStaleDisk(nodes: TestNodes): { readonly image: MemoryLogImage; readonly machine: TestStateMachine } {
  const image = nodes.get(3).log.durableImage();
  const machine = new TestStateMachine(nodes.get(3).id);
  for (const text of ['a', 'b', 'c']) {
    propose(nodes.get(1), text);
    nodes.time.pass(50);
  }
  nodes.time.pass(statusReportIntervalMs + 100);
  nodes.network.leave(nodes.get(3).id);
  void nodes.get(3).node.close();
  return { image, machine };
}

describe('a disk that was rolled back', () => {
  test('is detected by the leader, and the node stops voting and acknowledging', () => {
    const nodes = startCluster();
    const again = restart(nodes, 3, stopWithStaleDisk(nodes));
    nodes.time.pass(500);
    expect(again.node.quarantine()).toMatch(/(node|leader) [12] .*entry 4\b.*but its log ends at entry 1 in term 1/);
    expect(again.events).toContain('quarantined');
    expect(again.events.at(-1)).toMatch(/^must be kept: /);
    expect(again.errors).toEqual([]);
    const image = again.log.durableImage();
    propose(nodes.get(1), 'd');
    nodes.time.pass(2_000);
    expect(again.log.durableImage()).toEqual(image);
    expect(propose(again, 'x').outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
    expect(read(again).outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
  });

  test('is detected after a leadership change', () => {
    const nodes = startCluster();
    const before = stopWithStaleDisk(nodes);
    nodes.get(1).node.transferLeader(nodes.get(2).id);
    nodes.time.pass(500);
    expect(findLeader(nodes)?.id).toBe(2);
    const again = restart(nodes, 3, before);
    nodes.time.pass(500);
    expect(again.node.quarantine()).toMatch(/entry 4\b/);
  });

  test('is detected from stored high-water marks after all peers restart', () => {
    const stored = new Map<number, Map<number, PeerTermAndCommitIndex>>();
    const openMarkStore = (id: number): PeerTermAndCommitIndexStore => {
      const highWaterMarks = stored.get(id) ?? new Map<number, PeerTermAndCommitIndex>();
      stored.set(id, highWaterMarks);
      return {
        highWaterMarks: new Map(
          nodes.nodes.flatMap((node) => {
            const highWaterMark = highWaterMarks.get(node.id);
            return highWaterMark === undefined ? [] : [[node.id, highWaterMark]];
          }),
        ),
        save: (node, highWaterMark) => highWaterMarks.set(node, highWaterMark),
      };
    };
    const nodes = startCluster();
    const images = new Map<number, { image: MemoryLogImage; machine: TestStateMachine }>();
    const restartAll = (ids: readonly number[]): void => {
      for (const id of ids) {
        const { log, machine, node } = nodes.get(id);
        images.set(id, { image: log.durableImage(), machine });
        nodes.network.leave(nodes.get(id).id);
        void node.close();
      }
      for (const id of ids) restart(nodes, id, images.get(id) ?? expect.unreachable(), { memory: openMarkStore(id) });
    };
    restartAll([1, 2, 3]);
    nodes.time.pass(4 * electionMs);
    const leader = findLeader(nodes) ?? expect.unreachable();
    const old = { image: nodes.get(3).log.durableImage(), machine: new TestStateMachine(nodes.get(3).id) };
    for (const text of ['a', 'b', 'c']) {
      propose(leader, text);
      nodes.time.pass(50);
    }
    nodes.time.pass(statusReportIntervalMs + 100);
    images.set(3, old);
    for (const id of [1, 2, 3]) {
      nodes.network.leave(nodes.get(id).id);
      if (id !== 3) images.set(id, { image: nodes.get(id).log.durableImage(), machine: nodes.get(id).machine });
      void nodes.get(id).node.close();
    }
    for (const id of [3, 2, 1])
      restart(nodes, id, images.get(id) ?? expect.unreachable(), { memory: openMarkStore(id) });
    nodes.time.pass(4 * electionMs);
    expect(nodes.get(3).node.quarantine()).toMatch(/recorded that this node held entry \d+/);
    expect([1, 2]).toContain(findLeader(nodes)?.id);
    expect(listAppliedTexts(findLeader(nodes) ?? nodes.get(3))).toEqual(['a', 'b', 'c']);
  });

  test('is detected from the term alone', () => {
    const nodes = startCluster();
    const image = nodes.get(3).log.durableImage();
    nodes.get(1).node.transferLeader(nodes.get(2).id);
    nodes.time.pass(300);
    nodes.get(2).node.transferLeader(nodes.get(1).id);
    nodes.time.pass(statusReportIntervalMs + 300);
    const { term } = nodes.get(3).node.status().raft;
    nodes.network.leave(nodes.get(3).id);
    void nodes.get(3).node.close();
    const again = restart(nodes, 3, {
      image: { ...image, entries: nodes.get(3).log.durableImage().entries },
      machine: new TestStateMachine(nodes.get(3).id),
    });
    nodes.time.pass(500);
    expect(term).toBeGreaterThan(image.hardState.term);
    expect(again.node.quarantine()).toMatch(/held entry \d+ and term 3/);
  });

  test('keeps the node quarantined after a restart', () => {
    const nodes = startCluster();
    const before = stopWithStaleDisk(nodes);
    const again = restart(nodes, 3, before, { quarantine: 'disk rolled back' });
    nodes.time.pass(6 * electionMs);
    expect(again.node.quarantine()).toBe('disk rolled back');
    expect(again.node.status().electionsStarted).toBe(0);
    expect(again.log.durableImage()).toEqual(before.image);
    expect(findLeader(nodes)?.id).toBe(1);
  });

  test('is not reported after a normal restart with log truncation', () => {
    const nodes = startCluster();
    for (let round = 0; round < 4; round++) {
      // Partition the leader and give it an entry that it cannot replicate. That entry is truncated when the node
      // rejoins.
      const leader = findLeader(nodes) ?? expect.unreachable();
      nodes.partitioned.add(leader.id);
      propose(leader, `lost ${round}`);
      nodes.time.pass(4 * electionMs);
      nodes.partitioned.delete(leader.id);
      const { log, machine } = nodes.get(leader.id);
      nodes.network.leave(leader.id);
      void leader.node.close();
      restart(nodes, leader.id, { image: log.durableImage(), machine });
      nodes.time.pass(2 * electionMs);
      propose(findLeader(nodes) ?? leader, `kept ${round}`);
      nodes.time.pass(300);
    }
    for (const { node, events } of nodes.nodes) {
      expect(node.quarantine()).toBeUndefined();
      expect(events).not.toContain('peer-rolled-back');
    }
    expect(listAppliedTexts(nodes.get(1))).toEqual(listAppliedTexts(nodes.get(2)));
  });
});
