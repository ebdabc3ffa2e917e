import { decodeMembershipChange, encodeMembershipChange } from '../raft/membership-codec.ts';
import { decodeMemberList, encodeMemberList } from '../raft/member-list-codec.ts';
import type { AutopilotReport } from '../autopilot/autopilot-state.ts';
import type { LeaderClusterView } from '../members/members-view.ts';
import type { FrameReader } from './frame-reader.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { LeaderRefusalReason, LeaderResponse, LeaderRequest } from './leader-messages.ts';
import { nodeIdsPerMemberListMax, leaderErrorMessageBytesMax } from './limits.ts';
import { readMembership, writeMembership } from './snapshot-meta-codec.ts';

/*
 *   request := 1 change:bytes ifMembershipIndex:u53 votersMin:u53 | 2 data:bytes | 3 to:u53 | 4 | 5 | 6 data:bytes
 *              | 7 data:bytes | 8 data:bytes
 *   response := 1 index:u53 | 2 index:u53 term:u53 | 3 to:u53 term:u53 | 4 view | 5 reason:u8 text:str
 *               | 6 view condition | 7 data:bytes | 8 data:bytes
 *   view   := leader:u53 term:u53 commit:u53 lastIndex:u53 isReady:u8 isChangePending:u8 membership
 *             hasMemberList:u8 memberList:bytes?
 *             count:u16 (node:u53 match:u53 wasHeard:u8 silentMs:u53? isBehindLog:u8)*
 *   condition := pauseReason:str count:u16 (node:u53 reason:str term:u53 isStable:u8 stableMs:u53? sinceContactMs:u53)*
 *
 * See peer-codec.ts for the primitive types. The change and the member list use the log's encoding.
 */

/** Each reason is encoded as its index in this array, so add new reasons only at the end. */
const refusals = [
  'no-leader',
  'busy',
  'too-large',
  'disk-full',
  'membership-index-mismatch',
  'change-pending',
  'joint',
  'not-ready',
  'quorum-lost',
  'not-caught-up',
  'voters-min',
  'last-voter',
  'removed',
  'not-member',
  'no-change',
  'invalid',
  'transferring',
  'no-target',
  'transfer-failed',
  'wrong-region',
] as const satisfies readonly LeaderRefusalReason[];

export function writeLeaderRequest(writer: FrameWriter, request: LeaderRequest): void {
  switch (request.kind) {
    case 'change':
      writer.u8(1);
      writer.blob(encodeMembershipChange(request.change));
      writer.u53('membership index', request.ifMembershipIndex);
      writer.u53('minimum voters', request.votersMin);
      return;
    case 'control':
      writer.u8(2);
      writer.blob(request.data);
      return;
    case 'transfer-leader':
      writer.u8(3);
      writer.u53('to', request.to);
      return;
    case 'members':
      writer.u8(4);
      return;
    case 'autopilot':
      writer.u8(5);
      return;
    case 'host':
      writer.u8(6);
      writer.blob(request.data);
      return;
    case 'member':
      writer.u8(7);
      writer.blob(request.data);
      return;
    case 'tls-only':
      writer.u8(8);
      writer.blob(request.data);
      return;
    default:
      request satisfies never;
  }
}

export function readLeaderRequest(reader: FrameReader): LeaderRequest {
  const kind = reader.u8('leader-request');
  switch (kind) {
    case 1:
      return {
        kind: 'change',
        change: decodeMembershipChange(reader.blob('change')),
        ifMembershipIndex: reader.u53('membership index'),
        votersMin: reader.u53('minimum voters'),
      };
    case 2:
      return { kind: 'control', data: reader.blob('control entry') };
    case 3:
      return { kind: 'transfer-leader', to: reader.node('to') };
    case 4:
      return { kind: 'members' };
    case 5:
      return { kind: 'autopilot' };
    case 6:
      return { kind: 'host', data: reader.blob('host request') };
    case 7:
      return { kind: 'member', data: reader.blob('member request') };
    case 8:
      return { kind: 'tls-only', data: reader.blob('member request') };
    default:
      throw reader.refusal(`has a leader request of unknown kind ${kind}`);
  }
}

export function writeLeaderResponse(writer: FrameWriter, response: LeaderResponse): void {
  switch (response.kind) {
    case 'changed':
      writer.u8(1);
      writer.u53('index', response.index);
      return;
    case 'appended':
      writer.u8(2);
      writer.u53('index', response.index);
      writer.u53('term', response.term);
      return;
    case 'transferred':
      writer.u8(3);
      writer.u53('to', response.to);
      writer.u53('term', response.term);
      return;
    case 'members':
      writer.u8(4);
      writeView(writer, response.view);
      return;
    case 'refused':
      writer.u8(5);
      writer.u8(refusals.indexOf(response.reason));
      writer.text('refusal', response.text, leaderErrorMessageBytesMax);
      return;
    case 'autopilot':
      writer.u8(6);
      writeView(writer, response.view);
      writeAutopilotReport(writer, response.condition);
      return;
    case 'host':
      writer.u8(7);
      writer.blob(response.data);
      return;
    case 'tls-only':
      writer.u8(8);
      writer.blob(response.data);
      return;
    default:
      response satisfies never;
  }
}

export function readLeaderResponse(reader: FrameReader): LeaderResponse {
  const kind = reader.u8('leader-response');
  switch (kind) {
    case 1:
      return { kind: 'changed', index: reader.u53('index') };
    case 2:
      return { kind: 'appended', index: reader.u53('index'), term: reader.u53('term') };
    case 3:
      return { kind: 'transferred', to: reader.node('to'), term: reader.u53('term') };
    case 4:
      return { kind: 'members', view: readView(reader) };
    case 5: {
      const reason: LeaderRefusalReason = reader.oneOf('refusal', refusals, 0);
      return { kind: 'refused', reason, text: reader.text('refusal', leaderErrorMessageBytesMax) };
    }
    case 6:
      return { kind: 'autopilot', view: readView(reader), condition: readAutopilotReport(reader) };
    case 7:
      return { kind: 'host', data: reader.blob('host response') };
    case 8:
      return { kind: 'tls-only', data: reader.blob('member response') };
    default:
      throw reader.refusal(`has a leader response of unknown kind ${kind}`);
  }
}

function writeView(writer: FrameWriter, view: LeaderClusterView): void {
  writer.u53('leader', view.leader);
  writer.u53('term', view.term);
  writer.u53('commit', view.commit);
  writer.u53('last index', view.lastIndex);
  writer.flag(view.isReady);
  writer.flag(view.isChangePending);
  writeMembership(writer, view.membership);
  const { memberList } = view.membership;
  writer.flag(memberList !== undefined);
  if (memberList !== undefined) writer.blob(encodeMemberList(memberList));
  writer.shortCount('members', view.health.length, nodeIdsPerMemberListMax);
  for (const { node, match, silentMs, isBehindLog } of view.health) {
    writer.u53('member', node);
    writer.u53('match', match);
    writer.flag(silentMs !== undefined);
    if (silentMs !== undefined) writer.u53('silence', silentMs);
    writer.flag(isBehindLog);
  }
}

function readView(reader: FrameReader): LeaderClusterView {
  const leader = reader.node('leader');
  const term = reader.term('term');
  const commit = reader.index('commit');
  const lastIndex = reader.index('last index');
  const isReady = reader.flag('is ready');
  const isChangePending = reader.flag('is change pending');
  const bare = readMembership(reader);
  const membership = reader.flag('has member list')
    ? { ...bare, memberList: decodeMemberList(reader.blob('member list')) }
    : bare;
  const health = Array.from({ length: reader.shortCount('members', nodeIdsPerMemberListMax) }, () => ({
    node: reader.node('member'),
    match: reader.index('match'),
    silentMs: reader.flag('has last contact') ? reader.u53('silence') : undefined,
    isBehindLog: reader.flag('is behind log'),
  }));
  return { leader, term, commit, lastIndex, membership, isReady, isChangePending, health };
}

function writeAutopilotReport(writer: FrameWriter, { pauseReason, members }: AutopilotReport): void {
  writer.text('pause reason', pauseReason, leaderErrorMessageBytesMax);
  writer.shortCount('members', members.length, nodeIdsPerMemberListMax);
  for (const { node, unhealthyReason, term, stableMs, sinceContactMs } of members) {
    writer.u53('member', node);
    writer.text('unhealthy reason', unhealthyReason, leaderErrorMessageBytesMax);
    writer.u53('term', term);
    writer.flag(stableMs !== undefined);
    if (stableMs !== undefined) writer.u53('stable', stableMs);
    writer.u53('silence', sinceContactMs);
  }
}

function readAutopilotReport(reader: FrameReader): AutopilotReport {
  const pauseReason = reader.text('pause reason', leaderErrorMessageBytesMax);
  const members = Array.from({ length: reader.shortCount('members', nodeIdsPerMemberListMax) }, () => ({
    node: reader.node('member'),
    unhealthyReason: reader.text('unhealthy reason', leaderErrorMessageBytesMax),
    term: reader.u53('term'),
    stableMs: reader.flag('is stable') ? reader.u53('stable') : undefined,
    sinceContactMs: reader.u53('silence'),
  }));
  return { pauseReason, members };
}
