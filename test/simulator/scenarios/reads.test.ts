import { describe, expect, test } from 'vitest';
import { electionMs, roleOf, Stage } from './stage.fixture.ts';

describe('reads', () => {
  test('queued on a paused leader do not return stale data', () => {
    using stage = new Stage(3);
    const old = stage.leader();
    stage.written(old, 'before');
    old.pause();
    const asked = Array.from({ length: 5 }, () => stage.read(old));
    stage.pass(3 * electionMs);
    stage.until(() => stage.followers().some((node) => roleOf(node) === 'leader'));
    const next = stage.leader();
    expect(next.id).not.toBe(old.id);
    stage.written(next, 'after');
    old.resume();
    for (const read of asked) {
      const answer = stage.answered(read);
      // The read may fail, but if it succeeds it must return the newer value.
      if (answer.kind === 'read') expect(answer.found).toMatchObject({ value: 'after' });
    }
    stage.end();
  });

  test('on a follower that installs a newer snapshot complete once with current data', () => {
    using stage = new Stage(3, { compaction: { everyEntries: 5_000, tailEntries: 0 } });
    const leader = stage.leader();
    const behind = stage.followers()[0] ?? leader;
    stage.written(leader, 'before');
    const rest = stage.nodes.filter((node) => node !== behind);
    stage.cut(rest, [behind]);
    for (let count = 0; count < 20; count++) stage.written(leader, `${count}`);
    // Wait for the state machine to sync, so that the log can be compacted.
    stage.pass(1_000);
    for (const node of rest) node.consensus?.compactNow();
    stage.pass(100);
    stage.mend();
    const read = stage.read(behind);
    let answers = 0;
    const again = stage.cluster.servers;
    again.read(behind, 'k', () => answers++);
    expect(stage.answered(read)).toMatchObject({ kind: 'read', found: { value: '19' } });
    stage.pass(5_000);
    expect(answers).toBe(1);
    expect(behind.consensus?.status().snapshotsInstalled).toBe(1);
    stage.end();
  });
});
