import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import {
  applySingleVoterChange,
  enterJointConfiguration,
  leaveJointConfiguration,
  type MembershipChangeResult,
} from '@lockstep/core/raft/membership';
import { type ReplicationProgress, buildProgressMap } from '@lockstep/core/raft/progress';
import type { Membership } from '@lockstep/core/raft/types';
import { parseBooleanArg, requireKnownOptions, createCaseFileError } from './arguments.ts';
import { parseMembershipSteps } from './interpret.ts';
import { formatMembership } from './observation.ts';
import { findFirstLineMismatch } from './line-difference.ts';
import type { TestDirective } from './parse.ts';

/** State accumulated while running a file of configuration change tests. */
export interface ConfChangeState {
  membership: Membership;
  progress: Map<NodeId, ReplicationProgress>;
  /** Last log index. etcd's harness increments it for every command, including rejected ones. */
  lastIndex: number;
}

export function createConfChangeState(): ConfChangeState {
  const membership = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { membership, progress: new Map(), lastIndex: 0 };
}

/**
 * Applies a configuration change and describes any mismatch with the expected output. Error messages are not compared.
 */
export function runConfChangeDirective(directive: TestDirective, state: ConfChangeState): string | undefined {
  const outcome = applyChange(directive, state.membership);
  const { expected } = directive;
  const next = LogIndex(Math.max(state.lastIndex, 1));
  state.lastIndex += 1;
  const isErrorExpected = !(expected[0] ?? '').startsWith('voters=');
  if (outcome.kind === 'refused') return isErrorExpected ? undefined : `change was rejected: ${outcome.rule}`;
  state.membership = outcome.membership;
  state.progress = buildProgressMap(outcome.membership, {
    known: state.progress,
    next,
    max: { messages: 10, bytes: 1000 },
  });
  const actual = formatState(state);
  return findFirstLineMismatch(actual, expected);
}

function applyChange({ command, args, input }: TestDirective, membership: Membership): MembershipChangeResult {
  requireKnownOptions(args, command === 'enter-joint' ? ['autoleave'] : []);
  switch (command) {
    case 'simple':
      return applySingleVoterChange(membership, parseMembershipSteps(input));
    case 'enter-joint':
      return enterJointConfiguration(membership, parseMembershipSteps(input), parseBooleanArg(args, 'autoleave'));
    case 'leave-joint':
      if (input.length > 0) throw createCaseFileError('leave-joint takes no input');
      return leaveJointConfiguration(membership);
    default:
      throw createCaseFileError('unknown command');
  }
}

function formatState({ membership, progress }: ConfChangeState): readonly string[] {
  const peers = [...progress.values()].map(
    (peer) => `${peer.node}: StateProbe match=${peer.match} next=${peer.next}${peer.isLearner ? ' learner' : ''}`,
  );
  return [formatMembership(membership), ...peers];
}
