import type { EventBlock } from './facts.generated.ts';

/** Receives what this node adds to its event history. Apply calls it, so it must be fast and must not throw. */
export interface EventHistoryListener {
  /** Called in log order for each entry that has events, after they are stored. */
  readonly onEvents: (block: Pick<EventBlock, 'index' | 'events'>) => void;
  /** Called after a snapshot has replaced the history. `onEvents` is not called for the snapshot's events. */
  readonly onSnapshot: () => void;
}

/** Connects apply to this node's subscribers, which are created later. */
export interface EventNotifier {
  listener?: EventHistoryListener;
}
