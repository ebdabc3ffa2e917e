import type { LogIndex } from '@lockstep/contract/ids';
import type { AppliedMembershipTracker } from '../members/local-membership.ts';
import type { NodeOptions } from '../node-options.ts';
import type { LeaderRequestService } from '../proposals/leader-requests.ts';
import { decodeMembershipChange } from '../raft/membership-codec.ts';
import type { Raft } from '../raft/raft.ts';
import type { Entry } from '../raft/types.ts';
import type { EntryApplier } from '../state/apply-feed.ts';
import type { RaftDriverLoop } from './driver-loop.ts';
import type { PeerMessenger } from './peer-messenger.ts';

interface DriverParts {
  readonly core: Raft;
  readonly loop: RaftDriverLoop;
  readonly feed: EntryApplier;
  readonly membership: AppliedMembershipTracker;
  readonly leaderRequests: LeaderRequestService;
}

/**
 * Returns a function that applies a committed membership change and saves it to disk.
 * This also works while the node is sealed. The state machine receives the entry only after the save completes.
 */
export function createMembershipApplier(
  { core, loop, feed, membership, leaderRequests }: DriverParts,
  messenger: PeerMessenger,
  store: NodeOptions['store'],
): (entry: Entry) => void {
  const handleSaved = (index: LogIndex): void => {
    feed.saved(index);
    leaderRequests.saved(index);
  };
  return (entry) => {
    const { index } = entry;
    const after = core.applyMembership(decodeMembershipChange(entry.data), index);
    leaderRequests.applied(entry, after);
    // Flush first, so that a removed node receives its final messages before it is disconnected.
    messenger.flush('all');
    membership.changed(index, after);
    store.saveMembership(after, index, () => loop.enter(() => handleSaved(index)));
  };
}
