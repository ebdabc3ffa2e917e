import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { getDefaultMembershipChangeRules } from '@lockstep/core/members/plan-change';
import { expect, test } from 'vitest';
import { findReplacementBlocker } from './plan-replacement.ts';

const replaceAfterMs = 60_000;
const defaults = {
  voters: [1, 2, 3],
  learners: new Array<number>(),
  silent: [3],
  full: 0,
  nonVoter: 0,
  /** The part of the silence that the leader has observed in its term. */
  observedMs: replaceAfterMs,
  hasRecentReport: false,
  isChangePending: false,
  pauseReason: '',
  votersMin: 1,
};

/** Plans the replacement of node 3, with node 1 as the leader. */
function findBlocker(changes: Partial<typeof defaults>): string | undefined {
  const spec = { ...defaults, ...changes };
  const voters = spec.voters.map(NodeId);
  const learners = spec.learners.map(NodeId);
  const index = LogIndex(9);
  const members = [...voters, ...learners].map((node) => ({
    node,
    term: 1,
    match: index,
    isBehindLog: false,
    stableMs: 0,
    silentMs: spec.silent.includes(node) ? 10 * replaceAfterMs : 0,
    sinceContactMs: spec.silent.includes(node) ? spec.observedMs : 0,
    unhealthyReason: spec.silent.includes(node) || node === spec.full ? 'unhealthy' : '',
  }));
  const membership = { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false };
  const position = { leader: NodeId(1), term: Term(1), commit: index, lastIndex: index, isReady: true };
  const input = {
    view: { ...position, membership, isChangePending: spec.isChangePending, health: members },
    condition: { members, pauseReason: spec.pauseReason },
    rules: { ...getDefaultMembershipChangeRules(defaultRaftTimings), votersMin: spec.votersMin },
    replaceAfterMs,
    hasRecentReport: spec.hasRecentReport,
    isIntendedVoter: (node: NodeId) => node !== spec.nonVoter,
  };
  return findReplacementBlocker(input, NodeId(3));
}

test.each<[string, Partial<typeof defaults>, string]>([
  ['that responds', { silent: [] }, 'not been silent for 60s'],
  ['whose silence a new leader has not observed', { observedMs: replaceAfterMs - 1 }, 'not been silent'],
  ['that only the leader cannot reach', { hasRecentReport: true }, 'not been silent'],
  ['beside an unhealthy voter of three', { full: 2 }, 'not a quorum'],
  ['that is one of two voters', { voters: [1, 3] }, 'not a quorum'],
  ['before the previous replacement votes', { voters: [1, 2, 3, 4], learners: [6] }, 'node 6 must first'],
  ['during another change', { isChangePending: true }, 'is pending'],
  ['during a restore', { pauseReason: 'a restore is in progress' }, 'a restore'],
  ['below min_quorum', { votersMin: 3 }, 'at least 3 are required'],
])('does not replace a member %s', (_case, changes, blocker) => {
  expect(findBlocker(changes)).toContain(blocker);
});

test.each<[string, Partial<typeof defaults>]>([
  ['a silent voter of three', {}],
  ['the first of two silent voters of five', { voters: [1, 2, 3, 4, 5], silent: [3, 4] }],
  ['a voter beside a permanent learner', { learners: [4], nonVoter: 4 }],
  ['one of two silent learners', { voters: [1], learners: [2, 3], silent: [2, 3] }],
])('replaces %s', (_case, changes) => {
  expect(findBlocker(changes)).toBeUndefined();
});
