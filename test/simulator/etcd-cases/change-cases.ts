import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { changeAtOnce, enterJoint, leaveJoint, type MembershipOutcome } from '@lockstep/core/raft/membership';
import { type Progress, progressOf } from '@lockstep/core/raft/progress';
import type { Membership } from '@lockstep/core/raft/types';
import { flagOf, requireKnown, unreadable } from './arguments.ts';
import { stepsIn } from './interpret.ts';
import { membershipText } from './observation.ts';
import { lineDifference } from './line-difference.ts';
import type { Case } from './parse.ts';

/** State accumulated while running a file of configuration change tests. */
export interface ChangeState {
  membership: Membership;
  progress: Map<NodeId, Progress>;
  /** Last log index. etcd's harness increments it for every command, including rejected ones. */
  lastIndex: number;
}

export function newChangeState(): ChangeState {
  const membership = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { membership, progress: new Map(), lastIndex: 0 };
}

/**
 * Applies a configuration change and describes any mismatch with the expected output. Error messages are not compared.
 */
export function changeDifference(directive: Case, state: ChangeState): string | undefined {
  const outcome = changed(directive, state.membership);
  const { expected } = directive;
  const next = LogIndex(Math.max(state.lastIndex, 1));
  state.lastIndex += 1;
  const isRefusalExpected = !(expected[0] ?? '').startsWith('voters=');
  if (outcome.kind === 'refused') return isRefusalExpected ? undefined : `change was rejected: ${outcome.rule}`;
  state.membership = outcome.membership;
  state.progress = progressOf(outcome.membership, {
    known: state.progress,
    next,
    max: { messages: 10, bytes: 1000 },
  });
  const shown = changeLines(state);
  return lineDifference(shown, expected);
}

function changed({ command, args, input }: Case, membership: Membership): MembershipOutcome {
  requireKnown(args, command === 'enter-joint' ? ['autoleave'] : []);
  switch (command) {
    case 'simple':
      return changeAtOnce(membership, stepsIn(input));
    case 'enter-joint':
      return enterJoint(membership, stepsIn(input), flagOf(args, 'autoleave'));
    case 'leave-joint':
      if (input.length > 0) throw unreadable('leave-joint takes no input');
      return leaveJoint(membership);
    default:
      throw unreadable('unknown command');
  }
}

function changeLines({ membership, progress }: ChangeState): readonly string[] {
  const peers = [...progress.values()].map(
    (peer) => `${peer.node}: StateProbe match=${peer.match} next=${peer.next}${peer.isLearner ? ' learner' : ''}`,
  );
  return [membershipText(membership), ...peers];
}
