import { LockstepError } from '@lockstep/contract/errors';
import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { LeaderClusterView } from '@lockstep/core/members/members-view';
import type { Consensus, MembershipOutcome, MembershipRequest } from '@lockstep/core/port';
import { pause } from './pause.ts';
import { toMembershipChangeError } from './member-errors.ts';

/** Maximum time to wait for another membership change to finish. A change normally takes a few round trips. */
const membershipChangeWaitMs = 2_000;
const membershipChangePollIntervalMs = 50;

/** Fetches the leader's view of all members. Throws `no-leader` if no leader responds. */
export async function fetchMembers(consensus: Consensus): Promise<LeaderClusterView> {
  return await new Promise((resolve, reject) => {
    consensus.members((outcome) => {
      if (outcome.kind === 'members') resolve(outcome.view);
      else reject(toMembershipChangeError(outcome));
    });
  });
}

/**
 * Asks the leader to change the membership. Retries briefly while another membership change is in progress.
 *
 * @returns The log index at which the change took effect.
 * @throws {LockstepError} The leader's rejection, with nothing changed, or `outcome-unknown` if its response is lost.
 */
export async function requestMembershipChange(consensus: Consensus, request: MembershipRequest): Promise<LogIndex> {
  for (const deadlineMs = performance.now() + membershipChangeWaitMs; ; await pause(membershipChangePollIntervalMs)) {
    const outcome = await changeOnce(consensus, request);
    switch (outcome.kind) {
      case 'changed':
        return outcome.index;
      case 'refused': {
        const isTransient = outcome.reason === 'change-pending' || outcome.reason === 'joint';
        if (isTransient && performance.now() < deadlineMs) continue;
        throw toMembershipChangeError(outcome);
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
export async function requestLeadershipTransfer(consensus: Consensus, to: NodeId | undefined): Promise<NodeId> {
  return await new Promise((resolve, reject) => {
    consensus.requestLeaderTransfer(to, (outcome) => {
      if (outcome.kind === 'transferred') resolve(outcome.to);
      else if (outcome.kind === 'refused') reject(toMembershipChangeError(outcome));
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
