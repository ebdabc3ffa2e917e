import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { planForcedMembership } from '@lockstep/core/members/force-membership';
import type { Member, Membership, SnapshotMeta } from '@lockstep/core/raft/types';
import { describe, expect, test } from 'vitest';
import { encodeControlEntry } from '../../apply/control-entry.ts';
import { type DiskStateBeforeRecovery, planRecovery, type RecoveryPlan } from './plan-recovery.ts';
import type { MemberCondition } from './probe-members.ts';

const ids = (...nodes: readonly number[]): readonly NodeId[] => nodes.map((node) => NodeId(node));

function member(id: number): Member {
  const addresses = { peerAddress: `n${id}:8201`, apiAddress: '', grpcAddress: '' };
  return { node: NodeId(id), name: `node-${id}`, ...addresses, pin: `pin${id}`, incarnation: 100 + id };
}

function membership(options: Partial<Membership> = {}): Membership {
  const memberList = { index: LogIndex(3), epoch: 0, members: [1, 2, 3, 4, 5].map(member), removed: [] };
  return {
    voters: ids(1, 2, 3),
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    memberList,
    ...options,
  };
}

const node = NodeId(1);

/** Builds a disk with log entries 11 to 20, commit index 17 and applied index 15. */
function disk(
  change: Partial<DiskStateBeforeRecovery> & { readonly membership?: Membership; readonly term?: number } = {},
): DiskStateBeforeRecovery {
  const { membership: members = membership(), term: inTerm = 6, ...overrides } = change;
  const term = Term(inTerm);
  const stored = {
    hardState: { term, vote: NodeId(2), commit: LogIndex(17) },
    snapshot: { id: '', index: LogIndex(10), term: Term(4), membership: members },
    membership: members,
    appliedMembershipIndex: LogIndex(3),
    firstIndex: LogIndex(11),
    lastIndex: LogIndex(20),
    termRuns: [{ firstIndex: LogIndex(11), term: Term(5) }],
    tail: [],
  };
  return {
    node,
    stored,
    forced: planForcedMembership(stored, node),
    controls: [],
    state: { applied: LogIndex(15), control: { index: LogIndex(2), data: new Uint8Array(0) }, installed: undefined },
    corruption: undefined,
    hasRestoreFile: () => false,
    ...overrides,
  };
}

function plan(state: DiskStateBeforeRecovery, surviving: readonly string[]): RecoveryPlan {
  return planRecovery(state, { surviving, probes: [], allowsFenced: false });
}

const installed = (index: number, term: number): SnapshotMeta => ({
  id: 's',
  index: LogIndex(index),
  term: Term(term),
  membership: membership(),
});
const savedId = 'ab'.repeat(32);
const restore = (index: number): DiskStateBeforeRecovery['controls'][number] => ({
  index: LogIndex(index),
  term: Term(5),
  type: 'control',
  data: encodeControlEntry({
    seal: undefined,
    bootstrap: new Uint8Array(0),
    restore: { savedId, timeMs: 1, timeOffsetMs: 0, versionOffset: 1, containments: undefined, recoveries: undefined },
  }),
});
const state = (options: Partial<DiskStateBeforeRecovery['state']>): Pick<DiskStateBeforeRecovery, 'state'> => ({
  state: { ...disk().state, ...options },
});
const joint = membership({ voters: ids(1, 4, 5), votersOutgoing: ids(1, 2, 3) });

describe('rejects a recovery', () => {
  test.each<readonly [string, DiskStateBeforeRecovery, readonly string[], RegExp]>([
    ['if two of three voters survive', disk(), ['node-2'], /^node-1, node-2 are a quorum of the voters/],
    ['if the other survivors form a quorum', disk(), ['2', '3'], /are a quorum/],
    ['if both halves of a joint configuration have a quorum', disk({ membership: joint }), ['4', '2'], /are a quorum/],
    ['of a corrupt state', disk({ corruption: 'a value was moved' }), [], /copy of the state is corrupt \(a value was/],
    [
      'of a state ahead of the log',
      disk(state({ applied: LogIndex(21) })),
      [],
      /holds entry 21, but the log ends at 20/,
    ],
    [
      'of a state behind the log',
      disk(state({ applied: LogIndex(9) })),
      [],
      /ends at entry 9, but the log begins after 10/,
    ],
    [
      'with a partly installed snapshot beyond the log',
      disk(state({ installed: installed(30, 6) })),
      [],
      /being installed/,
    ],
    [
      'with a partly installed snapshot from another term',
      disk(state({ installed: installed(19, 6) })),
      [],
      /being installed/,
    ],
    [
      'with a pending restore whose file is missing',
      disk({ controls: [restore(16)] }),
      [],
      /put it there as restores\/abab/,
    ],
    [
      'if the log has no member record for this node',
      disk({
        membership: {
          ...membership(),
          memberList: { ...joint.memberList, index: LogIndex(1), epoch: 0, members: [], removed: [] },
        },
      }),
      [],
      /give --config/,
    ],
  ])('%s', (_, diskState, surviving, reason) => {
    expect(plan(diskState, surviving).refusals).toEqual([expect.stringMatching(reason)]);
  });

  test('if a listed survivor is not a member', () => {
    expect(() => plan(disk(), ['node-9'])).toThrow('surviving: "node-9" is not a member; the members are 1, 2, 3');
  });
});

describe('allows a recovery', () => {
  test.each<readonly [string, DiskStateBeforeRecovery, readonly string[]]>([
    ['if this node is the only survivor', disk(), []],
    ['if this node is listed as a survivor', disk(), ['node-1']],
    ['if one of four other voters survives', disk({ membership: membership({ voters: ids(1, 2, 3, 4, 5) }) }), ['5']],
    ['if only learners survive', disk({ membership: membership({ learners: ids(4, 5) }) }), ['4', '5']],
    ['if only one half of a joint configuration has a quorum', disk({ membership: joint }), ['2', '3']],
    ['after a snapshot installation that the log has recorded', disk(state({ installed: installed(10, 4) })), []],
    ['after installing a snapshot whose last entry is in the log', disk(state({ installed: installed(19, 5) })), []],
    [
      'with a pending restore whose file is present',
      disk({ controls: [restore(16)], hasRestoreFile: (id) => id === savedId }),
      [],
    ],
    ['after a completed restore', disk({ controls: [restore(2)] }), []],
  ])('%s', (_, diskState, surviving) => {
    expect(plan(diskState, surviving).refusals).toEqual([]);
  });

  test('and reports the remaining member, retained entries and removed nodes', () => {
    const { self, forced, unconfirmed, stateApplied } = plan(disk(), []);
    expect([self, unconfirmed, stateApplied]).toEqual([member(1), 3, 15]);
    expect(forced.after).toMatchObject({ voters: [1], memberList: { epoch: 1, index: 21, members: [member(1)] } });
    expect(forced.after.memberList?.removed).toEqual([
      { node: 2, pin: 'pin2' },
      { node: 3, pin: 'pin3' },
    ]);
  });
});

test('allows a recovery despite a surviving quorum if the term is too high for an election', () => {
  expect(plan(disk({ term: Number.MAX_SAFE_INTEGER }), ['node-2', 'node-3']).refusals).toEqual([]);
});

test.for<readonly [MemberCondition, readonly unknown[]]>([
  ['leader', [expect.stringContaining('is the leader')]],
  ['follower', [expect.stringContaining('is in contact with a leader')]],
  ['no-leader', [expect.stringContaining('are a quorum of the voters')]],
  ['out-of-service', []],
  ['no-answer', []],
])('decides by a voter whose probe finds %s', ([condition, refusals]) => {
  const probes = [{ member: member(2), condition }];
  expect(planRecovery(disk(), { surviving: [], probes, allowsFenced: false }).refusals).toEqual(refusals);
});

test('does not advise removing a running node if the disk is a copy of its own', () => {
  const probes = [
    { member: member(1), condition: 'follower' },
    { member: member(2), condition: 'leader' },
  ] as const;
  const { refusals } = planRecovery(disk(), { surviving: [], probes, allowsFenced: false });
  expect(refusals).toEqual([
    expect.stringContaining('node-1 is running too, so this directory is a copy: do not start it'),
  ]);
  expect(refusals[0]).not.toMatch(/remove/i);
});
