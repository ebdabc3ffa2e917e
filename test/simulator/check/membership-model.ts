import type { NodeId } from '@lockstep/contract/ids';
import type { Membership, MembershipChange, MembershipStep } from '@lockstep/core/raft/types';

/** The voter and learner IDs of a membership, without member metadata. */
export type VotingConfig = Pick<Membership, 'voters' | 'votersOutgoing' | 'learners' | 'learnersNext' | 'autoLeave'>;

/**
 * Returns the configuration after a committed change; invalid changes have no effect. Reimplements Ongaro's thesis §4.3
 * and etcd's learners, so that the checker is independent of the code under test.
 */
export function applyConfigChange(before: VotingConfig, { steps, transition }: MembershipChange): VotingConfig {
  const isJoint = before.votersOutgoing.length > 0;
  if (steps.length === 0) return isJoint ? leaveJoint(before) : before;
  if (isJoint) return before;
  const isSimple = transition === 'auto' && steps.length === 1;
  const outgoing = isSimple ? [] : before.voters;
  const after = steps.reduce(applyStep, { ...before, votersOutgoing: outgoing });
  if (after.voters.length === 0) return before;
  return isSimple ? after : { ...after, autoLeave: transition !== 'joint-explicit' };
}

/** Leaves joint consensus: drops the outgoing voters and turns `learnersNext` into learners. */
function leaveJoint({ voters, learners, learnersNext }: VotingConfig): VotingConfig {
  return {
    voters,
    votersOutgoing: [],
    learners: including(learners, ...learnersNext),
    learnersNext: [],
    autoLeave: false,
  };
}

function applyStep(before: VotingConfig, { kind, node }: MembershipStep): VotingConfig {
  if (kind === 'update') return before;
  const after = {
    ...before,
    voters: without(before.voters, node),
    learners: without(before.learners, node),
    learnersNext: without(before.learnersNext, node),
  };
  if (kind === 'add-voter') return { ...after, voters: including(after.voters, node) };
  if (kind === 'remove') return after;
  // An outgoing voter becomes a learner only when joint consensus ends.
  if (before.votersOutgoing.includes(node)) return { ...after, learnersNext: including(after.learnersNext, node) };
  return { ...after, learners: including(after.learners, node) };
}

function without(nodes: readonly NodeId[], node: NodeId): readonly NodeId[] {
  return nodes.filter((other) => other !== node);
}

function including(nodes: readonly NodeId[], ...added: readonly NodeId[]): readonly NodeId[] {
  return [...new Set([...nodes, ...added])].toSorted((a, b) => a - b);
}

/** Compares two configurations without formatting them, because the checker does so after every turn. */
export function isSameVotingConfig(a: VotingConfig, b: VotingConfig): boolean {
  return (
    a.autoLeave === b.autoLeave &&
    isSameList(a.voters, b.voters) &&
    isSameList(a.votersOutgoing, b.votersOutgoing) &&
    isSameList(a.learners, b.learners) &&
    isSameList(a.learnersNext, b.learnersNext)
  );
}

function isSameList(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node, at) => node === b[at]);
}

/** Formats a configuration canonically, for comparisons and messages. */
export function formatVotingConfig({
  voters,
  votersOutgoing,
  learners,
  learnersNext,
  autoLeave,
}: VotingConfig): string {
  const lists = [voters, votersOutgoing, learners, learnersNext].map((nodes) => nodes.join(' '));
  return `voters=(${lists[0]}) outgoing=(${lists[1]}) learners=(${lists[2]}) next=(${lists[3]}) autoLeave=${autoLeave}`;
}
