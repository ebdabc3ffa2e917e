import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { LeaderRefusalReason } from '@lockstep/core/peers/leader-messages';

/** Converts the leader's rejection of a membership change to a client error. `reason` names the violated rule. */
export function toMembershipChangeError(
  refusal: { readonly reason: LeaderRefusalReason; readonly text: string },
  details: JsonObject = {},
): LockstepError {
  const { reason, text } = refusal;
  return new LockstepError(toErrorCode(reason), text, { replyBody: { reason, ...details } });
}

function toErrorCode(reason: LeaderRefusalReason): ErrorCode {
  switch (reason) {
    case 'no-leader':
    case 'not-ready':
    case 'transferring':
      return 'no-leader';
    case 'busy':
      return 'rate-limited';
    case 'too-large':
    case 'disk-full':
      return reason;
    case 'transfer-failed':
      return 'unavailable';
    case 'not-member':
      return 'not-found';
    case 'invalid':
      return 'invalid-input';
    case 'membership-index-mismatch':
    case 'change-pending':
    case 'joint':
    case 'quorum-lost':
    case 'not-caught-up':
    case 'voters-min':
    case 'last-voter':
    case 'removed':
    case 'no-change':
    case 'wrong-region':
    case 'no-target':
      return 'failed-precondition';
    default:
      return reason satisfies never;
  }
}
