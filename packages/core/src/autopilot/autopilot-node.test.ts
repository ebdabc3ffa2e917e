import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { autopilotIntervalMs, autopilotApprovalTimeoutMs, autopilotRetryMs } from './autopilot.ts';
import {
  runMembershipChange,
  startTestCluster,
  getTestIncarnation,
  joinAsLearner,
  buildAddLearnerStep,
  buildMember,
  getNodeMembership,
  buildRemoveStep,
} from '../members/test-members.fixture.ts';
import type { AutopilotQueryOutcome } from '../port.ts';
import { buildDiskSpace, type TestNode, type TestNodes } from '../test-nodes.fixture.ts';
import type { AutopilotHost, AutopilotStepOutcome } from './autopilot.ts';
import type { AutopilotStep } from './step.ts';
import type { AutopilotRules } from './rules.ts';

const minuteMs = 60_000;
const rules: AutopilotRules = {
  lastContactMs: 10_000,
  lagEntriesMax: 1_000,
  stableMs: 10_000,
  removesDead: true,
  deadMs: minuteMs,
  votersMin: 3,
};

/** Fake implementation of autopilot's configuration and approval callbacks, shared by all nodes of a test cluster. */
class FakeAutopilotHost implements AutopilotHost {
  currentRules: AutopilotRules | undefined;
  readonly nonVoters = new Set<number>();
  heldByRestore: string | undefined;
  readonly begun: AutopilotStep[] = [];
  readonly outcomes: AutopilotStepOutcome[] = [];
  /** Approves or rejects a planned promotion or removal. By default, it approves immediately. */
  audit: (proceed: (isApproved: boolean) => void) => void = (proceed) => proceed(true);

  constructor(changes: Partial<AutopilotRules> = {}) {
    this.currentRules = { ...rules, ...changes };
  }

  readonly rules = (): AutopilotRules | undefined => this.currentRules;
  readonly mayVote = (node: NodeId): boolean => !this.nonVoters.has(node);
  readonly pauseReason = (): string | undefined => this.heldByRestore;
  readonly begin = (step: AutopilotStep, proceed: (isApproved: boolean) => void): void => {
    this.begun.push(step);
    this.audit(proceed);
  };
  readonly ended = (_step: AutopilotStep, outcome: AutopilotStepOutcome): void => void this.outcomes.push(outcome);
}

function queryAutopilot(nodes: TestNodes, by: TestNode): AutopilotQueryOutcome {
  let outcome: AutopilotQueryOutcome | undefined;
  by.node.autopilot((result) => {
    outcome = result;
  });
  nodes.until(() => outcome !== undefined);
  return outcome ?? expect.unreachable();
}

function listFollowers(nodes: TestNodes): readonly TestNode[] {
  const leader = nodes.leader();
  return nodes.running.filter(({ id }) => id !== leader.id);
}

describe('learner promotion', () => {
  test('promotes a learner only after the stabilization time', () => {
    const host = new FakeAutopilotHost({ stableMs: 30_000 });
    const nodes = startTestCluster(1, { autopilot: host });
    joinAsLearner(nodes, 2, { autopilot: host });
    const joinedMs = nodes.time.nowMs;
    nodes.until(() => getNodeMembership(nodes.get(2)).voters.length === 2);
    expect(nodes.time.nowMs - joinedMs).toBeGreaterThanOrEqual(30_000 - autopilotIntervalMs);
    expect(nodes.time.nowMs - joinedMs).toBeLessThan(30_000 + 3 * autopilotIntervalMs);
    expect(host.begun).toHaveLength(1);
    expect(host.outcomes).toEqual([
      { kind: 'changed', index: nodes.get(1).node.status().membership.memberList?.index },
    ]);
  });

  test('does not promote a permanent non-voter', () => {
    const host = new FakeAutopilotHost();
    host.nonVoters.add(2);
    const nodes = startTestCluster(1, { autopilot: host });
    joinAsLearner(nodes, 2, { autopilot: host });
    nodes.time.pass(2 * minuteMs);
    expect(getNodeMembership(nodes.get(1))).toMatchObject({ voters: [1], learners: [2] });
    expect(host.begun).toEqual([]);
  });

  test('waits for free disk space, then restarts the stabilization time', () => {
    const host = new FakeAutopilotHost();
    const nodes = startTestCluster(1, { autopilot: host });
    nodes.diskSpaces.set(2, buildDiskSpace('full'));
    joinAsLearner(nodes, 2, { autopilot: host });
    nodes.time.pass(minuteMs);
    expect(getNodeMembership(nodes.get(1)).learners).toEqual([2]);
    nodes.diskSpaces.set(2, buildDiskSpace('ok'));
    const spaceFreedMs = nodes.time.nowMs;
    nodes.until(() => getNodeMembership(nodes.get(1)).voters.length === 2);
    expect(nodes.time.nowMs - spaceFreedMs).toBeGreaterThanOrEqual(rules.stableMs);
  });

  test('continues on the next leader after a leader crash', () => {
    const host = new FakeAutopilotHost({ removesDead: false });
    const nodes = startTestCluster(3, { autopilot: host });
    joinAsLearner(nodes, 4, { autopilot: host });
    nodes.crash(nodes.leader().id);
    nodes.until(() => nodes.running.every((node) => getNodeMembership(node).voters.length === 4));
    expect(host.begun).toMatchObject([{ kind: 'promote', node: 4 }]);
  });
});

describe('dead member removal', () => {
  test('removes dead voters one at a time, down to votersMin', () => {
    const host = new FakeAutopilotHost();
    const nodes = startTestCluster(5, { autopilot: host });
    const [first, second, third] = listFollowers(nodes).map(({ id }) => id);
    for (const id of [first, second]) nodes.crash(id ?? 0);
    const crashedMs = nodes.time.nowMs;
    nodes.time.pass(rules.deadMs - 1_000);
    expect(getNodeMembership(nodes.leader()).voters).toHaveLength(5);
    nodes.until(() => getNodeMembership(nodes.leader()).voters.length === 3);
    expect(nodes.time.nowMs - crashedMs).toBeGreaterThan(rules.deadMs);
    expect(host.begun.map(({ kind, node }) => [kind, node])).toEqual([
      ['remove', first],
      ['remove', second],
    ]);
    expect(host.outcomes.map(({ kind }) => kind)).toEqual(['changed', 'changed']);
    nodes.crash(third ?? 0);
    nodes.time.pass(3 * minuteMs);
    expect(getNodeMembership(nodes.leader()).voters).toHaveLength(3);
    expect(host.begun).toHaveLength(2);
  });

  test('removes nothing if cleanup is disabled or the configuration is unavailable', () => {
    for (const host of [new FakeAutopilotHost({ removesDead: false }), new FakeAutopilotHost()]) {
      const nodes = startTestCluster(5, { autopilot: host });
      if (host.currentRules?.removesDead === true) host.currentRules = undefined;
      nodes.crash(listFollowers(nodes)[0]?.id ?? 0);
      nodes.time.pass(3 * minuteMs);
      expect(getNodeMembership(nodes.leader()).voters).toHaveLength(5);
      expect(host.begun).toEqual([]);
    }
  });

  test('waits while autopilot is paused', () => {
    const host = new FakeAutopilotHost();
    host.heldByRestore = 'a restore is in progress';
    const nodes = startTestCluster(5, { autopilot: host });
    nodes.crash(listFollowers(nodes)[0]?.id ?? 0);
    nodes.time.pass(3 * minuteMs);
    expect(host.begun).toEqual([]);
    expect(queryAutopilot(nodes, nodes.leader())).toMatchObject({
      condition: { pauseReason: 'a restore is in progress' },
    });
    host.heldByRestore = undefined;
    nodes.until(() => getNodeMembership(nodes.leader()).voters.length === 4);
  });

  test('does not let a partitioned leader remove the majority', () => {
    const host = new FakeAutopilotHost();
    const nodes = startTestCluster(5, { autopilot: host });
    const leader = nodes.leader();
    nodes.partitioned.add(leader.id);
    nodes.time.pass(3 * minuteMs);
    // The new leader has removed the partitioned old leader, and no other voter.
    expect(getNodeMembership(nodes.leader()).voters).toEqual([1, 2, 3, 4, 5].filter((id) => id !== leader.id));
    expect(host.begun).toMatchObject([{ kind: 'remove', node: leader.id }]);
    expect(getNodeMembership(leader).voters).toHaveLength(5);
  });

  test('does not count a process pause as lost contact', () => {
    const host = new FakeAutopilotHost();
    const nodes = startTestCluster(3, { autopilot: host });
    nodes.time.pass(10_000);
    nodes.time.pause(10 * minuteMs);
    nodes.time.pass(30_000);
    expect(host.begun).toEqual([]);
    expect(getNodeMembership(nodes.leader()).voters).toHaveLength(3);
  });
});

describe('a pending step', () => {
  test('is dropped if it is no longer needed once approved', () => {
    const host = new FakeAutopilotHost();
    let proceed: ((isApproved: boolean) => void) | undefined;
    host.audit = (go) => {
      proceed = go;
    };
    const nodes = startTestCluster(1, { autopilot: host });
    joinAsLearner(nodes, 2, { autopilot: host });
    nodes.until(() => proceed !== undefined);
    host.nonVoters.add(2);
    proceed?.(true);
    nodes.until(() => host.outcomes.length === 1);
    expect(host.outcomes).toEqual([{ kind: 'dropped', text: 'the step is no longer needed' }]);
    expect(getNodeMembership(nodes.get(1)).learners).toEqual([2]);
  });

  test('is dropped if rejected or timed out, and retried after a delay', () => {
    const host = new FakeAutopilotHost();
    host.audit = (proceed) => proceed(false);
    const nodes = startTestCluster(1, { autopilot: host });
    joinAsLearner(nodes, 2, { autopilot: host });
    nodes.until(() => host.outcomes.length === 1);
    const droppedMs = nodes.time.nowMs;
    host.audit = () => undefined;
    nodes.until(() => host.begun.length === 2);
    expect(nodes.time.nowMs - droppedMs).toBeGreaterThanOrEqual(autopilotRetryMs);
    nodes.time.pass(autopilotApprovalTimeoutMs + autopilotRetryMs + 2 * autopilotIntervalMs);
    expect(host.outcomes[1]).toEqual({ kind: 'dropped', text: 'the step timed out before it was proposed' });
    expect(getNodeMembership(nodes.get(1)).voters).toEqual([1]);
  });

  test('is dropped after a leadership change', () => {
    const host = new FakeAutopilotHost();
    let proceed: ((isApproved: boolean) => void) | undefined;
    host.audit = (go) => {
      proceed ??= go;
    };
    const nodes = startTestCluster(3, { autopilot: host });
    joinAsLearner(nodes, 4, { autopilot: host });
    nodes.until(() => proceed !== undefined);
    const before = nodes.leader();
    before.node.transferLeader();
    nodes.until(() => nodes.leader().id !== before.id);
    proceed?.(true);
    nodes.until(() => host.outcomes.length > 0);
    expect(host.outcomes[0]).toEqual({ kind: 'dropped', text: 'this node is no longer the leader' });
    expect(getNodeMembership(nodes.leader()).learners).toEqual([4]);
  });

  test('is dropped if an operator changes the membership first', () => {
    const host = new FakeAutopilotHost();
    let proceed: ((isApproved: boolean) => void) | undefined;
    host.audit = (go) => {
      proceed ??= go;
    };
    const nodes = startTestCluster(5, { autopilot: host });
    const [dead = 0, alive = 0] = listFollowers(nodes).map(({ id }) => id);
    nodes.crash(dead);
    nodes.time.pass(rules.deadMs - 1_000);
    nodes.until(() => proceed !== undefined);
    expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildRemoveStep(alive)] })).toMatchObject({
      kind: 'changed',
    });
    proceed?.(true);
    nodes.until(() => host.outcomes.length > 0);
    expect(host.outcomes).toMatchObject([{ kind: 'dropped' }]);
    expect(getNodeMembership(nodes.leader()).voters).toHaveLength(4);
  });
});

describe('autopilot state', () => {
  test('returns the leader’s view on every node', () => {
    const host = new FakeAutopilotHost();
    const nodes = startTestCluster(3, { autopilot: host });
    const dead = listFollowers(nodes)[0]?.id ?? NodeId(0);
    nodes.crash(dead);
    nodes.time.pass(30_000);
    const { condition, view } = [
      queryAutopilot(nodes, nodes.leader()),
      ...listFollowers(nodes).map((by) => queryAutopilot(nodes, by)),
    ].reduce((first, next) => {
      if (first.kind !== 'autopilot' || next.kind !== 'autopilot') throw new Error(JSON.stringify([first, next]));
      expect(next.condition.members.map(({ unhealthyReason }) => unhealthyReason === '')).toEqual(
        first.condition.members.map(({ unhealthyReason }) => unhealthyReason === ''),
      );
      return first;
    }) as AutopilotQueryOutcome & { kind: 'autopilot' };
    expect(condition.members.map(({ node }) => node)).toEqual([1, 2, 3]);
    for (const { node, unhealthyReason, term, stableMs, sinceContactMs } of condition.members) {
      if (node === dead) {
        expect(unhealthyReason).toMatch(/^last contact was \d+ ms ago; the limit is 10000 ms$/);
        expect([term, stableMs]).toEqual([0, undefined]);
        expect(sinceContactMs).toBeGreaterThan(29_000);
      } else {
        expect([unhealthyReason, term]).toEqual(['', view.term]);
        expect(stableMs).toBeGreaterThan(29_000);
      }
    }
  });

  test('is refused if the leader has no autopilot or cannot read its configuration', () => {
    const bare = startTestCluster(1);
    expect(queryAutopilot(bare, bare.get(1))).toMatchObject({
      kind: 'refused',
      reason: 'invalid',
      text: 'the leader has no autopilot',
    });
    const host = new FakeAutopilotHost();
    host.currentRules = undefined;
    const nodes = startTestCluster(1, { autopilot: host });
    expect(queryAutopilot(nodes, nodes.get(1))).toMatchObject({ kind: 'refused', reason: 'not-ready' });
  });

  test('measures lost contact from the join time for a member that never connected', () => {
    const host = new FakeAutopilotHost();
    const nodes = startTestCluster(3, { autopilot: host });
    nodes.time.pass(3 * minuteMs);
    const added = runMembershipChange(nodes, nodes.leader(), {
      steps: [buildAddLearnerStep(4)],
      members: [buildMember(4, { incarnation: getTestIncarnation(4) })],
    });
    expect(added).toMatchObject({ kind: 'changed' });
    nodes.time.pass(rules.deadMs - 5_000);
    expect(getNodeMembership(nodes.leader()).learners).toEqual([4]);
    nodes.until(() => getNodeMembership(nodes.leader()).learners.length === 0);
    expect(host.begun).toMatchObject([{ kind: 'remove', node: 4 }]);
  });
});
