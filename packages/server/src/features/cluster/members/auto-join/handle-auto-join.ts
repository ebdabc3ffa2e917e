import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { computeKeyPin } from '@lockstep/core/peers/peer-pin';
import { readClusterCa, readDesiredMemberRole, readInvite } from '@lockstep/engine-system/cluster-state';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';
import { requireMayRejoin } from './rejoin-keys.ts';
import {
  findPredecessor,
  formatAutoJoinNote,
  type ReplacementDependencies,
  requireReplaceable,
} from './replace-member.ts';
import type { JoinRateLimiter } from '../join-rate-limiter.ts';
import { type InviteDependencies, readInvitesAndCheckLimit, buildInviteFacts } from '../invite.ts';
import { deriveJoinKey } from '../join-token.ts';
import { autoJoinInviteTtlMs } from '../limits.ts';
import {
  type AutoJoinConfig,
  deriveAutoJoinInvitation,
  openAutoJoinRequest,
  type AutoJoinRequest,
  sealAutoJoinResponse,
} from './protocol.ts';

/** Maximum length of an encrypted, base64-encoded auto-join request, which holds a nonce, a node id and an address. */
const autoJoinRequestLengthMax = 2_048;

export const autoJoinRequestField = textField({
  description: 'Base64-encoded request, encrypted with the auto-join secret',
  required: true,
  max: autoJoinRequestLengthMax,
});

interface AutoJoinDependencies extends InviteDependencies, ReplacementDependencies {
  readonly autoJoin: Pick<AutoJoinConfig, 'keys' | 'replaceAfterMs'> | undefined;
  readonly isRejoin: boolean;
  readonly failedJoins: JoinRateLimiter;
}

/**
 * Handles an auto-join request by storing a single-use invitation for the joining node. The response contains no join
 * token, because that node derives it from the shared secret.
 */
export async function handleAutoJoinRequest(
  call: Call,
  deps: AutoJoinDependencies,
  ciphertext: string,
): Promise<Decision<SystemFact>> {
  const { autoJoin, clusterId } = deps;
  if (autoJoin === undefined)
    throw new LockstepError(
      'failed-precondition',
      'this node has no shared secret for automatic joining ("auto_join" in its configuration)',
    );
  const request = countFailures(call, deps.failedJoins, () => openAutoJoinRequest(autoJoin.keys, ciphertext));
  if (deps.isRejoin) requireMayRejoin(call, request.address);
  const old = findPredecessor(deps.view.membership, request.node, request.address);
  // An eavesdropper can replay this request, so only the admission removes the old member.
  if (old !== undefined) await requireReplaceable(call, deps, old, 'failed-precondition');
  const buildReply = (pin: string, expiresMs: number): Decision<SystemFact>['reply'] => ({
    data: {
      answer: sealAutoJoinResponse(autoJoin.keys, {
        nonce: request.nonce,
        answer: { is: 'member', clusterId, pin, expiresMs },
        random: call.random,
      }),
    },
  });
  const { id, secret } = deriveAutoJoinInvitation(autoJoin.keys, request.nonce);
  const existing = readInvite(call.state, id);
  const authority = readClusterCa(call.state);
  if (existing !== undefined && authority !== undefined)
    return { reply: buildReply(computeKeyPin(authority.certificate), existing.expiresMs) };
  const invitation = {
    id,
    key: deriveJoinKey(secret),
    note: formatAutoJoinNote(request.address),
    isVoter: old === undefined || (readDesiredMemberRole(call.state, old.node)?.isVoter ?? true),
    createdMs: call.now,
    expiresMs: call.now + autoJoinInviteTtlMs,
  };
  const { pin, facts } = await buildInviteFacts(call, deps, {
    invitation,
    invites: await readInvitesAndCheckLimit(call, deps.runtime),
  });
  return { facts, reply: buildReply(pin, invitation.expiresMs) };
}

/** Calls `open` to decrypt a request. A failure counts against the client's limit on failed join attempts. */
function countFailures(call: Call, failedJoins: JoinRateLimiter, open: () => AutoJoinRequest): AutoJoinRequest {
  try {
    return open();
  } catch (error) {
    failedJoins.recordFailure(call.from?.address ?? '', call.now);
    throw error;
  }
}
