import { describe, expect, test } from 'vitest';
import { Stage } from './stage.fixture.ts';

describe('a client', () => {
  test('gets the original outcome on retry if the leader crashes between commit and response', () => {
    using stage = new Stage(3);
    const leader = stage.leader();
    const [asked] = stage.followers();
    if (asked === undefined) throw new Error('there is no follower');
    stage.written(leader, 'before');
    const committed = stage.cluster.checker.committed;
    const first = stage.write(asked, 'once', { request: 1 });
    const last = committed.lastIndex;
    stage.until(() => committed.lastIndex > last);
    leader.crash();
    expect(first.answer).toBeUndefined();
    const next = stage.leader();
    const again = stage.answered(stage.write(next, 'once', { request: 1 }));
    expect(again).toEqual({ kind: 'applied', outcome: { kind: 'written', version: 2 } });
    expect(stage.answered(stage.read(next))).toMatchObject({ found: { value: 'once', version: 2 } });
    leader.start();
    stage.end();
  });

  test('never gets a false refusal if the leader crashes during a forwarded write', () => {
    // Crash at each stage: before delivery, before the fsync, before the commit and before the response.
    for (let delayMs = 0.05; delayMs < 8; delayMs += 0.4) {
      using stage = new Stage(3);
      const leader = stage.leader();
      const [asked] = stage.followers();
      if (asked === undefined) throw new Error('there is no follower');
      stage.written(leader, 'before');
      const write = stage.write(asked, 'passed on');
      stage.pass(delayMs);
      leader.crash();
      const answer = stage.answered(write);
      const { value } = stage.answered(stage.read(stage.leader())).kind === 'read' ? { value: true } : { value: false };
      expect(value).toBe(true);
      // The checker verifies that a refused write is never committed.
      expect(['applied', 'unknown', 'refused']).toContain(answer.kind);
      leader.start();
      stage.end();
    }
  });
});
