import type { LogIndex, NodeId } from '@lockstep/contract/ids';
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
 * A removed node acknowledges its own removal, and is then stopped. If the leader would need its vote after a crash, that node
 * therefore learns of the commit only after the save.
 */
export function createMembershipApplier(
  { core, loop, feed, membership, leaderRequests }: DriverParts,
  messenger: PeerMessenger,
  store: NodeOptions['store'],
): (entry: Entry) => void {
  let heldUntil: LogIndex | undefined;
  const hold = (index: LogIndex | undefined, nodes: readonly NodeId[]): void => {
    heldUntil = index;
    messenger.outbox.held = nodes;
    messenger.flush('all');
    membership.holdPeers(index !== undefined);
  };
  const handleSaved = (index: LogIndex): void => {
    feed.saved(index);
    leaderRequests.saved(index);
    if (index === heldUntil) hold(undefined, []);
  };
  return (entry) => {
    const { index } = entry;
    const after = core.applyMembership(decodeMembershipChange(entry.data), index);
    leaderRequests.applied(entry, after);
    const needed = core.role === 'leader' ? listNeededVoters(membership.current, after) : [];
    if (needed.length > 0) hold(index, [...messenger.outbox.held, ...needed]);
    // Flush first, so that a removed node receives its final messages before it is disconnected.
    messenger.flush('all');
    membership.changed(index, after);
    store.saveMembership(after, index, () => loop.enter(() => handleSaved(index)));
  };
}

/** Returns the voters that a change removes, if the membership `before` has no quorum without them. */
function listNeededVoters(before: Membership, after: Membership): readonly NodeId[] {
  const remaining = listMemberIds(after);
  return [before.voters, before.votersOutgoing].flatMap((voters) => {
    const removed = voters.filter((node) => !remaining.includes(node));
    return 2 * removed.length >= voters.length ? removed : [];
  });
}
