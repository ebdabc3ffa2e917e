import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { MembersView } from '@lockstep/core/members/members-view';
import type { Consensus, MembershipOutcome, MembershipRequest } from '@lockstep/core/port';
import { pause } from './pause.ts';
import { pendingChangeAskMs, pendingChangeWaitMs } from './limits.ts';
import { refusedByLeader } from './member-errors.ts';

/** Fetches the leader's view of all members. Throws `no-leader` if no leader responds. */
export async function askMembers(consensus: Consensus): Promise<MembersView> {
  return await new Promise((resolve, reject) => {
    consensus.members((outcome) => {
      if (outcome.kind === 'members') resolve(outcome.view);
      else reject(refusedByLeader(outcome));
    });
  });
}

/**
 * Changes the membership. Briefly waits for a concurrent change, such as the leader recording a node's disk
 * incarnation.
 *
 * @returns The log index at which the change took effect.
 * @throws {LockstepError} The leader's rejection, with nothing changed, or `outcome-unknown` if its response is lost.
 */
export async function changeMembers(consensus: Consensus, request: MembershipRequest): Promise<LogIndex> {
  for (const untilMs = performance.now() + pendingChangeWaitMs; ; await pause(pendingChangeAskMs)) {
    const outcome = await changeOnce(consensus, request);
    switch (outcome.kind) {
      case 'changed':
        return outcome.index;
      case 'refused': {
        const isPassing = outcome.reason === 'change-pending' || outcome.reason === 'joint';
        if (isPassing && performance.now() < untilMs) continue;
        throw refusedByLeader(outcome);
      }
      case 'unknown':
        throw new LockstepError(
          'outcome-unknown',
          'the leader was lost before it responded: check the member list before retrying',
        );
      default:
        outcome satisfies never;
    }
  }
}

/** Transfers leadership to `to`, or to a voter of the leader's choice, and returns the new leader's id. */
export async function handOver(consensus: Consensus, to: NodeId | undefined): Promise<NodeId> {
  return await new Promise((resolve, reject) => {
    consensus.handOver(to, (outcome) => {
      if (outcome.kind === 'handed-over') resolve(outcome.to);
      else if (outcome.kind === 'refused') reject(refusedByLeader(outcome));
      else
        reject(
          new LockstepError(
            'outcome-unknown',
            'the leader was lost before it answered: check which node is the leader now',
          ),
        );
    });
  });
}

async function changeOnce(consensus: Consensus, request: MembershipRequest): Promise<MembershipOutcome> {
  return await new Promise((resolve) => consensus.changeMembership(request, resolve));
}
