import { Driver } from './driver/driver.ts';
import { getRaftNodeLoad } from './driver/node-load.ts';
import type { ConsensusNode, NodeOptions } from './node-options.ts';

export type { ConsensusNode, NodeStatusWithMetrics, NodeOptions } from './node-options.ts';

/**
 * Starts a consensus node: the driver loop around the pure Raft core. Messages, write completions, timers and requests
 * are queued. Each iteration feeds them to the core and then processes its `Ready` output.
 *
 * @throws {LockstepError} `corrupt` if the log and the state machine are inconsistent.
 */
export function startNode(options: NodeOptions): ConsensusNode {
  const node = new Driver(options);
  node.begin();
  return {
    propose: (transaction, done, flags) => node.proposals.propose(transaction, done, flags),
    holdTransactions: () => node.proposals.hold(),
    readIndex: (done) => node.reads.readIndex(done),
    peekRead: (allowsUnconfirmed) => node.reads.peek(node.feed.applied, allowsUnconfirmed),
    isLeaderInTerm: (term) => node.core.role === 'leader' && node.core.term === term,
    stateSynced: (index) => node.compaction.synced(index),
    status: () => node.status(),
    isLeader: () => node.core.role === 'leader',
    problems: node.problems,
    load: () => getRaftNodeLoad(node),
    quarantine: () => node.quarantine,
    membershipStatus: () => node.membership.membershipStatus,
    epoch: () => node.membership.provenEpoch,
    leaderContactMs: () => node.leaderContactMs,
    stopReplicationWhile: (condition) => {
      node.isReplicationStopped = condition;
    },
    acceptClockStep: (untilMs) => node.loop.enter(() => node.clocks.acceptStep(untilMs)),
    compactNow: () => node.compaction.compactNow(),
    ...node.leaderRequests.port,
    refetchState: () => node.loop.enter(() => node.state.refetch()),
    close: () => node.close(),
    resumeApply: () => node.loop.enter(() => node.feed.resume()),
    campaign: () => node.loop.enter(() => node.core.campaign()),
    transferLeader: (to) => node.loop.enter(() => node.transferLeader(to)),
    termAt: (index) => node.feed.knownTermAt(index),
  };
}
