import type { AutopilotHost } from '@lockstep/core/autopilot/autopilot';
import type { LeaderTransferOutcome, MembershipOutcome } from '@lockstep/core/port';
import type { MembershipStep } from '@lockstep/core/raft/types';
import { expect, test } from 'vitest';
import type { SimulatedNode } from '../simulated-node.ts';
import { ScenarioHarness, toMember } from './scenario-harness.fixture.ts';

/** Time in which every node sends a status report. */
const reportMs = 1_100;

/** Waits for a working cluster, and returns its leader and its first and last follower. */
function settle(harness: ScenarioHarness): readonly [SimulatedNode, SimulatedNode, SimulatedNode] {
  harness.writeUntilApplied(harness.leader(), 'first');
  harness.advance(100);
  const [first = expect.unreachable(), last = first] = harness.followers();
  return [harness.leader(), first, last];
}

function change(harness: ScenarioHarness, kind: MembershipStep['kind'], { id }: SimulatedNode): MembershipOutcome {
  return harness.waitForResult(harness.change(harness.leader(), { steps: [{ kind, node: id }] }));
}

test.each([
  ['full', 'remove', 'has a full disk'],
  ['exhausted', 'add-learner', 'has an exhausted disk'],
  ['hung', 'remove', 'has a disk that does not respond'],
] as const)('only the sick follower may lose its vote if its disk is %s', (sickness, kind, reason) => {
  using harness = new ScenarioHarness(3);
  const [leader, sick, healthy] = settle(harness);
  if (sickness === 'hung') sick.disk.stall();
  else sick.freeSpace = sickness;
  harness.writeUntilApplied(leader, 'before');
  harness.advance(reportMs);
  const refusal = { reason: 'quorum-lost', text: expect.stringContaining(`node ${sick.id} ${reason}`) };
  expect(change(harness, 'add-learner', healthy)).toMatchObject(refusal);
  expect(change(harness, 'remove', leader)).toMatchObject(refusal);
  expect(change(harness, kind, sick).kind).toBe('changed');
  expect(harness.waitForResult(harness.write(leader, 'after')).kind).toBe('applied');
  harness.finish();
});

test('writes resume after two full voters of three are removed in turn', () => {
  using harness = new ScenarioHarness(3);
  const [leader, ...followers] = settle(harness);
  for (const node of followers) node.freeSpace = 'full';
  harness.advance(reportMs);
  for (const node of followers) expect(change(harness, 'remove', node).kind).toBe('changed');
  harness.writeUntilApplied(leader, 'after');
});

test('a removal that needs an exhausted voter is refused until that voter has some space', () => {
  using harness = new ScenarioHarness(2);
  const [, sick] = settle(harness);
  sick.freeSpace = 'exhausted';
  harness.advance(reportMs);
  expect(change(harness, 'remove', sick)).toMatchObject({ text: expect.stringContaining('an exhausted disk') });
  sick.freeSpace = 'full';
  harness.advance(reportMs);
  expect(change(harness, 'remove', sick).kind).toBe('changed');
});

test.each(['corrupt', 'sealed'])('a full leader passes over a follower that is %s', (sickness) => {
  using harness = new ScenarioHarness(3);
  const [leader, sick, healthy] = settle(harness);
  if (sickness === 'sealed') sick.seal();
  else sick.setCorrupt(true);
  harness.advance(reportMs);
  leader.freeSpace = 'full';
  harness.advance(500);
  expect(harness.leader().id).toBe(healthy.id);
  expect(harness.waitForResult(harness.write(healthy, 'after')).kind).toBe('applied');
  harness.finish();
});

test('a leader neither transfers leadership nor leaves if no other voter can lead', () => {
  using harness = new ScenarioHarness(2);
  const [leader, sick] = settle(harness);
  sick.setCorrupt(true);
  harness.advance(reportMs);
  const outcomes: LeaderTransferOutcome[] = [];
  for (const to of [sick.id, undefined])
    leader.consensus?.requestLeaderTransfer(to, (outcome) => outcomes.push(outcome));
  harness.advanceUntil(() => outcomes.length === 2);
  const refusal = { reason: 'no-target', text: expect.stringContaining(`node ${sick.id} has a corrupt state`) };
  expect([...outcomes, change(harness, 'remove', leader)]).toMatchObject([refusal, refusal, refusal]);
});

/**
 * Elects a new leader that cannot send the snapshot that a voter needs. Returns the leader, that voter and the third.
 */
function electBesideLaggingVoter(harness: ScenarioHarness): readonly [SimulatedNode, SimulatedNode, SimulatedNode] {
  const [former, lagging, leader] = settle(harness);
  lagging.crash();
  for (const value of ['a', 'b', 'c']) harness.writeUntilApplied(former, value);
  harness.advance(reportMs);
  for (const node of [former, leader]) node.consensus?.compactNow();
  (leader.machine ?? expect.unreachable()).canTakeSnapshots = false;
  former.consensus?.transferLeader(leader.id);
  harness.advance(reportMs);
  lagging.start();
  harness.advance(reportMs);
  return [leader, lagging, former];
}

test('a new leader keeps a healthy voter while the other one waits for a snapshot', () => {
  using harness = new ScenarioHarness(3, { compaction: { everyEntries: 5_000, tailEntries: 0 } });
  const [leader, lagging, healthy] = electBesideLaggingVoter(harness);
  const outcome = change(harness, 'remove', healthy);
  expect(harness.waitForResult(harness.write(leader, 'after')).kind).toBe('applied');
  expect(outcome).toMatchObject({ reason: 'quorum-lost', text: expect.stringContaining(`node ${lagging.id} is`) });
  expect(change(harness, 'remove', lagging).kind).toBe('changed');
});

test('a leader chooses no successor that waits for a snapshot', () => {
  using harness = new ScenarioHarness(3, { compaction: { everyEntries: 5_000, tailEntries: 0 } });
  const [leader, , other] = electBesideLaggingVoter(harness);
  other.seal();
  harness.advance(reportMs);
  const outcomes: LeaderTransferOutcome[] = [];
  leader.consensus?.requestLeaderTransfer(undefined, (outcome) => outcomes.push(outcome));
  harness.advanceUntil(() => outcomes.length === 1);
  expect(outcomes).toMatchObject([{ reason: 'no-target', text: expect.stringContaining('snapshot') }]);
});

test('the last voter survives a power cut after the other was removed across an election', () => {
  for (let delayMs = 0; delayMs < 8; delayMs += 0.5) {
    using harness = new ScenarioHarness(2);
    const [remaining, leaving] = settle(harness);
    const request = { steps: [{ kind: 'remove', node: leaving.id }] } as const;
    const isRemoved = (): boolean => leaving.consensus?.membershipStatus() === 'removed';
    harness.change(leaving, request);
    harness.advance(delayMs);
    // The leader restarts sealed, so that the leaving node wins the election if it still votes.
    remaining.crash();
    remaining.start();
    remaining.seal();
    if (!harness.cluster.advance(800, isRemoved)) {
      remaining.unseal();
      harness.cluster.advance(100, isRemoved);
      harness.change(leaving, request);
      harness.advanceUntil(isRemoved);
    }
    leaving.retire();
    remaining.crash();
    remaining.start();
    harness.writeUntilApplied(harness.leader(), 'after');
  }
});

test('two of four voters survive a power cut after one has died and another was removed', () => {
  for (let delayMs = 0; delayMs < 8; delayMs += 1) {
    using harness = new ScenarioHarness(4);
    const [leader, leaving, dead] = settle(harness);
    const remaining = [leader, ...harness.followers().filter((node) => node !== leaving && node !== dead)];
    const request = { steps: [{ kind: 'remove', node: leaving.id }] } as const;
    const isRemoved = (): boolean => leaving.consensus?.membershipStatus() === 'removed';
    const cutPower = (): void => {
      for (const node of remaining) node.crash();
      for (const node of remaining) node.start();
    };
    dead.retire();
    harness.advance(2 * reportMs);
    harness.change(leaving, request);
    harness.advance(delayMs);
    cutPower();
    for (const node of remaining) node.seal();
    if (!harness.cluster.advance(800, isRemoved)) {
      for (const node of remaining) node.unseal();
      harness.cluster.advance(reportMs, isRemoved);
      harness.change(leaving, request);
      harness.advanceUntil(isRemoved);
    }
    leaving.retire();
    cutPower();
    harness.writeUntilApplied(harness.leader(), 'after');
  }
});

test('autopilot promotes a learner of a short log only after it has installed its snapshot', () => {
  const rules = {
    lastContactMs: 3_000,
    lagEntriesMax: 1_000,
    stableMs: 1_000,
    removesDead: false,
    deadMs: 0,
    votersMin: 0,
  };
  const autopilot: AutopilotHost = {
    rules: () => rules,
    mayVote: () => true,
    pauseReason: () => undefined,
    begin: (_step, proceed) => proceed(true),
    ended: () => undefined,
  };
  using harness = new ScenarioHarness(1, {}, { autopilot });
  const leader = harness.leader();
  const machine = leader.machine ?? expect.unreachable();
  machine.canTakeSnapshots = false;
  const learner = harness.cluster.newNode();
  harness.changeUntilApplied({ steps: [{ kind: 'add-learner', node: learner.id }], members: [toMember(learner)] });
  harness.advance(5_000);
  expect(change(harness, 'add-voter', learner)).toMatchObject({ reason: 'not-caught-up' });
  machine.canTakeSnapshots = true;
  harness.advanceUntil(() => learner.consensus?.status().membership.voters.length === 2);
  harness.finish();
});
