import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { membersOf } from '@lockstep/core/raft/membership';
import { memberOf } from '@lockstep/core/raft/roster';
import { pinOf } from '@lockstep/core/peers/peer-pin';
import { readAuthority, readInvite } from '@lockstep/engine-system/cluster-state';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';
import type { FailedJoins } from '../failed-joins.ts';
import { type InviteParts, invitesWithRoom, recordInvite } from '../invite.ts';
import { joinKey } from '../join-token.ts';
import { gatheringInviteMs, gatheringLetterMax } from '../limits.ts';
import { type Gathering, invitationOf, openQuestion, type Question, sealAnswer } from './gathering.ts';

export const questionField: FieldSpec<string> = textField({
  description: 'Base64-encoded request, encrypted with the auto-join secret',
  required: true,
  max: gatheringLetterMax,
});

interface AnswerParts extends InviteParts {
  readonly gathering: Gathering | undefined;
  readonly failedJoins: FailedJoins;
}

/**
 * Handles an auto-join request on a member by recording an invitation. No token is sent, because the joining node
 * derives the same invitation from the shared secret.
 */
export async function answerGatherer(call: Call, parts: AnswerParts, letter: string): Promise<Decision<SystemFact>> {
  const { gathering, clusterId } = parts;
  if (gathering === undefined)
    throw new LockstepError(
      'failed-precondition',
      'this node has no shared secret for automatic joining ("gather" in its configuration)',
    );
  const question = counted(call, parts.failedJoins, () => openQuestion(gathering.keys, letter));
  requireNewAddress(parts, question);
  const answered = (pin: string, expiresMs: number): Decision<SystemFact>['reply'] => ({
    data: {
      answer: sealAnswer(gathering.keys, {
        nonce: question.nonce,
        answer: { is: 'member', clusterId, pin, expiresMs },
        random: call.random,
      }),
    },
  });
  const { id, secret } = invitationOf(gathering.keys, question.nonce);
  const known = readInvite(call.state, id);
  const authority = readAuthority(call.state);
  if (known !== undefined && authority !== undefined)
    return { reply: answered(pinOf(authority.certificate), known.expiresMs) };
  const made = {
    id,
    key: joinKey(secret),
    note: `gathering: ${question.address}`,
    isVoter: true,
    createdMs: call.now,
    expiresMs: call.now + gatheringInviteMs,
  };
  const { pin, facts, expects } = await recordInvite(call, parts, { made, invites: await invitesWithRoom(call) });
  return { facts, expects, reply: answered(pin, made.expiresMs) };
}

/** Calls `open`, and counts a decryption failure against the client's rate limit. */
function counted(call: Call, failedJoins: FailedJoins, open: () => Question): Question {
  try {
    return open();
  } catch (error) {
    failedJoins.note(call.from?.address ?? '', call.now);
    throw error;
  }
}

/**
 * Throws if another member has the same address. The node has then lost its disk, and its old identity still counts
 * toward the quorum.
 */
function requireNewAddress({ view: { membership } }: InviteParts, { address, node }: Question): void {
  const there = membersOf(membership)
    .map((member) => memberOf(membership, member))
    .find((member) => member !== undefined && member.apiAddress === address && member.node !== node);
  if (there === undefined) return;
  throw new LockstepError(
    'failed-precondition',
    `${there.name} at ${address} is a member already, with another disk: remove it first (lockstep cluster remove ${there.node})`,
  );
}
