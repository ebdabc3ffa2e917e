import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { SnapshotSpaceShortage } from '@lockstep/core/peers/node-report';
import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import type { MemberHealth } from '@lockstep/core/members/members-view';
import { getDefaultMembershipChangeRules } from '@lockstep/core/members/plan-change';
import { expect, test } from 'vitest';
import { buildMembersReply } from './member-replies.ts';

const voters = [NodeId(1), NodeId(2), NodeId(3)];
const lastIndex = LogIndex(50_000);

test.each<[string, Partial<MemberHealth>, number, SnapshotSpaceShortage?]>([
  ['', {}, 1],
  ['last contact was 9000 ms ago; the limit is 2000 ms', { silentMs: 9_000 }, 0],
  ['40000 entries behind; the limit is 1000', { match: LogIndex(10_000) }, 0],
  ['receiving a snapshot', { isBehindLog: true }, 0],
  ['not enough disk space to receive a snapshot; see its log', { isBehindLog: true }, 0, 'receiving'],
  [
    "the leader has not enough disk space to send it a snapshot; see the leader's log",
    { match: LogIndex(0) },
    0,
    'sending',
  ],
  ['it has a full disk', { problems: ['disk-full'] }, 0],
  ['it has a corrupt state', { problems: ['corrupt'] }, 0],
  ['it is sealed', { problems: ['sealed'] }, 1],
  ['', { problems: ['disk-slow'] }, 1],
])('counts only healthy voters toward the failures left: "%s"', (reason, third, ...[left, spaceShortage]) => {
  const healthy = { match: lastIndex, silentMs: 0, isBehindLog: false };
  const view = {
    leader: NodeId(1),
    term: Term(1),
    commit: lastIndex,
    lastIndex,
    membership: { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false },
    isReady: true,
    isChangePending: false,
    health: voters.map((node) => ({ node, ...healthy, ...(node === 3 ? third : {}) })),
  };
  const reply = buildMembersReply(view, {
    rules: getDefaultMembershipChangeRules(defaultRaftTimings),
    isIntendedVoter: () => true,
    provenMembers: [],
    reports: new Map([[NodeId(spaceShortage === 'sending' ? 1 : 3), { spaceShortage }]]),
  });
  expect(reply).toMatchObject({
    quorum: { failures_left: left },
    members: [{ unhealthy_reason: '' }, { unhealthy_reason: '' }, { unhealthy_reason: reason }],
  });
});
