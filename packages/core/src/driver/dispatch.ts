import type { NodeId } from '@lockstep/contract/ids';
import type { DiskCare } from '../disk/disk-care.ts';
import type { MemberClocks } from '../clocks/member-clocks.ts';
import type { LeaderRequests } from '../proposals/leader-requests.ts';
import type { Introductions } from '../members/introductions.ts';
import type { OwnMembership } from '../members/own-membership.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { Proposals } from '../proposals/proposals.ts';
import type { Message } from '../raft/types.ts';
import type { Reads } from '../proposals/reads.ts';
import type { StateCare } from '../state/state-care.ts';

/** Driver components that handle peer messages. */
export interface Receivers {
  readonly raft: (from: NodeId, message: Message) => void;
  /** Called when a peer forwards a client request to this node. */
  readonly asked: (from: NodeId) => void;
  /** Whether a peer has proven on its current connection that it has the cluster's keys. */
  readonly hasShownKeys: (from: NodeId) => boolean;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly clocks: MemberClocks;
  readonly disk: DiskCare;
  readonly state: StateCare;
  readonly leaderRequests: LeaderRequests;
  readonly membership: OwnMembership;
  readonly introductions: Introductions;
}

/** Routes a peer message to its handler. */
export function dispatch(to: Receivers, from: NodeId, message: PeerMessage): void {
  switch (message.kind) {
    case 'raft':
      return to.raft(from, message.message);
    case 'propose':
      return to.proposals.receive(from, message.id, message.transactions);
    case 'read-index':
      to.asked(from);
      return to.reads.receive(from, message.id);
    case 'proposed':
      return to.proposals.answered(message.id, message.outcome);
    case 'read-index-reply':
      return to.reads.answered(message.id, message.outcome);
    case 'clock-ask':
      return to.clocks.answer(from, message.id);
    case 'clock':
      return to.clocks.told(from, message.id, message.wallMs);
    case 'report':
      to.disk.told(from, message.report);
      to.introductions.reported(from, message.report);
      return to.state.told(from, message.report);
    case 'outdated':
      return to.disk.toldOutdated(from, message.needed);
    case 'rolled-back':
      return to.disk.accused(from, message);
    case 'roster':
      return to.membership.introduced(from, message.roster, to.hasShownKeys(from));
    case 'state-ask':
    case 'state-offer':
      return to.state.receive(from, message);
    case 'ask':
      return to.leaderRequests.calls.receive(from, message.id, message.ask);
    case 'sealed':
      // `PeerMessenger` decrypts these messages before dispatch.
      return;
    case 'answer':
      return to.leaderRequests.calls.answered(from, message.id, message.answer);
    default:
      message satisfies never;
  }
}
