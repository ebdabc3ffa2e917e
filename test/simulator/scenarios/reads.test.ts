import { describe, expect, test } from 'vitest';
import { wallStartMs } from '../start-driver.ts';
import { electionTimeoutMs, getRaftRole, ScenarioHarness } from './scenario-harness.fixture.ts';

describe('reads', () => {
  test('queued on a paused leader do not return stale data', () => {
    using harness = new ScenarioHarness(3);
    const old = harness.leader();
    harness.writeUntilApplied(old, 'before');
    old.pause();
    const pendingReads = Array.from({ length: 5 }, () => harness.read(old));
    harness.advance(3 * electionTimeoutMs);
    harness.advanceUntil(() => harness.followers().some((node) => getRaftRole(node) === 'leader'));
    const next = harness.leader();
    expect(next.id).not.toBe(old.id);
    harness.writeUntilApplied(next, 'after');
    old.resume();
    for (const read of pendingReads) {
      const result = harness.waitForResult(read);
      // The read may fail, but if it succeeds it must return the newer value.
      if (result.kind === 'read') expect(result.found).toMatchObject({ value: 'after' });
    }
    harness.finish();
  });

  test.each([3, 5])('of %i idle nodes get the current time, although the leader’s clock steps meanwhile', (size) => {
    using harness = new ScenarioHarness(size);
    const leader = harness.leader();
    harness.writeUntilApplied(leader, 'before');
    harness.advance(30_000);
    const startMs = wallStartMs + harness.nowMs;
    const timesMs: number[] = [];
    for (const node of harness.nodes)
      node.readIndex((outcome) => timesMs.push(outcome.kind === 'confirmed' ? outcome.timeMs : 0));
    harness.advanceUntil(() => leader.consensus?.status().raft.readsWaiting !== 0);
    leader.jumpClock(60_000);
    harness.advanceUntil(() => timesMs.length === size);
    // A reading of another voter's clock can be wrong by half of its round trip.
    for (const timeMs of timesMs) expect(Math.abs(timeMs - startMs)).toBeLessThan(500);
    harness.finish();
  });

  test('wait for the third clock if the first two disagree', () => {
    using harness = new ScenarioHarness(3);
    const leader = harness.leader();
    const slow = harness.followers()[0] ?? leader;
    harness.writeUntilApplied(leader, 'before');
    harness.advance(30_000);
    const startMs = wallStartMs + harness.nowMs;
    const timesMs: number[] = [];
    slow.pause();
    leader.jumpClock(-50_000);
    leader.readIndex((outcome) => timesMs.push(outcome.kind === 'confirmed' ? outcome.timeMs : 0));
    harness.advance(100);
    slow.resume();
    harness.advanceUntil(() => timesMs.length > 0);
    expect(Math.abs((timesMs[0] ?? 0) - startMs)).toBeLessThan(500);
    harness.finish();
  });

  test('on a follower that installs a newer snapshot complete once with current data', () => {
    using harness = new ScenarioHarness(3, { compaction: { everyEntries: 5_000, tailEntries: 0 } });
    const leader = harness.leader();
    const behind = harness.followers()[0] ?? leader;
    harness.writeUntilApplied(leader, 'before');
    const rest = harness.nodes.filter((node) => node !== behind);
    harness.partition(rest, [behind]);
    for (let count = 0; count < 20; count++) harness.writeUntilApplied(leader, `${count}`);
    // Wait for the state machine to sync, so that the log can be compacted.
    harness.advance(1_000);
    for (const node of rest) node.consensus?.compactNow();
    harness.advance(100);
    harness.healPartition();
    const read = harness.read(behind);
    let responseCount = 0;
    const servers = harness.cluster.servers;
    servers.read(behind, 'k', () => responseCount++);
    expect(harness.waitForResult(read)).toMatchObject({ kind: 'read', found: { value: '19' } });
    harness.advance(5_000);
    expect(responseCount).toBe(1);
    expect(behind.consensus?.status().snapshotsInstalled).toBe(1);
    harness.finish();
  });
});
