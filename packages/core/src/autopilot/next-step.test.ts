import * as fc from 'fast-check';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { gapBetweenAutopilotChecksMsMax } from '../limits.ts';
import type { LeaderClusterView } from '../members/members-view.ts';
import { getDefaultMembershipChangeRules } from '../members/plan-change.ts';
import { listSpaceProblems } from '../peers/node-report.ts';
import { changeMembership } from '../raft/membership.ts';
import { buildMember } from '../members/test-members.fixture.ts';
import type { MemberStatusReport } from '../members/member-reports.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';
import { planNextAutopilotStep } from './next-step.ts';
import type { AutopilotStep } from './step.ts';
import type { AutopilotRules } from './rules.ts';
import { type HealthHistory, updateHealthHistory } from './health-history.ts';

const hourMs = 3_600_000;
const nowMs = 100 * hourMs;
const lastIndex = 10_000;
const rules: AutopilotRules = {
  lastContactMs: 10_000,
  lagEntriesMax: 1_000,
  stableMs: 10_000,
  removesDead: true,
  deadMs: 24 * hourMs,
  votersMin: 3,
};

interface MemberSpec {
  /** Time since the last contact. Undefined means no contact yet. */
  readonly silentMs?: number | undefined;
  readonly lag?: number;
  readonly term?: number;
  readonly disk?: MemberStatusReport['disk'];
  readonly hasNoReport?: boolean;
  readonly isBehindLog?: boolean;
  readonly hasProvenKeys?: boolean;
}

interface ClusterSpec {
  readonly voters: readonly number[];
  readonly learners?: readonly number[];
  readonly outgoing?: readonly number[];
  readonly seen?: { readonly [node: number]: MemberSpec };
  readonly isReady?: boolean;
  readonly isChangePending?: boolean;
}

const dead: MemberSpec = { silentMs: 25 * hourMs };

/** Builds a view with node 1 as leader in term 3, and membership index 7. */
function buildView({ voters, learners = [], outgoing = [], seen = {}, ...more }: ClusterSpec): LeaderClusterView {
  const nodes = [...new Set([...voters, ...outgoing, ...learners])].toSorted((a, b) => a - b);
  return {
    leader: NodeId(1),
    term: Term(3),
    commit: LogIndex(lastIndex),
    lastIndex: LogIndex(lastIndex),
    membership: {
      voters: voters.map(NodeId),
      votersOutgoing: outgoing.map(NodeId),
      learners: learners.map(NodeId),
      learnersNext: [],
      autoLeave: outgoing.length > 0,
      memberList: { index: LogIndex(7), epoch: 0, members: nodes.map((node) => buildMember(node)), removed: [] },
    },
    isReady: more.isReady ?? true,
    isChangePending: more.isChangePending ?? false,
    health: nodes.map((node) => ({
      node: NodeId(node),
      match: LogIndex(lastIndex - (seen[node]?.lag ?? 0)),
      silentMs: node === 1 ? 0 : 'silentMs' in (seen[node] ?? {}) ? seen[node]?.silentMs : 50,
      isBehindLog: seen[node]?.isBehindLog ?? false,
      hasProvenKeys: seen[node]?.hasProvenKeys ?? true,
      problems: listSpaceProblems(seen[node]?.disk ?? 'ok'),
    })),
  };
}

/** Returns the health history after observing unchanged members for `watchedMs`. */
function observeFor(spec: ClusterSpec, watchedMs: number, settings: AutopilotRules = rules): HealthHistory {
  const getReport = (node: number): Pick<MemberStatusReport, 'term'> | undefined => {
    const { term = 3, hasNoReport = false } = spec.seen?.[node] ?? {};
    return hasNoReport ? undefined : { term };
  };
  const input = { view: buildView(spec), getReport, rules: settings };
  const first = updateHealthHistory(undefined, input, nowMs - watchedMs);
  // Pretend that the previous health check ran a second ago, instead of simulating every check in between.
  return updateHealthHistory({ ...first, atMs: nowMs - 1_000 }, input, nowMs);
}

function planStep(
  spec: ClusterSpec,
  settings: Partial<AutopilotRules> = {},
  more: { readonly watchedMs?: number; readonly nonVoters?: readonly number[] } = {},
): AutopilotStep | undefined {
  const effectiveRules = { ...rules, ...settings };
  return planNextAutopilotStep({
    view: buildView(spec),
    watch: observeFor(spec, more.watchedMs ?? 50 * hourMs, effectiveRules),
    rules: effectiveRules,
    getReport: () => undefined,
    changeRules: getDefaultMembershipChangeRules(defaultRaftTimings),
    mayVote: (node) => !(more.nonVoters ?? []).includes(node),
  });
}

const four: ClusterSpec = { voters: [1, 2, 3], learners: [4] };
const five: ClusterSpec = { voters: [1, 2, 3, 4, 5] };

describe('plans no step', () => {
  test.each<[string, AutopilotStep | undefined]>([
    ['for a healthy cluster', planStep(five)],
    ['before an entry of the term is committed', planStep({ ...four, isReady: false })],
    ['while a change is pending', planStep({ ...four, isChangePending: true })],
    ['in a joint configuration', planStep({ ...four, outgoing: [1, 2, 5] })],
    ['for a permanent non-voter', planStep(four, {}, { nonVoters: [4] })],
    ['for a learner just short of the stabilization time', planStep(four, {}, { watchedMs: 9_999 })],
    ['for a learner that is one entry too far behind', planStep({ ...four, seen: { 4: { lag: 1_001 } } })],
    [
      'for a learner beyond the general promotion lag limit',
      planStep({ ...four, seen: { 4: { lag: 1_001 } } }, { lagEntriesMax: 5_000 }),
    ],
    ["for a learner without the cluster's keys", planStep({ ...four, seen: { 4: { hasProvenKeys: false } } })],
    ['for a learner that is being sent a snapshot', planStep({ ...four, seen: { 4: { isBehindLog: true } } })],
    ['for a learner in another term', planStep({ ...four, seen: { 4: { term: 2 } } })],
    ['for a learner whose disk is full', planStep({ ...four, seen: { 4: { disk: 'full' } } })],
    ['for a learner without a status report', planStep({ ...four, seen: { 4: { hasNoReport: true } } })],
    [
      'for a learner that never connected',
      planStep({ ...four, seen: { 4: { silentMs: undefined } } }, { removesDead: false }),
    ],
    ['for a learner while there is no healthy quorum', planStep({ ...four, seen: { 2: dead, 3: dead } })],
    ['for a dead member if cleanup is disabled', planStep({ ...five, seen: { 5: dead } }, { removesDead: false })],
    ['for a member exactly at the dead threshold', planStep({ ...five, seen: { 5: { silentMs: 24 * hourMs } } })],
    [
      'for downtime that this leader did not observe',
      planStep({ ...five, seen: { 5: dead } }, {}, { watchedMs: 24 * hourMs }),
    ],
    [
      'for a dead voter if fewer than votersMin would remain',
      planStep({ ...five, seen: { 5: dead } }, { votersMin: 5 }),
    ],
    ['for one dead voter of three if votersMin is 3', planStep({ voters: [1, 2, 3], seen: { 3: dead } })],
    ['without a healthy quorum before the removal', planStep({ ...five, seen: { 3: dead, 4: dead, 5: dead } })],
    [
      'without a healthy quorum after the removal',
      planStep({ voters: [1, 2, 3, 4], seen: { 3: { term: 2 }, 4: dead } }),
    ],
    [
      'for the only node, even if it is unhealthy',
      planStep({ voters: [1], seen: { 1: { disk: 'exhausted' } } }, { votersMin: 1 }),
    ],
  ])('%s', (_, step) => {
    expect(step).toBeUndefined();
  });
});

describe('plans one step', () => {
  test.each<[string, AutopilotStep | undefined, { readonly kind: string; readonly node: number }]>([
    ['promotes a stable learner', planStep(four, {}, { watchedMs: 10_000 }), { kind: 'promote', node: 4 }],
    [
      'promotes a learner exactly at the lag limit',
      planStep({ ...four, seen: { 4: { lag: 1_000 } } }),
      { kind: 'promote', node: 4 },
    ],
    ['promotes the first of two learners', planStep({ ...four, learners: [4, 5] }), { kind: 'promote', node: 4 }],
    [
      'promotes immediately if stableMs is 0',
      planStep(four, { stableMs: 0 }, { watchedMs: 1_000 }),
      { kind: 'promote', node: 4 },
    ],
    ['promotes a second voter', planStep({ voters: [1], learners: [2] }), { kind: 'promote', node: 2 }],
    ['promotes before removing', planStep({ ...five, learners: [6], seen: { 5: dead } }), { kind: 'promote', node: 6 }],
    ['removes one dead voter of five', planStep({ ...five, seen: { 5: dead } }), { kind: 'remove', node: 5 }],
    [
      'removes a dead learner before a dead voter',
      planStep({ ...five, learners: [6], seen: { 2: dead, 6: dead } }),
      { kind: 'remove', node: 6 },
    ],
    [
      'removes a learner that never connected',
      planStep({ ...four, seen: { 4: { silentMs: undefined } } }),
      { kind: 'remove', node: 4 },
    ],
    [
      'removes the voter with the oldest last contact first',
      planStep({ ...five, seen: { 2: { silentMs: 26 * hourMs }, 3: { silentMs: 27 * hourMs } } }),
      { kind: 'remove', node: 3 },
    ],
  ])('%s', (_, step, { kind, node }) => {
    expect(step).toMatchObject({ kind, node, membershipIndex: 7 });
    expect(step?.reason).toMatch(new RegExp(`^node ${node} has`));
  });
});

describe('the health history resets', () => {
  const spec: ClusterSpec = { ...four, seen: { 3: dead } };
  const input = { view: buildView(spec), getReport: () => ({ term: 3 }), rules };
  const before = observeFor(spec, 50 * hourMs);

  test('only after a gap longer than the limit', () => {
    const continued = updateHealthHistory(before, input, before.atMs + gapBetweenAutopilotChecksMsMax);
    expect(continued.sinceMs).toBe(before.sinceMs);
    const restarted = updateHealthHistory(before, input, before.atMs + gapBetweenAutopilotChecksMsMax + 1);
    expect(restarted.sinceMs).toBe(restarted.atMs);
    for (const { healthyMs, lastContactAtMs } of restarted.members) {
      expect([undefined, restarted.atMs]).toContain(healthyMs);
      expect(lastContactAtMs).toBe(restarted.atMs);
    }
  });

  test('in another term', () => {
    const view = { ...input.view, term: Term(4) };
    expect(updateHealthHistory(before, { ...input, view }, before.atMs + 1_000)).toMatchObject({
      sinceMs: before.atMs + 1_000,
    });
  });

  test('for a member that was temporarily unhealthy', () => {
    const unhealthy = updateHealthHistory(
      before,
      { ...input, view: buildView({ ...spec, seen: { 4: { lag: 2_000 } } }) },
      nowMs + 1_000,
    );
    const recovered = updateHealthHistory(unhealthy, { ...input, view: buildView(spec) }, nowMs + 2_000);
    const healthyMs = (watch: HealthHistory): number | undefined =>
      watch.members.find(({ node }) => node === 4)?.healthyMs;
    expect([healthyMs(before), healthyMs(unhealthy), healthyMs(recovered)]).toEqual([
      nowMs - 50 * hourMs,
      undefined,
      nowMs + 2_000,
    ]);
  });
});

const seen: fc.Arbitrary<MemberSpec> = fc.record(
  {
    silentMs: fc.constantFrom(undefined, 0, 50, 2_000, 2_001, 10_001, 24 * hourMs, 24 * hourMs + 1, 60 * hourMs),
    lag: fc.constantFrom(0, 1, 1_000, 1_001),
    term: fc.constantFrom(2, 3),
    disk: fc.constantFrom<MemberStatusReport['disk']>('ok', 'low', 'full', 'exhausted'),
    hasNoReport: fc.boolean(),
    isBehindLog: fc.boolean(),
  },
  { requiredKeys: [] },
);

const roles = fc.constantFrom('voter', 'voter', 'learner', 'none');
const clusterSpecs: fc.Arbitrary<ClusterSpec> = fc
  .tuple(
    fc.array(roles, { minLength: 0, maxLength: 8 }),
    fc.array(fc.oneof(fc.constant({}), seen), { minLength: 9, maxLength: 9 }),
  )
  .map(([others, all]) => {
    const nodes = ['voter', ...others].map((role, at) => ({ role, node: at + 1 }));
    const withRole = (role: string): readonly number[] => nodes.flatMap((one) => (one.role === role ? [one.node] : []));
    const byNode = Object.fromEntries(all.map((one, at) => [at + 1, one]));
    return { voters: withRole('voter'), learners: withRole('learner'), seen: byNode };
  });
const anyRules: fc.Arbitrary<AutopilotRules> = fc.record({
  lastContactMs: fc.constantFrom(1_000, 10_000, 100 * hourMs),
  lagEntriesMax: fc.constantFrom(1, 1_000, 5_000),
  stableMs: fc.constantFrom(0, 10_000, 49 * hourMs),
  removesDead: fc.boolean(),
  deadMs: fc.constantFrom(60_000, 24 * hourMs),
  votersMin: fc.constantFrom(0, 1, 3, 5),
});

test('every step preserves a healthy quorum and respects the configuration', async () => {
  await fc.assert(
    fc.property(
      clusterSpecs,
      anyRules,
      fc.array(fc.nat(9)),
      fc.constantFrom(0, 30_000, 50 * hourMs),
      (spec, settings, nonVoters, watchedMs) => {
        const step = planStep(spec, settings, { nonVoters, watchedMs });
        if (step === undefined) return;
        const view = buildView(spec);
        const { kind, node } = step;
        const created = changeMembership(
          view.membership,
          {
            transition: 'auto',
            steps: [{ kind: kind === 'promote' ? 'add-voter' : 'remove', node }],
            context: new Uint8Array(0),
          },
          LogIndex(8),
        );
        if (created.kind !== 'changed') throw new Error(created.rule);
        const watch = observeFor(spec, watchedMs, settings);
        const getMember = (one: number): HealthHistory['members'][number] => {
          const found = watch.members.find((member) => member.node === one);
          if (found === undefined) throw new Error(`node ${one} is not watched`);
          return found;
        };
        for (const { voters } of [view.membership, created.membership]) {
          const healthy = voters.filter((voter) => getMember(voter).unhealthyReason === undefined);
          expect(2 * healthy.length).toBeGreaterThan(voters.length);
        }
        expect(node).not.toBe(view.leader);
        if (kind === 'promote') {
          expect(view.membership.learners).toContain(node);
          expect(nonVoters).not.toContain(node);
          expect(watch.atMs - (getMember(node).healthyMs ?? watch.atMs + 1)).toBeGreaterThanOrEqual(settings.stableMs);
          return;
        }
        expect(settings.removesDead).toBe(true);
        expect(getMember(node).unhealthyReason).toBeDefined();
        expect(watch.atMs - getMember(node).lastContactAtMs).toBeGreaterThan(settings.deadMs);
        if (view.membership.voters.includes(node))
          expect(created.membership.voters.length).toBeGreaterThanOrEqual(settings.votersMin);
      },
    ),
    { numRuns: 2_000 },
  );
});

test('the generated clusters cover both promotions and removals', async () => {
  const specs = await fc.sample(clusterSpecs, { numRuns: 600, seed: 7 });
  const steps = specs.map((spec) => planStep(spec, { stableMs: 0, votersMin: 1 }));
  expect(steps.filter((step) => step?.kind === 'promote').length).toBeGreaterThan(20);
  expect(steps.filter((step) => step?.kind === 'remove').length).toBeGreaterThan(20);
});
