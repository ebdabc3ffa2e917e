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
  description: 'Sealed by the secret that the nodes gather by, in base64',
  required: true,
  max: gatheringLetterMax,
});

interface AnswerParts extends InviteParts {
  readonly gathering: Gathering | undefined;
  readonly failedJoins: FailedJoins;
}

/** A member makes the invitation that the newcomer derives as well. No token is sent: only who has the secret knows it. */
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

/** A stranger's letters are few in a minute. */
function counted(call: Call, failedJoins: FailedJoins, open: () => Question): Question {
  try {
    return open();
  } catch (error) {
    failedJoins.note(call.from?.address ?? '', call.now);
    throw error;
  }
}

/** Two members at one address would be one node that lost its disk: its old self still counts for the quorum. */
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
