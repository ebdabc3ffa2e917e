import { LogIndex } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { queuedProposalsMax, transactionBytesMax } from './limits.ts';
import type { ProposeOutcome, ReadOutcome } from './port.ts';
import { type TestNode, type TestNodeOptions, TestNodes } from './test-nodes.fixture.ts';
import { defaultRaftLimits } from './raft/limits.ts';
import { defaultRaftTimings } from './clocks/timings.ts';

function propose(at: TestNode, text: string | Uint8Array): { outcome: ProposeOutcome | undefined } {
  const result: { outcome: ProposeOutcome | undefined } = { outcome: undefined };
  at.node.propose(typeof text === 'string' ? Buffer.from(text) : text, (outcome) => {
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

/** Starts a cluster and elects node 1. */
function startCluster(count = 3, options: ConstructorParameters<typeof TestNodes>[1] = {}): TestNodes {
  const nodes = new TestNodes(count, options);
  nodes.get(1).node.campaign();
  nodes.time.pass(200);
  expect(nodes.get(1).node.status().raft.role).toBe('leader');
  return nodes;
}

test('a fenced node does not campaign, even if it is the only voter', () => {
  const nodes = new TestNodes(1);
  const { node } = nodes.get(1);
  let isFenced = true;
  node.stopReplicationWhile(() => isFenced);
  node.campaign();
  nodes.time.pass(200);
  expect(node.status().raft).toMatchObject({ role: 'follower', term: 0 });
  isFenced = false;
  node.campaign();
  nodes.time.pass(200);
  expect(node.status().raft.role).toBe('leader');
});

test('refuses a transaction only after leaderWaitMs without a leader', () => {
  const nodes = new TestNodes(3, { timings: { leaderWaitMs: 300 } });
  const result = propose(nodes.get(2), 'a');
  nodes.time.pass(290);
  expect(result.outcome).toBeUndefined();
  nodes.time.pass(70);
  expect(result.outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
});

test('a read without a leader is refused after its deadline', () => {
  const nodes = new TestNodes(3, { timings: { readDeadlineMs: 300 } });
  const result = read(nodes.get(2));
  nodes.time.pass(360);
  expect(result.outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
});

test('enforces transactionBytesMax', () => {
  const nodes = startCluster();
  const fits = propose(nodes.get(1), new Uint8Array(transactionBytesMax));
  const tooLarge = propose(nodes.get(1), new Uint8Array(transactionBytesMax + 1));
  nodes.time.pass(100);
  expect(fits.outcome?.kind).toBe('appended');
  expect(tooLarge.outcome).toEqual({ kind: 'refused', reason: 'too-large' });
});

test('enforces queuedProposalsMax', () => {
  const nodes = new TestNodes(3);
  const results = Array.from({ length: queuedProposalsMax + 1 }, () => propose(nodes.get(1), 'x'));
  expect(results.at(-2)?.outcome).toBeUndefined();
  expect(results.at(-1)?.outcome).toEqual({ kind: 'refused', reason: 'busy' });
});

test('a sealed leader refuses transactions but accepts control entries', () => {
  const nodes = startCluster();
  nodes.get(1).machine.isSealed = true;
  const refused = propose(nodes.get(1), 'a');
  let control: ProposeOutcome | undefined;
  nodes.get(1).node.proposeControl(Buffer.from('seal configuration'), (outcome) => {
    control = outcome;
  });
  nodes.time.pass(100);
  expect(refused.outcome).toEqual({ kind: 'refused', reason: 'sealed' });
  expect(control?.kind).toBe('appended');
  expect(nodes.nodes.map((node) => node.machine.controls.length)).toEqual([1, 1, 1]);
});

test('a follower forwards control entries, and waits if there is no leader', () => {
  const nodes = startCluster();
  const outcomes: ProposeOutcome[] = [];
  const proposeControl = (): void =>
    nodes.get(2).node.proposeControl(Buffer.from('seal configuration'), (outcome) => outcomes.push(outcome));
  proposeControl();
  nodes.time.pass(100);
  expect(outcomes).toEqual([{ kind: 'appended', index: 2, term: 1, ordinal: 0 }]);
  expect(nodes.nodes.map((node) => node.machine.controls.length)).toEqual([1, 1, 1]);
  for (const id of [1, 3]) nodes.partitioned.add(nodes.get(id).id);
  nodes.until(() => nodes.get(2).node.status().raft.leader === 0);
  proposeControl();
  nodes.time.pass(defaultRaftTimings.leaderWaitMs - 100);
  expect(outcomes).toHaveLength(1);
  nodes.time.pass(200);
  expect(outcomes[1]).toEqual({ kind: 'refused', reason: 'no-leader' });
});

test('a control entry has an unknown outcome if the response is lost', () => {
  const nodes = startCluster();
  const outcomes: ProposeOutcome[] = [];
  nodes.get(2).node.proposeControl(Buffer.from('a'), (outcome) => outcomes.push(outcome));
  nodes.time.pass(0);
  nodes.partitioned.add(nodes.get(1).id);
  nodes.network.disconnect(nodes.get(1).id, nodes.get(2).id);
  nodes.time.pass(10);
  expect(outcomes).toEqual([{ kind: 'unknown' }]);
});

test('batches the transactions of one iteration into an entry and returns their positions', () => {
  const nodes = startCluster();
  const a = propose(nodes.get(1), 'a');
  const b = propose(nodes.get(2), 'b');
  const c = propose(nodes.get(2), 'c');
  nodes.time.pass(100);
  expect(a.outcome).toEqual({ kind: 'appended', index: 2, term: 1, ordinal: 0 });
  expect(b.outcome).toEqual({ kind: 'appended', index: 3, term: 1, ordinal: 0 });
  expect(c.outcome).toEqual({ kind: 'appended', index: 3, term: 1, ordinal: 1 });
  const texts = nodes.get(1).machine.texts;
  expect(texts.map((text) => text.split(':')[1])).toEqual(['a', 'b,c']);
  for (const node of nodes.nodes) expect(node.machine.texts).toEqual(texts);
});

test('a read is confirmed on every node, with an index no lower than what was acknowledged', () => {
  const nodes = startCluster();
  const written = propose(nodes.get(3), 'a');
  nodes.time.pass(50);
  const reads = nodes.nodes.map(read);
  nodes.time.pass(50);
  expect(written.outcome?.kind).toBe('appended');
  for (const { outcome } of reads) {
    expect(outcome?.kind).toBe('confirmed');
    if (outcome?.kind === 'confirmed') expect(outcome.index).toBe(2);
    if (outcome?.kind === 'confirmed') expect(outcome.timeMs).toBeGreaterThan(1_000_000);
  }
});

test.for([
  { voters: 3, roundTrips: 1 },
  { voters: 5, roundTrips: 2 },
])('a read on a follower of $voters voters takes $roundTrips round trips', ({ voters, roundTrips }) => {
  const nodes = startCluster(voters);
  nodes.time.pass(10);
  const startMs = nodes.time.nowMs;
  const result = read(nodes.get(2));
  nodes.until(() => result.outcome !== undefined, 1);
  expect(result.outcome?.kind).toBe('confirmed');
  expect(nodes.time.nowMs - startMs).toBe(2 * roundTrips);
});

test('a read on a follower takes one round trip with three voters', () => {
  const nodes = startCluster();
  const result = read(nodes.get(2));
  nodes.time.pass(2);
  expect(result.outcome?.kind).toBe('confirmed');
});

test('a follower responds to a heartbeat before it applies the entries that the heartbeat commits', () => {
  const nodes = startCluster();
  const follower = nodes.get(2);
  propose(nodes.get(1), 'a');
  nodes.time.pass(10);
  expect(follower.machine.texts).toEqual([]);
  const apply = follower.machine.apply.bind(follower.machine);
  let hasResponded: boolean | undefined;
  follower.machine.apply = (entries) => {
    hasResponded = nodes.senders.includes(follower.id);
    return apply(entries);
  };
  nodes.senders.length = 0;
  read(nodes.get(1));
  nodes.time.pass(2);
  expect(follower.machine.texts).toHaveLength(1);
  expect(hasResponded).toBe(true);
});

test('a read on a follower is not confirmed if the follower and the leader are a minority', () => {
  const nodes = startCluster(5);
  for (const id of [3, 4, 5]) nodes.partitioned.add(nodes.get(id).id);
  const result = read(nodes.get(2));
  nodes.until(() => result.outcome !== undefined);
  expect(result.outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
});

test('a forwarded transaction has an unknown outcome if the response is lost', () => {
  const nodes = startCluster();
  const result = propose(nodes.get(2), 'a');
  nodes.time.pass(0);
  nodes.partitioned.add(nodes.get(1).id);
  nodes.network.disconnect(nodes.get(1).id, nodes.get(2).id);
  nodes.time.pass(10);
  expect(result.outcome).toEqual({ kind: 'unknown' });
});

test('a transaction that waits for a new leader is appended by it', () => {
  const nodes = startCluster();
  nodes.partitioned.add(nodes.get(1).id);
  while (nodes.get(2).node.status().raft.leader !== 0) nodes.time.pass(10);
  const result = propose(nodes.get(2), 'a');
  nodes.time.pass(4_000);
  expect(result.outcome?.kind).toBe('appended');
  expect(nodes.get(3).machine.texts.at(-1)?.endsWith('a')).toBe(true);
});

test('a forwarded transaction has an unknown outcome after forwardTimeoutMs', () => {
  const nodes = startCluster(3, { timings: { forwardTimeoutMs: 500 } });
  nodes.partitioned.add(nodes.get(1).id);
  const result = propose(nodes.get(2), 'a');
  nodes.time.pass(490);
  expect(result.outcome).toBeUndefined();
  nodes.time.pass(70);
  expect(result.outcome).toEqual({ kind: 'unknown' });
});

test('a sealed node keeps its cursor and applies after resumeApply', () => {
  const nodes = startCluster();
  const sealed = nodes.get(3);
  sealed.machine.isSealed = true;
  for (const text of ['a', 'b', 'c']) {
    propose(nodes.get(1), text);
    nodes.time.pass(50);
  }
  expect(sealed.machine.texts).toEqual([]);
  sealed.machine.isSealed = false;
  sealed.node.resumeApply();
  nodes.time.pass(50);
  expect(sealed.machine.texts).toEqual(nodes.get(1).machine.texts);
  expect(sealed.machine.texts.length).toBe(3);
});

test('a follower behind the compacted log installs a snapshot and resumes replication', () => {
  const nodes = startCluster();
  const behind = nodes.get(3);
  nodes.partitioned.add(behind.id);
  for (let count = 0; count < 10; count++) {
    propose(nodes.get(1), `before ${count}`);
    nodes.time.pass(50);
  }
  const { appliedIndex } = nodes.get(1).node.status();
  nodes.get(1).node.stateSynced(appliedIndex);
  expect(nodes.get(1).node.compactNow()).toBe(appliedIndex);
  nodes.time.pass(100);
  nodes.partitioned.delete(behind.id);
  nodes.time.pass(5_000);
  propose(nodes.get(1), 'after');
  nodes.time.pass(200);
  expect(behind.node.status().snapshotsInstalled).toBe(1);
  expect(behind.machine.texts).toEqual(nodes.get(1).machine.texts);
  expect(behind.node.status().raft.firstIndex).toBe(appliedIndex + 1);
});

test('a follower far behind a busy leader needs at most two snapshots', () => {
  const compaction = { everyEntries: 50, everyBytes: 1_000_000, tailEntries: 25, tailBytes: 1_000_000 };
  const nodes = startCluster(3, { compaction });
  const leader = nodes.get(1);
  const behind = nodes.get(3);
  const serve = (entries: number): void => {
    for (let count = 0; count < entries; count++) {
      propose(leader, `${count}`);
      nodes.time.pass(4);
      for (const { node } of nodes.nodes) node.stateSynced(node.status().appliedIndex);
    }
  };
  nodes.partitioned.add(behind.id);
  serve(500);
  expect(leader.node.status().raft.firstIndex).toBeGreaterThan(400);
  nodes.partitioned.delete(behind.id);
  let served = 0;
  while (leader.node.status().appliedIndex - behind.node.status().appliedIndex > 10) {
    serve(10);
    served += 10;
    expect(served, 'entries until it has caught up').toBeLessThan(5_000);
  }
  expect(behind.node.status().snapshotsInstalled).toBeGreaterThanOrEqual(1);
  expect(behind.node.status().snapshotsInstalled).toBeLessThanOrEqual(2);
  // The snapshot transfer spanned at least one compaction interval.
  expect(served).toBeGreaterThan(compaction.everyEntries);
});

test('compaction never passes what the state machine has synced', () => {
  const nodes = startCluster();
  for (const text of ['a', 'b', 'c']) {
    propose(nodes.get(1), text);
    nodes.time.pass(50);
  }
  expect(nodes.get(1).node.compactNow()).toBe(0);
  nodes.get(1).node.stateSynced(LogIndex(3));
  expect(nodes.get(1).node.compactNow()).toBe(3);
});

test('a leader whose disk hangs gives up leadership', () => {
  const nodes = startCluster();
  nodes.stalledDisks.add(nodes.get(1).id);
  propose(nodes.get(1), 'a');
  nodes.time.pass(6_000);
  expect(nodes.get(1).node.status().raft.role).not.toBe('leader');
  expect(nodes.nodes.some((node) => node.node.status().raft.role === 'leader')).toBe(true);
  expect(nodes.get(1).events).toContain('disk-stalled');
});

test('a node that was paused ticks once for the gap', () => {
  const nodes = startCluster();
  const before = nodes.get(2).node.status();
  expect(before.lateTicks).toBe(0);
  nodes.time.pause(10_000);
  nodes.time.pass(100);
  expect(nodes.get(2).node.status().lateTicks).toBe(1);
  expect(nodes.get(1).node.status().raft.role).toBe('leader');
});

test('closing a node completes all pending requests', async () => {
  const nodes = startCluster();
  const forwarded = propose(nodes.get(2), 'a');
  nodes.time.pass(0);
  const waiting = propose(nodes.get(2), 'b');
  const reading = read(nodes.get(2));
  await nodes.get(2).node.close();
  expect(forwarded.outcome).toEqual({ kind: 'unknown' });
  expect(waiting.outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
  expect(reading.outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
  expect(propose(nodes.get(2), 'c').outcome).toEqual({ kind: 'refused', reason: 'no-leader' });
});

test('sends no messages after a fatal error, including queued ones', () => {
  const nodes = startCluster();
  const node = nodes.get(2);
  const framesSent = (): number => nodes.senders.filter((from) => from === node.id).length;
  let before = 0;
  node.machine.apply = () => {
    before = framesSent();
    throw new Error('apply failed');
  };
  propose(nodes.get(1), 'a');
  nodes.time.pass(5_000);
  expect(node.errors).toMatchObject([{ message: 'apply failed' }]);
  expect(before).toBeGreaterThan(0);
  expect(framesSent()).toBe(before);
});

/** Partitions node 3 while the leader writes and compacts its log, then heals the partition. */
function startWithLaggingFollower(options: TestNodeOptions = {}): {
  readonly nodes: TestNodes;
  readonly behind: TestNode;
} {
  const nodes = startCluster(3, options);
  const behind = nodes.get(3);
  propose(nodes.get(1), 'everywhere');
  nodes.time.pass(200);
  nodes.partitioned.add(behind.id);
  for (let count = 0; count < 5; count++) {
    propose(nodes.get(1), `${count}`);
    nodes.time.pass(50);
  }
  nodes.get(1).node.stateSynced(LogIndex(7));
  nodes.get(1).node.compactNow();
  nodes.time.pass(50);
  nodes.partitioned.delete(behind.id);
  return { nodes, behind };
}

test('a snapshot that was slow to take is not replaced, and its log is kept, while a follower installs it', () => {
  const { nodes, behind } = startWithLaggingFollower({ timings: { snapshotOfferMs: 500, snapshotHoldMs: 3_000 } });
  const leader = nodes.get(1);
  const slowMs = 5_000;
  leader.machine.onTake = (take) => void nodes.time.after(slowMs, take);
  behind.machine.onInstall = (swap) => void nodes.time.after(2 * slowMs, swap);
  for (let second = 0; second < 20; second++) {
    propose(leader, `${second}`);
    nodes.time.pass(1_000);
    leader.node.stateSynced(leader.machine.appliedIndex());
    leader.node.compactNow();
  }
  expect(leader.node.status().snapshotsTaken).toBe(1);
  expect(behind.machine.texts).toEqual(leader.machine.texts);
});

test('a leader that cannot open a snapshot retries slowly, and tells its peers if it lacks space', () => {
  const { nodes, behind } = startWithLaggingFollower({ timings: { snapshotOfferMs: 1_000 } });
  const { machine } = nodes.get(1);
  let attempts = 0;
  machine.takeSnapshot = (_reader, done) => {
    attempts++;
    done(undefined);
  };
  Object.assign(machine, { spaceShortage: () => 'sending' });
  nodes.time.pass(2_900);
  expect(attempts).toBe(3);
  expect(behind.node.status().reports.get(nodes.get(1).id)?.spaceShortage).toBe('sending');
});

test.each([
  ['continues from a former leader', false, 1],
  ['begins again with the new leader if the former one has lost its snapshot', true, 2],
])('a download %s', (_, isLost, source) => {
  const { nodes, behind } = startWithLaggingFollower();
  const former = nodes.get(1);
  const next = nodes.get(2);
  next.node.stateSynced(LogIndex(7));
  next.node.compactNow();
  const receive = behind.machine.receiveSnapshot.bind(behind.machine);
  behind.machine.receiveSnapshot = (at, done) => void nodes.time.after(400, () => receive(at, done));
  nodes.time.pass(600);
  former.node.transferLeader(next.id);
  nodes.time.pass(600);
  expect([next.node.status().snapshotsTaken, behind.machine.installed]).toEqual([1, undefined]);
  if (isLost) former.machine.readSnapshot = (_at, done) => done(undefined);
  nodes.time.pass(7_000);
  expect(behind.machine.installed?.id).toMatch(new RegExp(`^${source}-`));
  expect([behind.node.status().snapshotsInstalled, behind.machine.texts]).toEqual([1, next.machine.texts]);
});

/** Writes an entry and compacts the leader's log every 20 ms. */
function writeAndCompact(nodes: TestNodes, ms: number): void {
  const leader = nodes.get(1);
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 20) {
    propose(leader, `${nodes.time.nowMs}`);
    nodes.time.pass(20);
    leader.node.stateSynced(leader.machine.appliedIndex());
    leader.node.compactNow();
  }
  // The last commit index reaches the followers with the next tick.
  nodes.time.pass(defaultRaftTimings.tickMs * 2);
}

test('the log is kept until a follower has received the entries after its snapshot', () => {
  // With one entry in flight, the follower needs several ticks to catch up.
  const raftLimits = { ...defaultRaftLimits, appendBytesMax: 1, inflightMessagesMax: 1 };
  const { nodes, behind } = startWithLaggingFollower({ raftLimits });
  behind.machine.onInstall = (swap) => void nodes.time.after(2_000, swap);
  writeAndCompact(nodes, 5_000);
  const { snapshotsTaken, raft } = nodes.get(1).node.status();
  expect(snapshotsTaken).toBe(1);
  expect(behind.machine.texts).toEqual(nodes.get(1).machine.texts);
  expect(raft.firstIndex).toBeGreaterThan(raft.lastIndex - 5);
});

test('the log is kept for an offered snapshot that closes before the next tick', () => {
  const { nodes, behind } = startWithLaggingFollower();
  const leader = nodes.get(1);
  const index = leader.machine.appliedIndex();
  leader.machine.onTake = (take) => {
    nodes.partitioned.add(behind.id);
    take();
    leader.machine.hasReaderStalled = () => true;
  };
  nodes.time.pass(500);
  writeAndCompact(nodes, 500);
  expect(leader.node.status()).toMatchObject({ snapshotsTaken: 1, raft: { firstIndex: index + 1 } });
});

test('the log is released if a follower fails during a snapshot transfer, and kept again when it returns', () => {
  const { nodes, behind } = startWithLaggingFollower({ timings: { snapshotOfferMs: 200, snapshotHoldMs: 1_500 } });
  const leader = nodes.get(1);
  leader.machine.onTake = (take) => {
    nodes.partitioned.add(behind.id);
    const stalledMs = nodes.time.nowMs + 300;
    leader.machine.hasReaderStalled = () => nodes.time.nowMs >= stalledMs;
    take();
  };
  writeAndCompact(nodes, 2_500);
  const { firstIndex, lastIndex } = leader.node.status().raft;
  expect(firstIndex).toBeGreaterThan(lastIndex - 5);
  leader.machine.onTake = (take) => take();
  leader.machine.hasReaderStalled = () => false;
  behind.machine.onInstall = (swap) => void nodes.time.after(600, swap);
  nodes.partitioned.delete(behind.id);
  writeAndCompact(nodes, 3_000);
  expect(behind.node.status().snapshotsInstalled).toBe(1);
  expect(behind.machine.texts).toEqual(leader.machine.texts);
});

test('a compaction that finishes after a snapshot installation preserves the snapshot', () => {
  const { nodes, behind } = startWithLaggingFollower();
  behind.node.stateSynced(LogIndex(2));
  behind.machine.onInstall = (swap) => {
    expect(behind.node.compactNow()).toBe(2);
    swap();
  };
  nodes.time.pass(3_000);
  expect(behind.errors).toEqual([]);
  expect(behind.node.status().snapshotsInstalled).toBe(1);
  expect(behind.node.status().raft.firstIndex).toBe(8);
});

test('compaction never passes the last log index, even if the state is ahead', () => {
  const { nodes, behind } = startWithLaggingFollower();
  let swapState: (() => void) | undefined;
  behind.machine.onInstall = (swap) => {
    swapState = swap;
  };
  while (swapState === undefined) nodes.time.pass(1);
  // Partition the node so that it has no leader. The installed snapshot then cannot be passed to Raft.
  nodes.partitioned.add(behind.id);
  while (behind.node.status().raft.leader !== 0) nodes.time.pass(10);
  swapState();
  nodes.time.pass(1);
  behind.node.stateSynced(LogIndex(7));
  expect(behind.node.status().appliedIndex).toBe(7);
  expect(behind.node.compactNow()).toBe(2);
  nodes.partitioned.delete(behind.id);
  nodes.time.pass(3_000);
  expect(behind.errors).toEqual([]);
  expect(behind.node.status().raft.firstIndex).toBe(8);
});

test('startup completes a snapshot installation interrupted before the log reset', () => {
  const nodes = startCluster();
  const behind = nodes.get(3);
  nodes.partitioned.add(behind.id);
  for (let count = 0; count < 5; count++) {
    propose(nodes.get(1), `${count}`);
    nodes.time.pass(50);
  }
  nodes.get(1).node.stateSynced(LogIndex(6));
  nodes.get(1).node.compactNow();
  nodes.time.pass(50);
  nodes.partitioned.delete(behind.id);
  while (behind.machine.installed === undefined) nodes.time.pass(1);
  const image = behind.log.durableImage();
  expect(image.snapshot.index).toBe(0);
  nodes.network.leave(behind.id);
  void behind.log.close();
  const again = nodes.start(
    behind.id,
    nodes.nodes.map((node) => node.id),
    { image, machine: behind.machine },
  );
  // The leader offers the snapshot again once the restarted node responds.
  nodes.time.pass(3_000);
  propose(nodes.get(1), 'after');
  nodes.time.pass(200);
  expect(again.errors).toEqual([]);
  expect(again.machine.texts).toEqual(nodes.get(1).machine.texts);
  expect(again.log.durableImage().snapshot.index).toBe(6);
});

test('startup fails if the state is ahead of the log', () => {
  const nodes = startCluster();
  propose(nodes.get(1), 'a');
  nodes.time.pass(100);
  const { machine, id } = nodes.get(2);
  const { log } = new TestNodes(3).get(1);
  nodes.network.leave(id);
  expect(() => nodes.start(id, [id], { image: log.durableImage(), machine })).toThrow(
    'log: ends at entry 0, but the state holds entry 2',
  );
});
