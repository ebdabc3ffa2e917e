import { LogIndex, Term } from '@lockstep/contract/ids';
import type { LeaderRequestOutcome } from '../proposals/leader-client.ts';
import type { LeaderRefusalReason } from '../peers/leader-messages.ts';
import type { RequestRefusalReason } from '../peers/peers.ts';
import type {
  AutopilotQueryOutcome,
  LeaderTransferOutcome,
  AppLayerRequestOutcome,
  MembersQueryOutcome,
  MembershipOutcome,
  ProposeOutcome,
} from '../port.ts';

/* Converts leader responses to each caller's outcome type. A response of the wrong kind is treated as lost. */

export function toMembershipOutcome(response: LeaderRequestOutcome): MembershipOutcome {
  if (response.kind === 'refused' || response.kind === 'unknown') return response;
  return response.kind === 'changed' ? { kind: 'changed', index: LogIndex(response.index) } : { kind: 'unknown' };
}

export function toLeaderTransferOutcome(response: LeaderRequestOutcome): LeaderTransferOutcome {
  if (response.kind === 'refused' || response.kind === 'unknown') return response;
  return response.kind === 'transferred' ? { kind: 'transferred', to: response.to } : { kind: 'unknown' };
}

export function toMembersQueryOutcome(response: LeaderRequestOutcome): MembersQueryOutcome {
  if (response.kind === 'members' || response.kind === 'refused') return response;
  return { kind: 'refused', reason: 'no-leader', text: 'the leader was lost before it answered' };
}

export function toAutopilotQueryOutcome(response: LeaderRequestOutcome): AutopilotQueryOutcome {
  if (response.kind === 'autopilot' || response.kind === 'refused') return response;
  return { kind: 'refused', reason: 'no-leader', text: 'the leader was lost before it answered' };
}

export function toAppLayerRequestOutcome(response: LeaderRequestOutcome): AppLayerRequestOutcome {
  if (response.kind === 'tls-only') return { kind: 'host', data: response.data };
  return response.kind === 'host' || response.kind === 'refused' ? response : { kind: 'unknown' };
}

export function toProposeOutcome(response: LeaderRequestOutcome): ProposeOutcome {
  switch (response.kind) {
    case 'appended':
      return { kind: 'appended', index: LogIndex(response.index), term: Term(response.term), ordinal: 0 };
    case 'refused':
      return { kind: 'refused', reason: toRefusedReason(response.reason) };
    default:
      return { kind: 'unknown' };
  }
}

function toRefusedReason(reason: LeaderRefusalReason): RequestRefusalReason {
  return reason === 'busy' || reason === 'too-large' || reason === 'disk-full' ? reason : 'no-leader';
}
