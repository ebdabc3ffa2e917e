import { describe, expect, test } from 'vitest';
import { ScenarioHarness } from './scenario-harness.fixture.ts';

describe('a client', () => {
  test('gets the original outcome on retry if the leader crashes between commit and response', () => {
    using harness = new ScenarioHarness(3);
    const leader = harness.leader();
    const [follower] = harness.followers();
    if (follower === undefined) throw new Error('there is no follower');
    harness.writeUntilApplied(leader, 'before');
    const committed = harness.cluster.checker.committed;
    const first = harness.write(follower, 'once', { request: 1 });
    const last = committed.lastIndex;
    harness.advanceUntil(() => committed.lastIndex > last);
    leader.crash();
    expect(first.result).toBeUndefined();
    const next = harness.leader();
    const retry = harness.waitForResult(harness.write(next, 'once', { request: 1 }));
    expect(retry).toEqual({ kind: 'applied', outcome: { kind: 'written', version: 2 } });
    expect(harness.waitForResult(harness.read(next))).toMatchObject({ found: { value: 'once', version: 2 } });
    leader.start();
    harness.finish();
  });

  test('never gets a false refusal if the leader crashes during a forwarded write', () => {
    // Crash at each stage: before delivery, before the fsync, before the commit and before the response.
    for (let delayMs = 0.05; delayMs < 8; delayMs += 0.4) {
      using harness = new ScenarioHarness(3);
      const leader = harness.leader();
      const [follower] = harness.followers();
      if (follower === undefined) throw new Error('there is no follower');
      harness.writeUntilApplied(leader, 'before');
      const write = harness.write(follower, 'passed on');
      harness.advance(delayMs);
      leader.crash();
      const result = harness.waitForResult(write);
      const { value } =
        harness.waitForResult(harness.read(harness.leader())).kind === 'read' ? { value: true } : { value: false };
      expect(value).toBe(true);
      // The checker verifies that a refused write is never committed.
      expect(['applied', 'unknown', 'refused']).toContain(result.kind);
      leader.start();
      harness.finish();
    }
  });
});
