import type { NodeId } from '@lockstep/contract/ids';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import type { MemberClockTracker } from '../clocks/member-clocks.ts';
import type { LeaderRequestService } from '../proposals/leader-requests.ts';
import type { MemberListAnnouncer } from '../members/member-list-announcer.ts';
import type { AppliedMembershipTracker } from '../members/local-membership.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { ProposalQueue } from '../proposals/proposals.ts';
import type { Message } from '../raft/types.ts';
import type { ReadIndexQueue } from '../proposals/reads.ts';
import type { StateCorruptionMonitor } from '../state/state-health-monitor.ts';

/** Driver components that handle peer messages. */
export interface PeerMessageHandlers {
  readonly raft: (from: NodeId, message: Message) => void;
  /** Called when a peer forwards a client request to this node. */
  readonly onPeerRequest: (from: NodeId) => void;
  /** Returns whether a peer has proven, on its current connection, that it has the cluster's encryption keys. */
  readonly hasProvenKeys: (from: NodeId) => boolean;
  readonly proposals: ProposalQueue;
  readonly reads: ReadIndexQueue;
  readonly clocks: MemberClockTracker;
  readonly disk: DiskHealthMonitor;
  readonly state: StateCorruptionMonitor;
  readonly leaderRequests: LeaderRequestService;
  readonly membership: AppliedMembershipTracker;
  readonly introductions: MemberListAnnouncer;
}

/** Routes a peer message to its handler. */
export function dispatchPeerMessage(handlers: PeerMessageHandlers, from: NodeId, message: PeerMessage): void {
  switch (message.kind) {
    case 'raft':
      return handlers.raft(from, message.message);
    case 'propose':
      return handlers.proposals.receive(from, message.id, message.transactions);
    case 'read-index':
      handlers.onPeerRequest(from);
      return handlers.reads.receive(from, message.id, message.term);
    case 'proposed':
      return handlers.proposals.handleResponse(message.id, message.outcome);
    case 'read-index-reply':
      return handlers.reads.handleResponse(message.id, message.outcome);
    case 'clock-request':
      return handlers.clocks.handleRequest(from, message.id);
    case 'clock':
      return handlers.clocks.handleResponse(from, message);
    case 'report':
      handlers.disk.handleReport(from, message.report);
      handlers.introductions.handleReport(from, message.report);
      return handlers.state.handleReport(from, message.report);
    case 'outdated':
      return handlers.disk.handleOutdated(from, message.needed);
    case 'rolled-back':
      return handlers.disk.handleRollbackClaim(from, message);
    case 'member-list':
      return handlers.membership.handleMemberList(from, message.memberList, handlers.hasProvenKeys(from));
    case 'state-request':
    case 'state-offer':
      return handlers.state.receive(from, message);
    case 'leader-request':
      return handlers.leaderRequests.calls.receive(from, message.id, message.ask);
    case 'sealed':
      // These kinds never get here, because `PeerMessenger` decrypts them before dispatch.
      return;
    case 'leader-response':
      return handlers.leaderRequests.calls.handleResponse(from, message.id, message.answer);
    default:
      message satisfies never;
  }
}
