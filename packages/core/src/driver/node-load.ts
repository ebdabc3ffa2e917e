import type { NodeStatusWithMetrics, RaftNodeLoad } from '../node-options.ts';
import type { ProposalQueue } from '../proposals/proposals.ts';
import type { Raft } from '../raft/raft.ts';
import type { EntryApplier } from '../state/apply-feed.ts';
import type { LogCompactor } from '../state/compaction.ts';
import type { StateCorruptionMonitor } from '../state/state-health-monitor.ts';
import type { RaftDriverLoop } from './driver-loop.ts';

export function getRaftNodeLoad({
  core,
  proposals,
}: {
  readonly core: Raft;
  readonly proposals: ProposalQueue;
}): RaftNodeLoad {
  return { raft: core.status(), proposalsWaiting: proposals.waitingCount, hasMore: core.hasReady() };
}

interface CounterSources {
  readonly loop: Pick<RaftDriverLoop, 'turnCount' | 'lateTickCount'>;
  readonly feed: Pick<EntryApplier, 'applied'>;
  readonly proposals: Pick<ProposalQueue, 'waitingCount' | 'forwardedTotal' | 'unknownCount'>;
  readonly compaction: Pick<LogCompactor, 'count' | 'sizeBytes'>;
  readonly state: Pick<StateCorruptionMonitor, 'isRefetching' | 'refetchedCount'>;
}

/** Collects the counters of the driver's components. */
export function collectRaftDriverCounters({
  loop,
  feed,
  proposals,
  compaction,
  state,
}: CounterSources): Pick<
  NodeStatusWithMetrics,
  | 'turns'
  | 'lateTicks'
  | 'appliedIndex'
  | 'proposalsWaiting'
  | 'proposalsForwarded'
  | 'outcomesUnknown'
  | 'compactions'
  | 'logBytes'
  | 'isStateRefetching'
  | 'statesRefetched'
> {
  return {
    turns: loop.turnCount,
    lateTicks: loop.lateTickCount,
    appliedIndex: feed.applied,
    proposalsWaiting: proposals.waitingCount,
    proposalsForwarded: proposals.forwardedTotal,
    outcomesUnknown: proposals.unknownCount,
    compactions: compaction.count,
    logBytes: compaction.sizeBytes,
    isStateRefetching: state.isRefetching,
    statesRefetched: state.refetchedCount,
  };
}
