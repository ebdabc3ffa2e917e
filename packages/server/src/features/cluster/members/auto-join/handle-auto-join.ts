import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { findMemberById } from '@lockstep/core/raft/member-list';
import { computeKeyPin } from '@lockstep/core/peers/peer-pin';
import { readClusterCa, readInvite } from '@lockstep/engine-system/cluster-state';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';
import { requireMayRejoin } from './rejoin-keys.ts';
import type { JoinRateLimiter } from '../join-rate-limiter.ts';
import { type InviteDependencies, readInvitesAndCheckLimit, buildInviteFacts } from '../invite.ts';
import { deriveJoinKey } from '../join-token.ts';
import { autoJoinInviteTtlMs, autoJoinRequestLengthMax } from '../limits.ts';
import {
  type AutoJoinConfig,
  deriveAutoJoinInvitation,
  openAutoJoinRequest,
  type AutoJoinRequest,
  sealAutoJoinResponse,
} from './protocol.ts';

export const autoJoinRequestField = textField({
  description: 'Base64-encoded request, encrypted with the auto-join secret',
  required: true,
  max: autoJoinRequestLengthMax,
});

interface AutoJoinDependencies extends InviteDependencies {
  readonly autoJoin: Pick<AutoJoinConfig, 'keys'> | undefined;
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
  requireNewAddress(deps, request);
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
    note: `auto-join: ${request.address}`,
    isVoter: true,
    createdMs: call.now,
    expiresMs: call.now + autoJoinInviteTtlMs,
  };
  const { pin, facts } = await buildInviteFacts(call, deps, {
    invitation,
    invites: await readInvitesAndCheckLimit(call),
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

/**
 * Throws if an existing member has the joining node's address. This happens when a node loses its disk and rejoins with
 * a new id. The old id still counts toward the quorum and must be removed first.
 */
function requireNewAddress({ view: { membership } }: InviteDependencies, { address, node }: AutoJoinRequest): void {
  const conflicting = listMemberIds(membership)
    .map((member) => findMemberById(membership, member))
    .find((member) => member !== undefined && member.apiAddress === address && member.node !== node);
  if (conflicting === undefined) return;
  throw new LockstepError(
    'failed-precondition',
    `${conflicting.name} at ${address} is a member already, with another disk: remove it first (lockstep cluster remove ${conflicting.node})`,
  );
}
