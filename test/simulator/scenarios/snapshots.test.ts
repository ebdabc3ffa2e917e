import { expect, test } from 'vitest';
import { ScenarioHarness } from './scenario-harness.fixture.ts';

/**
 * Crashes a follower at I/O step `count` of a snapshot install and checks recovery. Returns false if the install
 * finished first.
 */
function crashDuringInstall(count: number): boolean {
  using harness = new ScenarioHarness(3, { compaction: { everyEntries: 5_000, tailEntries: 0 } });
  const leader = harness.leader();
  const behind = harness.followers()[0] ?? leader;
  const rest = harness.nodes.filter((node) => node !== behind);
  harness.writeUntilApplied(leader, 'before');
  harness.partition(rest, [behind]);
  // Write enough data for a snapshot of several chunks.
  for (let written = 0; written < 30; written++) harness.writeUntilApplied(leader, `${written}`, `s${written}`);
  harness.advance(1_000);
  for (const node of rest) node.consensus?.compactNow();
  harness.advance(100);
  behind.crashAtEffect(count);
  harness.healPartition();
  // Wait until the follower crashes or finishes installing the snapshot. Waiting longer would let unrelated I/O trigger
  // the scheduled crash.
  const isOver = (): boolean => !behind.isUp || (behind.machine?.state.index ?? 0) >= 32;
  harness.advanceUntil(isOver);
  const hasDied = !behind.isUp;
  behind.start();
  harness.finish();
  expect(behind.machine?.state.values.get('s29')?.value).toBe('29');
  return hasDied;
}

test('recovers from a crash at every step of a snapshot install', () => {
  let steps = 0;
  while (crashDuringInstall(steps + 1)) steps++;
  expect(steps).toBeGreaterThan(15);
});
