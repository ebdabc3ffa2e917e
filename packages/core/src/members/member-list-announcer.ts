import type { NodeId } from '@lockstep/contract/ids';
import type { NodeStatusReport } from '../peers/node-report.ts';
import type { PeerMessage } from '../peers/peers.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Membership, MemberList } from '../raft/types.ts';

export interface MemberListAnnouncerOptions {
  readonly id: NodeId;
  readonly membership: () => Membership;
  readonly send: (to: NodeId, message: PeerMessage) => void;
}

/**
 * Sends the current member list to lagging members. They need the list to connect to a leader that joined after they
 * fell behind.
 */
export class MemberListAnnouncer {
  readonly #options: MemberListAnnouncerOptions;

  constructor(options: MemberListAnnouncerOptions) {
    this.#options = options;
  }

  /**
   * Responds to a peer's status report with the member list, if the peer has not committed the last membership change.
   */
  handleReport(from: NodeId, { floor }: Pick<NodeStatusReport, 'floor'>): void {
    const { id, membership, send } = this.#options;
    const { memberList } = membership();
    // Use the peer's commit index (`floor`) rather than its last index. Its uncommitted entries may differ from this
    // node's log.
    if (memberList === undefined || floor >= memberList.index || !listMemberIds(membership()).includes(from)) return;
    send(from, { kind: 'member-list', from: id, memberList });
  }
}

/** Returns whether `received` lists this node and is newer than `known`. */
export function shouldAcceptMemberList(
  received: MemberList,
  { id, known }: { readonly id: NodeId; readonly known: MemberList | undefined },
): boolean {
  return received.members.some(({ node }) => node === id) && isNewerMemberList(received, known);
}

/**
 * Returns whether member list `other` is newer than `than`. Compares the number of forced recoveries (`epoch`) first,
 * then the log index.
 */
export function isNewerMemberList(other: MemberList, than: MemberList | undefined): boolean {
  if (than === undefined) return true;
  return other.epoch === than.epoch ? other.index > than.index : other.epoch > than.epoch;
}
