import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { LeaderClusterView, MemberHealth } from '@lockstep/core/members/members-view';
import type { Consensus } from '@lockstep/core/port';
import type { Membership } from '@lockstep/core/raft/types';
import { expect, test } from 'vitest';
import { DeadlineTracker } from '../../apply/wait.ts';
import { checkStandbyProgress, listRegionsToAwait, StandbyProgress } from './standby-progress.ts';

const toIds = (nodes: readonly number[]): readonly NodeId[] => nodes.map((node) => NodeId(node));

/** Nodes 1 to 3 are in the east, and 4 to 6 in the west. */
function buildMembership(primaryRegion: string | undefined, voters: number[], outgoing: number[] = []): Membership {
  const addresses = { name: '', peerAddress: '', apiAddress: '', grpcAddress: '', pin: '', incarnation: 1 };
  const members = toIds([1, 2, 3, 4, 5, 6]).map((node) => ({ ...addresses, node, region: node < 4 ? 'east' : 'west' }));
  const memberList = { index: LogIndex(1), epoch: 0, members, removed: [], primaryRegion };
  return {
    voters: toIds(voters),
    votersOutgoing: toIds(outgoing),
    learners: [],
    learnersNext: [],
    autoLeave: false,
    memberList,
  };
}

test.for<[string, Membership, string[]]>([
  ['no primary', buildMembership(undefined, [1, 2, 3]), []],
  ['a standby', buildMembership('east', [1, 2, 3]), ['west']],
  ['one voter in the standby', buildMembership('east', [1, 2, 3, 4]), ['west']],
  ['a joint configuration', buildMembership('east', [4, 5, 6], [1, 2, 3, 4]), ['east', 'west']],
  ['a primary that does not vote yet', buildMembership('west', [1, 2, 3]), ['west']],
])('the regions to wait for, with %s', ([, membership, regions]) => {
  expect(listRegionsToAwait(membership)).toEqual(regions);
});

const confirmed = { match: LogIndex(10), silentMs: 5, isBehindLog: false };
const lagging = { ...confirmed, match: LogIndex(9) };
const quiet = { ...confirmed, silentMs: 500 };
const gone = { ...confirmed, silentMs: 60_000 };
const unheard = { ...lagging, silentMs: undefined };
const restoring = { ...lagging, isBehindLog: true };

test.for<[string, Omit<MemberHealth, 'node'>[], number[], 'confirmed' | 'waiting' | 'hopeless']>([
  ['a majority has the index', [confirmed, confirmed, gone], [], 'confirmed'],
  ['a minority has the index', [confirmed, lagging, lagging], [], 'waiting'],
  ['a majority has the index, but has not responded during the wait', [confirmed, quiet, quiet], [], 'waiting'],
  ['a majority is unreachable', [confirmed, gone, gone], [], 'hopeless'],
  ['a majority needs a snapshot', [confirmed, restoring, restoring], [4, 5, 6], 'hopeless'],
  ['a new leader has not heard from running members', [unheard, unheard, unheard], [4, 5], 'waiting'],
  ['a new leader has not heard from stopped members', [unheard, unheard, unheard], [4], 'hopeless'],
])('the progress of the standby if %s', ([, standby, reporting, expected]) => {
  const view: LeaderClusterView = {
    leader: NodeId(1),
    term: Term(1),
    commit: LogIndex(12),
    lastIndex: LogIndex(12),
    membership: buildMembership('east', [1, 2, 3]),
    isReady: true,
    isChangePending: false,
    health: standby.map((health, at) => ({ ...health, node: NodeId(4 + at) })),
  };
  expect(checkStandbyProgress(view, { index: 10, elapsedMs: 100 }, new Set(toIds(reporting)))).toEqual({
    pending: expected === 'confirmed' ? [] : ['west'],
    canSucceed: expected !== 'hopeless',
  });
});

test('a wait that joins an earlier one is not confirmed by the earlier index', async () => {
  const membership = buildMembership('east', [1, 2, 3]);
  let commit = LogIndex(10);
  let match = LogIndex(10);
  const consensus: Pick<Consensus, 'status' | 'members'> = {
    status: () => Object({ membership, raft: { commit }, reports: new Map() }),
    members: (done) => {
      const health = toIds([4, 5, 6]).map((node) => ({ node, match, silentMs: 0, isBehindLog: false }));
      const leader = { leader: NodeId(1), term: Term(1), isReady: true, isChangePending: false };
      done({ kind: 'members', view: { ...leader, commit, lastIndex: commit, membership, health } });
    },
  };
  const progress = new StandbyProgress(consensus, new DeadlineTracker());
  const patient = progress.wait(60_000);
  commit = LogIndex(11);
  expect(await progress.wait(50)).toEqual(['west']);
  match = commit;
  expect([await patient, await progress.wait(60_000)]).toEqual([[], []]);
});
