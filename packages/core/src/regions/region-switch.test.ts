import { NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import type { AutopilotHost } from '../autopilot/autopilot.ts';
import type { AutopilotStep } from '../autopilot/step.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';
import { planForcedMembership } from '../members/force-membership.ts';
import type { LeaderClusterView } from '../members/members-view.ts';
import { getDefaultMembershipChangeRules } from '../members/plan-change.ts';
import {
  buildPromoteStep,
  getTestIncarnation,
  queryMembers,
  runMembershipChange,
  writeAndWait,
} from '../members/test-members.fixture.ts';
import type { Membership } from '../raft/types.ts';
import { type TestNodeOptions, TestNodes, TestStateMachine } from '../test-nodes.fixture.ts';
import { planRegionSwitch, type RegionSwitchPlan } from './plan-switch.ts';
import { getMemberRegion, isSwitchingRegions } from './regions.ts';

const east = [1, 2, 3];
const west = [4, 5, 6];
const ids = [...east, ...west].map(NodeId);

/** Six nodes in two regions. All start as voters, as with a static member list. */
class TwoRegions {
  readonly nodes = new TestNodes(0);
  readonly steps: AutopilotStep[] = [];
  /** Autopilot's steps of this kind are never approved. */
  heldKind: AutopilotStep['kind'] | undefined;
  readonly #options: TestNodeOptions;

  constructor(options: TestNodeOptions = {}) {
    const autopilot: AutopilotHost = {
      rules: () => ({
        lastContactMs: 3_000,
        lagEntriesMax: 1_000,
        stableMs: 2_000,
        removesDead: true,
        deadMs: 20_000,
        votersMin: 0,
      }),
      mayVote: (_node, byDefault) => byDefault,
      pauseReason: () => undefined,
      begin: (step, proceed) => proceed(step.kind !== this.heldKind),
      ended: (step, { kind }) => kind === 'changed' && this.steps.push(step),
    };
    this.#options = { autopilot, initialPrimaryRegion: 'east', ...options };
    for (const id of ids) this.start(id);
  }

  start(id: number, options: TestNodeOptions = {}): void {
    const identity = { region: east.includes(id) ? 'east' : 'west', incarnation: getTestIncarnation(id) };
    this.nodes.start(NodeId(id), ids, { ...this.#options, ...identity, ...options });
  }

  /** Restarts a node as an attacker with its disk would: it reports that it is unsealed, but cannot prove it. */
  impersonate(id: number, options: TestNodeOptions = {}): void {
    const disk = this.nodes.crash(id);
    const machine = Object.assign(new TestStateMachine(NodeId(id)), { memberSealer: () => undefined });
    this.start(id, { ...disk, machine, ...options });
  }

  get membership(): Membership {
    return this.nodes.leader().node.status().membership;
  }

  get view(): LeaderClusterView {
    const outcome = queryMembers(this.nodes, this.nodes.leader());
    return outcome.kind === 'members' ? outcome.view : expect.unreachable(outcome.text);
  }

  plan(region: string, votersMin = 0): RegionSwitchPlan {
    const { reports } = this.nodes.leader().node.status();
    const changeRules = { ...getDefaultMembershipChangeRules(defaultRaftTimings), votersMin };
    return planRegionSwitch(
      { view: this.view, getReport: (node) => reports.get(node), mayVote: () => true, changeRules },
      region,
    );
  }

  requestSwitch(region: string): void {
    const { change, blocker } = this.plan(region);
    expect(blocker).toBeUndefined();
    expect(runMembershipChange(this.nodes, this.nodes.leader(), { ...change })).toMatchObject({ kind: 'changed' });
  }

  waitForPrimary(region: string): this {
    this.nodes.until(
      () => this.membership.memberList?.primaryRegion === region && !isSwitchingRegions(this.membership),
    );
    return this;
  }
}

function startSettled(): TwoRegions {
  const cluster = new TwoRegions().waitForPrimary('east');
  cluster.steps.length = 0;
  return cluster;
}

describe('the first primary', () => {
  test('gets all the votes', () => {
    expect(startSettled().membership).toMatchObject({ voters: east, learners: west });
  });

  test('is not named without the setting, so all regions vote', () => {
    const cluster = new TwoRegions({ initialPrimaryRegion: undefined });
    cluster.nodes.time.pass(10_000);
    expect(cluster.membership.voters).toEqual(ids);
    expect(getMemberRegion(cluster.membership, NodeId(5))).toBe('west');
    cluster.requestSwitch('west');
    expect(cluster.waitForPrimary('west').membership).toMatchObject({ voters: west, learners: east });
  });
});

describe('a switch', () => {
  test('promotes one member, transfers leadership, and replaces the other voters at once', () => {
    const cluster = startSettled();
    const startedMs = cluster.nodes.time.nowMs;
    cluster.requestSwitch('west');
    expect(cluster.waitForPrimary('west').membership).toMatchObject({ voters: west, learners: east });
    expect(cluster.nodes.time.nowMs - startedMs).toBeLessThan(2_500);
    cluster.nodes.time.pass(10_000);
    expect(cluster.steps.map(({ kind }) => kind)).toEqual(['promote', 'transfer', 'switch']);
    expect(cluster.plan('west').change).toBeUndefined();
  });

  test.each(['promote', 'transfer', 'switch'] as const)('continues if the leader dies before the step %s', (kind) => {
    const cluster = startSettled();
    cluster.heldKind = kind;
    cluster.requestSwitch('west');
    cluster.nodes.time.pass(3_000);
    const { id } = cluster.nodes.leader();
    const disk = cluster.nodes.crash(id);
    cluster.heldKind = undefined;
    cluster.waitForPrimary('west').start(id, disk);
    cluster.nodes.until(() => cluster.membership.voters.length === 3);
    expect(cluster.membership).toMatchObject({ voters: west, learners: east });
  });

  test.each(['promote', 'transfer', 'switch'] as const)('is undone if cancelled before the step %s', (kind) => {
    const cluster = startSettled();
    cluster.heldKind = kind;
    cluster.requestSwitch('west');
    cluster.nodes.time.pass(3_000);
    cluster.requestSwitch('east');
    cluster.heldKind = undefined;
    expect(cluster.waitForPrimary('east').membership).toMatchObject({ voters: east, learners: west });
  });

  test('leaves the primary writable if the link breaks, and finishes once it heals', () => {
    const cluster = startSettled();
    const { nodes } = cluster;
    cluster.heldKind = 'transfer';
    cluster.requestSwitch('west');
    nodes.until(() => cluster.membership.voters.length === 4);
    expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildPromoteStep(5)] })).toMatchObject({
      reason: 'wrong-region',
    });
    for (const id of west) nodes.partitioned.add(NodeId(id));
    writeAndWait(nodes, nodes.leader(), 'during the cut');
    nodes.until(() => cluster.membership.voters.length === 3);
    expect(cluster.membership.memberList).toMatchObject({ primaryRegion: 'east', nextPrimaryRegion: 'west' });
    nodes.partitioned.clear();
    cluster.heldKind = undefined;
    cluster.waitForPrimary('west');
    writeAndWait(nodes, nodes.leader(), 'afterwards');
    expect(nodes.leader().machine.texts.join()).toContain('during the cut');
  });

  test('is refused unless most of the region is unsealed and reachable, and min_quorum is met', () => {
    const cluster = startSettled();
    cluster.nodes.get(4).machine.isSealed = true;
    cluster.nodes.time.pass(2_000);
    expect(cluster.plan('west')).toMatchObject({ blocker: undefined, ready: [5, 6], problems: ['node 4 is sealed'] });
    expect(cluster.plan('west', 3).blocker).toContain('min_quorum is 3');
    cluster.nodes.crash(5);
    cluster.nodes.time.pass(5_000);
    expect(cluster.plan('west').blocker).toMatch(/node 4 is sealed, and node 5 has been unreachable/);
    expect(cluster.plan('north').blocker).toBe('no member is in region "north"; the regions are east, west');
  });

  test('does not count a member that has restarted without a region', () => {
    const cluster = startSettled();
    cluster.start(4, { ...cluster.nodes.crash(4), region: undefined });
    cluster.nodes.time.pass(3_000);
    expect(cluster.plan('west')).toMatchObject({ ready: [5, 6], problems: [expect.stringContaining('has no region')] });
  });

  test('does not give leadership to a member that has not proven the keys', () => {
    const cluster = startSettled();
    cluster.impersonate(4);
    cluster.nodes.time.pass(3_000);
    cluster.requestSwitch('west');
    cluster.waitForPrimary('west');
    expect(cluster.steps.slice(0, 2)).toMatchObject([{ node: 5 }, { kind: 'transfer', node: 5 }]);
  });

  test('has a warning if the new voters tolerate fewer failures', () => {
    const cluster = startSettled();
    expect(cluster.plan('west').warning).toBeUndefined();
    for (const node of [4, 5])
      runMembershipChange(cluster.nodes, cluster.nodes.leader(), { steps: [{ kind: 'remove', node: NodeId(node) }] });
    expect(cluster.plan('west').warning).toContain('from 3 to 1');
  });
});

describe('a standby', () => {
  test('cannot be promoted by a membership change', () => {
    const { nodes } = startSettled();
    expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildPromoteStep(4)] })).toMatchObject({
      reason: 'wrong-region',
      text: expect.stringContaining('lockstep region switch'),
    });
  });

  test('stays a member while it is unreachable, shows its lag to a new leader, and catches up from a snapshot', () => {
    const cluster = startSettled();
    const { nodes } = cluster;
    nodes.time.pass(2_000);
    for (const id of west) nodes.partitioned.add(NodeId(id));
    writeAndWait(nodes, nodes.leader(), 'missed');
    nodes.time.pass(30_000);
    nodes.leader().node.transferLeader();
    nodes.time.pass(1_000);
    const { node, machine } = nodes.leader();
    expect(cluster.membership.learners).toEqual(west);
    expect(node.measureLag(cluster.view, NodeId(4))).toEqual({ entries: 2, ms: expect.closeTo(31_000, -3) });
    node.stateSynced(machine.appliedIndex());
    node.compactNow();
    nodes.partitioned.clear();
    nodes.until(() => node.measureLag(cluster.view, NodeId(4)).entries === 0);
    expect(nodes.get(4).node.status()).toMatchObject({ snapshotsInstalled: 1, membership: cluster.membership });
  });

  test('becomes the primary in a forced recovery of one of its members', () => {
    const { nodes } = startSettled();
    nodes.time.pass(1_000);
    const { log, node } = nodes.get(5);
    const { after } = planForcedMembership({ ...log.stored(), membership: node.status().membership }, NodeId(5));
    expect(after.memberList).toMatchObject({ primaryRegion: 'west', members: [{ node: 5, region: 'west' }] });
  });
});

test('a new region in the configuration moves a learner, but not a voter', () => {
  const cluster = startSettled();
  for (const id of [2, 5]) cluster.start(id, { ...cluster.nodes.crash(id), region: 'north' });
  cluster.nodes.time.pass(10_000);
  expect([2, 5].map((id) => getMemberRegion(cluster.membership, NodeId(id)))).toEqual(['east', 'north']);
});

test.each([
  ['east', undefined],
  ['north', undefined],
  ['west', 'west'],
])('a member without a region or the keys that claims %s is recorded in %s', (region, recorded) => {
  const cluster = new TwoRegions();
  cluster.start(6, { ...cluster.nodes.crash(6), region: undefined });
  cluster.nodes.time.pass(3_000);
  runMembershipChange(cluster.nodes, cluster.nodes.leader(), { steps: [{ kind: 'add-learner', node: NodeId(6) }] });
  cluster.waitForPrimary('east').impersonate(6, { region });
  cluster.nodes.time.pass(10_000);
  expect(getMemberRegion(cluster.membership, NodeId(6))).toBe(recorded);
  expect(cluster.membership.voters).toEqual(east);
});
