import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { autopilotBeginMs, autopilotEveryMs, autopilotRetryMs } from '../limits.ts';
import {
  change,
  cluster,
  diskOf,
  joined,
  learn,
  member,
  membershipOf,
  remove,
} from '../members/test-members.fixture.ts';
import type { AutopilotOutcome } from '../port.ts';
import { spaceOf, type TestNode, type TestNodes } from '../test-nodes.fixture.ts';
import type { AutopilotHost, StepOutcome } from './autopilot.ts';
import type { AutopilotStep } from './next-step.ts';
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

/** Autopilot host shared by all nodes of a test cluster. */
class Operators implements AutopilotHost {
  inForce: AutopilotRules | undefined;
  readonly stays = new Set<number>();
  heldByRestore: string | undefined;
  readonly begun: AutopilotStep[] = [];
  readonly outcomes: StepOutcome[] = [];
  /** Approves or rejects a step. The default approves immediately. */
  audit: (goOn: (mayBe: boolean) => void) => void = (goOn) => goOn(true);

  constructor(changes: Partial<AutopilotRules> = {}) {
    this.inForce = { ...rules, ...changes };
  }

  readonly rules = (): AutopilotRules | undefined => this.inForce;
  readonly mayVote = (node: NodeId): boolean => !this.stays.has(node);
  readonly heldBy = (): string | undefined => this.heldByRestore;
  readonly begin = (step: AutopilotStep, goOn: (mayBe: boolean) => void): void => {
    this.begun.push(step);
    this.audit(goOn);
  };
  readonly ended = (_step: AutopilotStep, outcome: StepOutcome): void => void this.outcomes.push(outcome);
}

function asked(nodes: TestNodes, by: TestNode): AutopilotOutcome {
  let outcome: AutopilotOutcome | undefined;
  by.node.autopilot((given) => {
    outcome = given;
  });
  nodes.until(() => outcome !== undefined);
  return outcome ?? expect.unreachable();
}

function followers(nodes: TestNodes): readonly TestNode[] {
  const leader = nodes.leader();
  return nodes.running.filter(({ id }) => id !== leader.id);
}

describe('learner promotion', () => {
  test('promotes a learner only after the stabilization time', () => {
    const operators = new Operators({ stableMs: 30_000 });
    const nodes = cluster(1, { autopilot: operators });
    joined(nodes, 2, { autopilot: operators });
    const joinedMs = nodes.time.nowMs;
    nodes.until(() => membershipOf(nodes.get(2)).voters.length === 2);
    expect(nodes.time.nowMs - joinedMs).toBeGreaterThanOrEqual(30_000 - autopilotEveryMs);
    expect(nodes.time.nowMs - joinedMs).toBeLessThan(30_000 + 3 * autopilotEveryMs);
    expect(operators.begun).toHaveLength(1);
    expect(operators.outcomes).toEqual([
      { kind: 'changed', index: nodes.get(1).node.status().membership.roster?.index },
    ]);
  });

  test('does not promote a permanent non-voter', () => {
    const operators = new Operators();
    operators.stays.add(2);
    const nodes = cluster(1, { autopilot: operators });
    joined(nodes, 2, { autopilot: operators });
    nodes.time.pass(2 * minuteMs);
    expect(membershipOf(nodes.get(1))).toMatchObject({ voters: [1], learners: [2] });
    expect(operators.begun).toEqual([]);
  });

  test('waits for free disk space, then restarts the stabilization time', () => {
    const operators = new Operators();
    const nodes = cluster(1, { autopilot: operators });
    nodes.spaces.set(2, spaceOf('full'));
    joined(nodes, 2, { autopilot: operators });
    nodes.time.pass(minuteMs);
    expect(membershipOf(nodes.get(1)).learners).toEqual([2]);
    nodes.spaces.set(2, spaceOf('ok'));
    const roomyMs = nodes.time.nowMs;
    nodes.until(() => membershipOf(nodes.get(1)).voters.length === 2);
    expect(nodes.time.nowMs - roomyMs).toBeGreaterThanOrEqual(rules.stableMs);
  });

  test('continues on the next leader after a leader crash', () => {
    const operators = new Operators({ removesDead: false });
    const nodes = cluster(3, { autopilot: operators });
    joined(nodes, 4, { autopilot: operators });
    nodes.crash(nodes.leader().id);
    nodes.until(() => nodes.running.every((node) => membershipOf(node).voters.length === 4));
    expect(operators.begun).toMatchObject([{ kind: 'promote', node: 4 }]);
  });
});

describe('dead member removal', () => {
  test('removes dead voters one at a time, down to votersMin', () => {
    const operators = new Operators();
    const nodes = cluster(5, { autopilot: operators });
    const [first, second, third] = followers(nodes).map(({ id }) => id);
    for (const id of [first, second]) nodes.crash(id ?? 0);
    const crashedMs = nodes.time.nowMs;
    nodes.time.pass(rules.deadMs - 1_000);
    expect(membershipOf(nodes.leader()).voters).toHaveLength(5);
    nodes.until(() => membershipOf(nodes.leader()).voters.length === 3);
    expect(nodes.time.nowMs - crashedMs).toBeGreaterThan(rules.deadMs);
    expect(operators.begun.map(({ kind, node }) => [kind, node])).toEqual([
      ['remove', first],
      ['remove', second],
    ]);
    expect(operators.outcomes.map(({ kind }) => kind)).toEqual(['changed', 'changed']);
    nodes.crash(third ?? 0);
    nodes.time.pass(3 * minuteMs);
    expect(membershipOf(nodes.leader()).voters).toHaveLength(3);
    expect(operators.begun).toHaveLength(2);
  });

  test('removes nothing if cleanup is disabled or the configuration is unavailable', () => {
    for (const operators of [new Operators({ removesDead: false }), new Operators()]) {
      const nodes = cluster(5, { autopilot: operators });
      if (operators.inForce?.removesDead === true) operators.inForce = undefined;
      nodes.crash(followers(nodes)[0]?.id ?? 0);
      nodes.time.pass(3 * minuteMs);
      expect(membershipOf(nodes.leader()).voters).toHaveLength(5);
      expect(operators.begun).toEqual([]);
    }
  });

  test('waits while autopilot is paused', () => {
    const operators = new Operators();
    operators.heldByRestore = 'a restore is in progress';
    const nodes = cluster(5, { autopilot: operators });
    nodes.crash(followers(nodes)[0]?.id ?? 0);
    nodes.time.pass(3 * minuteMs);
    expect(operators.begun).toEqual([]);
    expect(asked(nodes, nodes.leader())).toMatchObject({ condition: { heldBy: 'a restore is in progress' } });
    operators.heldByRestore = undefined;
    nodes.until(() => membershipOf(nodes.leader()).voters.length === 4);
  });

  test('does not let a partitioned leader remove the majority', () => {
    const operators = new Operators();
    const nodes = cluster(5, { autopilot: operators });
    const leader = nodes.leader();
    nodes.cutOff.add(leader.id);
    nodes.time.pass(3 * minuteMs);
    // The majority removes only the partitioned leader.
    expect(membershipOf(nodes.leader()).voters).toEqual([1, 2, 3, 4, 5].filter((id) => id !== leader.id));
    expect(operators.begun).toMatchObject([{ kind: 'remove', node: leader.id }]);
    expect(membershipOf(leader).voters).toHaveLength(5);
  });

  test('does not count a process pause as lost contact', () => {
    const operators = new Operators();
    const nodes = cluster(3, { autopilot: operators });
    nodes.time.pass(10_000);
    nodes.time.pause(10 * minuteMs);
    nodes.time.pass(30_000);
    expect(operators.begun).toEqual([]);
    expect(membershipOf(nodes.leader()).voters).toHaveLength(3);
  });
});

describe('a pending step', () => {
  test('is dropped if it is no longer needed once approved', () => {
    const operators = new Operators();
    let goOn: ((mayBe: boolean) => void) | undefined;
    operators.audit = (go) => {
      goOn = go;
    };
    const nodes = cluster(1, { autopilot: operators });
    joined(nodes, 2, { autopilot: operators });
    nodes.until(() => goOn !== undefined);
    operators.stays.add(2);
    goOn?.(true);
    nodes.until(() => operators.outcomes.length === 1);
    expect(operators.outcomes).toEqual([{ kind: 'dropped', text: 'the step is no longer needed' }]);
    expect(membershipOf(nodes.get(1)).learners).toEqual([2]);
  });

  test('is dropped if rejected or timed out, and retried after a delay', () => {
    const operators = new Operators();
    operators.audit = (goOn) => goOn(false);
    const nodes = cluster(1, { autopilot: operators });
    joined(nodes, 2, { autopilot: operators });
    nodes.until(() => operators.outcomes.length === 1);
    const droppedMs = nodes.time.nowMs;
    operators.audit = () => undefined;
    nodes.until(() => operators.begun.length === 2);
    expect(nodes.time.nowMs - droppedMs).toBeGreaterThanOrEqual(autopilotRetryMs);
    nodes.time.pass(autopilotBeginMs + autopilotRetryMs + 2 * autopilotEveryMs);
    expect(operators.outcomes[1]).toEqual({ kind: 'dropped', text: 'the step timed out before it was proposed' });
    expect(membershipOf(nodes.get(1)).voters).toEqual([1]);
  });

  test('is dropped after a leadership change', () => {
    const operators = new Operators();
    let goOn: ((mayBe: boolean) => void) | undefined;
    operators.audit = (go) => {
      goOn ??= go;
    };
    const nodes = cluster(3, { autopilot: operators });
    joined(nodes, 4, { autopilot: operators });
    nodes.until(() => goOn !== undefined);
    const before = nodes.leader();
    before.node.transferLeader();
    nodes.until(() => nodes.leader().id !== before.id);
    goOn?.(true);
    nodes.until(() => operators.outcomes.length > 0);
    expect(operators.outcomes[0]).toEqual({ kind: 'dropped', text: 'this node is no longer the leader' });
    expect(membershipOf(nodes.leader()).learners).toEqual([4]);
  });

  test('is dropped if an operator changes the membership first', () => {
    const operators = new Operators();
    let goOn: ((mayBe: boolean) => void) | undefined;
    operators.audit = (go) => {
      goOn ??= go;
    };
    const nodes = cluster(5, { autopilot: operators });
    const [dead = 0, alive = 0] = followers(nodes).map(({ id }) => id);
    nodes.crash(dead);
    nodes.time.pass(rules.deadMs - 1_000);
    nodes.until(() => goOn !== undefined);
    expect(change(nodes, nodes.leader(), { steps: [remove(alive)] })).toMatchObject({ kind: 'changed' });
    goOn?.(true);
    nodes.until(() => operators.outcomes.length > 0);
    expect(operators.outcomes).toMatchObject([{ kind: 'dropped' }]);
    expect(membershipOf(nodes.leader()).voters).toHaveLength(4);
  });
});

describe('autopilot state', () => {
  test('returns the leader’s view on every node', () => {
    const operators = new Operators();
    const nodes = cluster(3, { autopilot: operators });
    const dead = followers(nodes)[0]?.id ?? NodeId(0);
    nodes.crash(dead);
    nodes.time.pass(30_000);
    const { condition, view } = [
      asked(nodes, nodes.leader()),
      ...followers(nodes).map((by) => asked(nodes, by)),
    ].reduce((first, next) => {
      if (first.kind !== 'autopilot' || next.kind !== 'autopilot') throw new Error(JSON.stringify([first, next]));
      expect(next.condition.members.map(({ ailment }) => ailment === '')).toEqual(
        first.condition.members.map(({ ailment }) => ailment === ''),
      );
      return first;
    }) as AutopilotOutcome & { kind: 'autopilot' };
    expect(condition.members.map(({ node }) => node)).toEqual([1, 2, 3]);
    for (const { node, ailment, term, stableMs, unheardMs } of condition.members) {
      if (node === dead) {
        expect(ailment).toMatch(/^last contact was \d+ ms ago; the limit is 10000 ms$/);
        expect([term, stableMs]).toEqual([0, undefined]);
        expect(unheardMs).toBeGreaterThan(29_000);
      } else {
        expect([ailment, term]).toEqual(['', view.term]);
        expect(stableMs).toBeGreaterThan(29_000);
      }
    }
  });

  test('is refused if the leader has no autopilot or cannot read its configuration', () => {
    const bare = cluster(1);
    expect(asked(bare, bare.get(1))).toMatchObject({
      kind: 'refused',
      reason: 'invalid',
      text: 'the leader has no autopilot',
    });
    const operators = new Operators();
    operators.inForce = undefined;
    const nodes = cluster(1, { autopilot: operators });
    expect(asked(nodes, nodes.get(1))).toMatchObject({ kind: 'refused', reason: 'not-ready' });
  });

  test('measures lost contact from the join time for a member that never connected', () => {
    const operators = new Operators();
    const nodes = cluster(3, { autopilot: operators });
    nodes.time.pass(3 * minuteMs);
    const added = change(nodes, nodes.leader(), {
      steps: [learn(4)],
      members: [member(4, { incarnation: diskOf(4) })],
    });
    expect(added).toMatchObject({ kind: 'changed' });
    nodes.time.pass(rules.deadMs - 5_000);
    expect(membershipOf(nodes.leader()).learners).toEqual([4]);
    nodes.until(() => membershipOf(nodes.leader()).learners.length === 0);
    expect(operators.begun).toMatchObject([{ kind: 'remove', node: 4 }]);
  });
});
