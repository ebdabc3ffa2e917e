import type { DriverStatus } from '../node-options.ts';
import type { Proposals } from '../proposals/proposals.ts';
import type { Raft } from '../raft/raft.ts';
import type { ApplyFeed } from '../state/apply-feed.ts';
import type { Compaction } from '../state/compaction.ts';
import type { StateCare } from '../state/state-care.ts';
import type { TurnLoop } from './turn-loop.ts';

/** Subset of the node status that is cheap enough to read on every loop iteration. */
export interface NodeLoad extends Pick<DriverStatus, 'raft' | 'proposalsWaiting'> {
  /** Whether the Raft core has more output because the last iteration reached `readyRoundsMax`. */
  readonly hasMore: boolean;
}

export function loadOf({ core, proposals }: { readonly core: Raft; readonly proposals: Proposals }): NodeLoad {
  return { raft: core.status(), proposalsWaiting: proposals.waitingCount, hasMore: core.hasReady() };
}

interface Counting {
  readonly loop: Pick<TurnLoop, 'turnCount' | 'lateTickCount'>;
  readonly feed: Pick<ApplyFeed, 'applied'>;
  readonly proposals: Pick<Proposals, 'waitingCount' | 'forwardedTotal' | 'unknownCount'>;
  readonly compaction: Pick<Compaction, 'count'>;
  readonly state: Pick<StateCare, 'isRefetching' | 'refetchedCount'>;
}

/** Collects the counters of the driver's components. */
export function countsOf({
  loop,
  feed,
  proposals,
  compaction,
  state,
}: Counting): Pick<
  DriverStatus,
  | 'turns'
  | 'lateTicks'
  | 'appliedIndex'
  | 'proposalsWaiting'
  | 'proposalsForwarded'
  | 'outcomesUnknown'
  | 'compactions'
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
    isStateRefetching: state.isRefetching,
    statesRefetched: state.refetchedCount,
  };
}
