import type { LogIndex } from '@lockstep/contract/ids';
import type { AppliedMembershipTracker } from '../members/local-membership.ts';
import type { NodeOptions } from '../node-options.ts';
import type { LeaderRequestService } from '../proposals/leader-requests.ts';
import { decodeMembershipChange } from '../raft/membership-codec.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import type { Entry, Membership } from '../raft/types.ts';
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
 * Returns a function that applies a committed membership change and saves it to disk. This also works while the node is sealed.
 * The state machine receives the entry only after the save completes.
 *
 * A removed node acknowledges its own removal, and is then stopped. If the leader would need its vote after a crash, the peers
 * therefore learn of the commit only after the save. Any of them could tell the removed node, by refusing its connection.
 */
export function createMembershipApplier(
  { core, loop, feed, membership, leaderRequests }: DriverParts,
  messenger: PeerMessenger,
  store: NodeOptions['store'],
): (entry: Entry) => void {
  let heldUntil: LogIndex | undefined;
  const hold = (index: LogIndex | undefined): void => {
    heldUntil = index;
    messenger.outbox.isHeld = index !== undefined;
    messenger.flush('all');
    membership.holdPeers(index !== undefined);
  };
  const handleSaved = (index: LogIndex): void => {
    feed.saved(index);
    leaderRequests.saved(index);
    if (index === heldUntil) hold(undefined);
  };
  return (entry) => {
    const { index } = entry;
    const after = core.applyMembership(decodeMembershipChange(entry.data), index);
    leaderRequests.applied(entry, after);
    if (core.role === 'leader' && removesNeededVoters(membership.current, after)) hold(index);
    // Flush first, so that a removed node receives its final messages before it is disconnected.
    messenger.flush('all');
    membership.changed(index, after);
    store.saveMembership(after, index, () => loop.enter(() => handleSaved(index)));
  };
}

/** Reports whether the membership `before` has no quorum without the voters that a change removes. */
function removesNeededVoters(before: Membership, after: Membership): boolean {
  const remaining = listMemberIds(after);
  return [before.voters, before.votersOutgoing].some((voters) => {
    const removed = voters.filter((node) => !remaining.includes(node));
    return removed.length > 0 && 2 * removed.length >= voters.length;
  });
}
