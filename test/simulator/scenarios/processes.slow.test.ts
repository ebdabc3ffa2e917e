import { describe, expect, test } from 'vitest';
import { simulate } from '../simulate.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { createFaultFreeConfig, getRaftRole, ScenarioHarness } from './scenario-harness.fixture.ts';

describe('a leader paused for three seconds', () => {
  test('causes at most one election and steps down before serving requests', () => {
    using harness = new ScenarioHarness(3);
    const old = harness.leader();
    harness.writeUntilApplied(old, 'before');
    const before = harness.cluster.checker.elections.count;
    old.pause();
    const write = harness.write(old, 'late');
    const read = harness.read(old);
    harness.advance(3_000);
    const next = harness.leader();
    harness.writeUntilApplied(next, 'meanwhile');
    old.resume();
    harness.advance(1);
    expect(getRaftRole(old)).toBe('follower');
    const result = harness.waitForResult(read);
    if (result.kind === 'read') expect(result.found?.value).not.toBe('before');
    // The write is either forwarded to the new leader or refused. It is never acknowledged and then lost.
    if (harness.waitForResult(write).kind === 'applied')
      expect(harness.waitForResult(harness.read(next))).toMatchObject({ kind: 'read' });
    harness.advance(2_000);
    expect(harness.cluster.checker.elections.count - before).toBeLessThanOrEqual(1);
    harness.finish();
  });
});

test('stays linearizable and makes progress through ten minutes of random pauses', () => {
  const calm = createFaultFreeConfig(3);
  const swarm = {
    ...calm,
    every: { ...calm.every, pause: 2_000 },
    pauseMs: 1_000,
    clients: 4,
    thinkMs: 200,
    waitProbability: 0.9,
    readProbability: 0.5,
    retryProbability: 0.5,
    keys: 3,
  };
  const { failure, counts, simulatedMs } = simulate({ seed: 1, seconds: 600, swarm });
  expect(failure).toBeUndefined();
  expect(simulatedMs).toBeGreaterThanOrEqual(600_000);
  expect(counts.applied).toBeGreaterThan(500);
  expect(counts.read).toBeGreaterThan(500);
});

test.each([
  ['stays down', () => undefined],
  ['restarts', (node: SimulatedNode) => node.start()],
])('drops queued events if a node crashes while resuming and then %s', (_label, then) => {
  using harness = new ScenarioHarness(3);
  const node = harness.leader();
  const calls: string[] = [];
  node.pause();
  node.deliver(() => {
    calls.push('first');
    node.crash();
    then(node);
  });
  node.deliver(() => calls.push('second'));
  node.resume();
  expect(calls).toEqual(['first']);
  node.start();
  harness.finish();
});
