import { expect, test } from 'vitest';
import { Stage } from './stage.fixture.ts';

/**
 * Crashes a follower at I/O step `count` of a snapshot install and checks recovery. Returns false if the install
 * finished first.
 */
function diesAtEffect(count: number): boolean {
  using stage = new Stage(3, { compaction: { everyEntries: 5_000, tailEntries: 0 } });
  const leader = stage.leader();
  const behind = stage.followers()[0] ?? leader;
  const rest = stage.nodes.filter((node) => node !== behind);
  stage.written(leader, 'before');
  stage.cut(rest, [behind]);
  // Write enough data for a snapshot of several chunks.
  for (let written = 0; written < 30; written++) stage.written(leader, `${written}`, `s${written}`);
  stage.pass(1_000);
  for (const node of rest) node.consensus?.compactNow();
  stage.pass(100);
  behind.crashAtEffect(count);
  stage.mend();
  // Routine messages also count as I/O steps, so stop waiting once the install completes.
  const isOver = (): boolean => !behind.isUp || (behind.machine?.state.index ?? 0) >= 32;
  stage.until(isOver);
  const hasDied = !behind.isUp;
  behind.start();
  stage.end();
  expect(behind.machine?.state.values.get('s29')?.value).toBe('29');
  return hasDied;
}

test('recovers from a crash at every step of a snapshot install', () => {
  let steps = 0;
  while (diesAtEffect(steps + 1)) steps++;
  expect(steps).toBeGreaterThan(15);
});
