import { LogIndex } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { statusReportIntervalMs } from '../limits.ts';
import { snapshotRequestIntervalMs } from './state-refetch.ts';
import { type TestNode, TestNodes } from '../test-nodes.fixture.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';

/** Time for every node to apply a commit. Commit updates may be deferred by one tick. */
const propagationMs = 2 * defaultRaftTimings.tickMs;
const electionMs = defaultRaftTimings.tickMs * defaultRaftTimings.electionTicks;

function write(nodes: TestNodes, ...texts: readonly string[]): void {
  for (const text of texts) {
    findLeader(nodes).node.propose(Buffer.from(text), () => undefined);
    nodes.time.pass(propagationMs);
  }
}

function startCluster(count = 3): TestNodes {
  const nodes = new TestNodes(count);
  nodes.get(1).node.campaign();
  nodes.time.pass(300);
  return nodes;
}

function findLeader(nodes: TestNodes): TestNode {
  const leaders = nodes.nodes.filter(({ node }) => node.status().raft.role === 'leader');
  return leaders.toSorted((a, b) => b.node.status().raft.term - a.node.status().raft.term)[0] ?? nodes.get(1);
}

const listAppliedTexts = (node: TestNode): readonly string[] =>
  node.machine.texts.map((text) => text.slice(text.indexOf(':') + 1));

/** Simulates the detection of a corrupt state on a node. */
function markCorrupt(node: TestNode): void {
  node.machine.isStateCorrupt = true;
  node.node.refetchState();
}

describe('a corrupt state', () => {
  test('applies nothing until a peer’s snapshot replaces it, then resumes from the local log', () => {
    const nodes = startCluster();
    write(nodes, 'a', 'b');
    const follower = nodes.get(3);
    markCorrupt(follower);
    follower.machine.applied = [];
    const { firstIndex } = follower.node.status().raft;
    findLeader(nodes).node.propose(Buffer.from('c'), () => undefined);
    while (findLeader(nodes).node.status().appliedIndex < 4) nodes.time.pass(1);
    expect(listAppliedTexts(follower)).toEqual([]);
    expect(follower.node.status().isStateRefetching).toBe(true);
    nodes.time.pass(snapshotRequestIntervalMs + 500);
    write(nodes, 'd');
    expect(listAppliedTexts(follower)).toEqual(['a', 'b', 'c', 'd']);
    expect(follower.node.status()).toMatchObject({ isStateRefetching: false, statesRefetched: 1 });
    // The log was not reset.
    expect(follower.node.status().raft.firstIndex).toBe(firstIndex);
    expect(follower.errors).toEqual([]);
  });

  test('can be replaced by an older snapshot and a log replay', () => {
    const nodes = startCluster();
    write(nodes, 'a', 'b');
    const leader = nodes.get(1);
    const other = nodes.get(2);
    // Seal node 2 during the next writes, so that its state falls behind. It will be the only node that can supply a
    // snapshot.
    other.machine.isSealed = true;
    write(nodes, 'c', 'd');
    other.machine.isSealed = false;
    const follower = nodes.get(3);
    expect(listAppliedTexts(follower)).toEqual(['a', 'b', 'c', 'd']);
    markCorrupt(leader);
    markCorrupt(follower);
    follower.machine.applied = [];
    nodes.time.pass(3 * snapshotRequestIntervalMs + 2 * electionMs);
    expect(listAppliedTexts(follower)).toEqual(['a', 'b', 'c', 'd']);
    expect(follower.machine.installed?.index).toBe(3);
    expect([leader.errors, follower.errors]).toEqual([[], []]);
  });

  test('on the leader causes a leadership transfer', () => {
    const nodes = startCluster();
    write(nodes, 'a');
    markCorrupt(nodes.get(1));
    nodes.time.pass(electionMs);
    expect(findLeader(nodes).id).not.toBe(1);
    nodes.time.pass(snapshotRequestIntervalMs + 500);
    write(nodes, 'b');
    expect(listAppliedTexts(nodes.get(1))).toEqual(['a', 'b']);
    expect(nodes.get(1).node.status().isStateRefetching).toBe(false);
  });

  test('is replaced after a restart, even if it is behind the compacted log', () => {
    const nodes = startCluster();
    write(nodes, 'a', 'b', 'c');
    const follower = nodes.get(3);
    follower.node.stateSynced(LogIndex(4));
    expect(follower.node.compactNow()).toBe(4);
    nodes.time.pass(50);
    write(nodes, 'd');
    const image = follower.log.durableImage();
    expect(image.snapshot.index).toBe(4);
    nodes.network.leave(follower.id);
    void follower.node.close();
    const { machine } = new TestNodes(3).get(3);
    const ids = nodes.nodes.map(({ id }) => id);
    expect(() => new TestNodes(3).start(follower.id, ids, { image, machine })).toThrow();
    machine.isStateCorrupt = true;
    const again = nodes.start(follower.id, ids, { image, machine });
    nodes.time.pass(2 * snapshotRequestIntervalMs);
    write(nodes, 'e');
    expect(listAppliedTexts(again)).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(again.errors).toEqual([]);
  });

  test('blocks log compaction until it is replaced', () => {
    const nodes = startCluster();
    write(nodes, 'a', 'b', 'c');
    const follower = nodes.get(3);
    follower.node.stateSynced(LogIndex(4));
    markCorrupt(follower);
    nodes.time.pass(1);
    expect(follower.node.compactNow()).toBe(0);
    nodes.time.pass(snapshotRequestIntervalMs + 500);
    // Compaction must stop at the installed snapshot's index. The earlier `stateSynced` call described the old state
    // and no longer counts.
    write(nodes, 'd');
    expect(follower.node.compactNow()).toBe(follower.machine.installed?.index);
  });

  test('is replaced even if taking a snapshot outlasts the retry interval', () => {
    const nodes = startCluster();
    write(nodes, 'a', 'b');
    const takeMs = snapshotRequestIntervalMs + 500;
    let takes = 0;
    for (const id of [1, 2])
      nodes.get(id).machine.onTake = (taken) => {
        takes++;
        nodes.time.after(takeMs, taken);
      };
    const follower = nodes.get(3);
    markCorrupt(follower);
    nodes.time.pass(4 * takeMs);
    write(nodes, 'c');
    expect(listAppliedTexts(follower)).toEqual(['a', 'b', 'c']);
    // One snapshot for the first request and one for the retry.
    expect(takes).toBe(2);
  });

  test.each([1, 2, 3, 4])('is replaced if only voter %i of five can take a snapshot', (source) => {
    const nodes = startCluster(5);
    write(nodes, 'a');
    for (const { id, machine } of nodes.nodes) if (id !== source) machine.onTake = () => undefined;
    const follower = nodes.get(5);
    markCorrupt(follower);
    nodes.time.pass(4 * snapshotRequestIntervalMs);
    expect(follower.node.status()).toMatchObject({ isStateRefetching: false, statesRefetched: 1 });
  });

  test('is fetched only once if the node also lags behind the compacted log', () => {
    const nodes = startCluster();
    const follower = nodes.get(3);
    nodes.partitioned.add(follower.id);
    write(nodes, 'a', 'b', 'c');
    nodes.get(1).node.stateSynced(LogIndex(4));
    expect(nodes.get(1).node.compactNow()).toBe(4);
    markCorrupt(follower);
    nodes.time.pass(propagationMs);
    nodes.partitioned.clear();
    nodes.time.pass(3 * snapshotRequestIntervalMs);
    expect(listAppliedTexts(follower)).toEqual(['a', 'b', 'c']);
    expect(follower.node.status()).toMatchObject({ isStateRefetching: false, snapshotsInstalled: 1 });
  });

  test('is no longer fetched once a restore has replaced it', () => {
    const nodes = startCluster();
    write(nodes, 'a');
    for (const node of nodes.nodes) node.machine.onTake = () => undefined;
    const follower = nodes.get(3);
    markCorrupt(follower);
    nodes.time.pass(propagationMs);
    follower.machine.isStateCorrupt = false;
    nodes.time.pass(propagationMs);
    expect(follower.node.status().isStateRefetching).toBe(false);
  });

  test('is never offered to peers, which keep retrying', () => {
    const nodes = startCluster();
    write(nodes, 'a');
    for (const node of nodes.nodes) markCorrupt(node);
    nodes.time.pass(4 * snapshotRequestIntervalMs);
    expect(nodes.nodes.map(({ node }) => node.status().isStateRefetching)).toEqual([true, true, true]);
    expect(nodes.nodes.every(({ machine }) => machine.installed === undefined)).toBe(true);
  });
});

describe('state digest comparison', () => {
  /** Starts a cluster in which the last node's state diverges from the others. */
  function startDivergedCluster(count: number): TestNodes {
    const nodes = startCluster(count);
    write(nodes, 'a');
    nodes.get(count).machine.digestSuffix = '!';
    write(nodes, 'b');
    nodes.time.pass(2 * statusReportIntervalMs + 200);
    return nodes;
  }

  test('reports nothing for identical states', () => {
    const nodes = startCluster();
    write(nodes, 'a', 'b', 'c');
    nodes.time.pass(5 * statusReportIntervalMs);
    expect(nodes.nodes.flatMap(({ machine }) => machine.mismatches)).toEqual([]);
  });

  test('marks only the minority state as outvoted', () => {
    const nodes = startDivergedCluster(3);
    expect(nodes.get(3).machine.mismatches.some(({ isOutvoted }) => isOutvoted)).toBe(true);
    for (const id of [1, 2])
      expect(nodes.get(id).machine.mismatches).toEqual([{ index: 3, node: 3, isOutvoted: false }]);
    markCorrupt(nodes.get(3));
    nodes.time.pass(snapshotRequestIntervalMs + 500);
    write(nodes, 'c');
    nodes.time.pass(3 * statusReportIntervalMs);
    expect(listAppliedTexts(nodes.get(3))).toEqual(['a', 'b', 'c']);
    const before = nodes.get(1).machine.mismatches.length;
    nodes.time.pass(3 * statusReportIntervalMs);
    expect(nodes.get(1).machine.mismatches.length).toBe(before);
  });

  test('reports a mismatch once on both nodes if there is no majority', () => {
    const nodes = startDivergedCluster(2);
    nodes.time.pass(5 * statusReportIntervalMs);
    expect(nodes.get(1).machine.mismatches).toEqual([{ index: 3, node: 2, isOutvoted: false }]);
    expect(nodes.get(2).machine.mismatches).toEqual([{ index: 3, node: 1, isOutvoted: false }]);
  });
});
