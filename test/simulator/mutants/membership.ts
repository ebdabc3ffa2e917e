import type { Mutant } from './mutant.ts';

/** Deliberate bugs in membership changes and quorum calculation, which the simulator must detect. */
export const membershipMutants: readonly Mutant[] = [
  {
    name: 'learners-counted',
    listed: 10,
    description: 'counts learners in the quorum that commits',
    edits: [
      {
        file: 'packages/core/src/raft/replication.ts',
        from: '  const index = computeQuorumIndex(core.voters, (node) => core.progress.get(node)?.match ?? LogIndex(0));',
        to: '  const index = computeQuorumIndex({ incoming: [...core.progress.keys()], outgoing: core.voters.outgoing }, (node) => core.progress.get(node)?.match ?? LogIndex(0));',
      },
    ],
  },
  {
    name: 'joint-incoming-only',
    listed: 11,
    description: 'counts only the incoming half of a joint configuration (thesis §4.3)',
    edits: [
      {
        file: 'packages/core/src/raft/quorum.ts',
        from: '  if (voters.outgoing.length === 0) return incoming;',
        to: '  if (voters.outgoing.length >= 0) return incoming;',
      },
      {
        file: 'packages/core/src/raft/quorum.ts',
        from: "  const outgoing = tallyMajorityVotes(voters.outgoing, vote);\n  if (incoming === 'lost' || outgoing === 'lost') return 'lost';",
        to: "  const outgoing = incoming;\n  if (incoming === 'lost') return 'lost';",
      },
    ],
  },
  {
    name: 'joint-either-half',
    listed: 12,
    description: 'accepts a majority of either half of a joint configuration',
    edits: [
      {
        file: 'packages/core/src/raft/quorum.ts',
        from: '  return incoming < outgoing ? incoming : outgoing;',
        to: '  return incoming > outgoing ? incoming : outgoing;',
      },
      {
        file: 'packages/core/src/raft/quorum.ts',
        from: "  if (incoming === 'lost' || outgoing === 'lost') return 'lost';\n  return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';",
        to:
          '  if (voters.outgoing.length === 0) return incoming;\n' +
          "  if (incoming === 'lost' && outgoing === 'lost') return 'lost';\n" +
          "  return incoming === 'won' || outgoing === 'won' ? 'won' : 'pending';",
      },
    ],
  },
  {
    name: 'removed-leader-counts',
    listed: 13,
    description: 'a removed leader keeps leading and counts itself in the quorum',
    edits: [
      {
        file: 'packages/core/src/raft/reconfiguration.ts',
        from: '    if (core.stepDownOnRemoval) becomeFollower(core, core.term, noNodeId);\n    return;',
        to: '',
      },
      {
        file: 'packages/core/src/raft/replication.ts',
        from: '  const index = computeQuorumIndex(core.voters, (node) => core.progress.get(node)?.match ?? LogIndex(0));',
        to:
          '  const incoming = core.voters.incoming.includes(core.id) ? core.voters.incoming : ' +
          '[...core.voters.incoming, core.id]; ' +
          'const index = computeQuorumIndex({ incoming, outgoing: core.voters.outgoing }, ' +
          '(node) => node === core.id ? core.log.stable : (core.progress.get(node)?.match ?? LogIndex(0)));',
      },
    ],
  },
  {
    name: 'second-change-pending',
    listed: 14,
    description: 'appends a change while another has not taken effect',
    edits: [
      {
        file: 'packages/core/src/raft/reconfiguration.ts',
        from: '  return core.pendingMembershipIndex > appliedThrough || !hasCommittedInTerm(core);',
        to: '  return core.pendingMembershipIndex > appliedThrough && !hasCommittedInTerm(core);',
      },
    ],
  },
  {
    name: 'change-at-append',
    description: 'reports a membership change as complete when it is appended',
    edits: [
      {
        file: 'packages/core/src/members/membership-changes.ts',
        from: '    this.#pending.push({ index: proposed.firstIndex, term: proposed.term, deadlineMs, done, isApplied: false });',
        to: "    done({ kind: 'changed', index: proposed.firstIndex });",
      },
    ],
  },
  {
    name: 'full-voters-counted',
    description: 'counts a voter with a full disk toward the quorum after a change',
    edits: [
      {
        file: 'packages/core/src/members/plan-change.ts',
        from: '    if (count >= quorum) return [];',
        to: '    if (after.reachable >= after.quorum) return [];',
      },
    ],
  },
  {
    name: 'corruption-unreported',
    description: 'does not report a corrupt state, so that the node is offered leadership',
    edits: [
      {
        file: 'packages/core/src/members/problem-tracker.ts',
        from: "    if (isCorrupt()) problems.push('corrupt');",
        to: '',
      },
    ],
  },
  {
    name: 'membership-unsaved',
    description: 'loses applied membership changes on restart',
    edits: [
      {
        file: 'packages/core/src/log/memory-log.fixture.ts',
        from: '        this.#membership = change.membership;\n        this.#appliedMembershipIndex = change.index;',
        to: '        this.#appliedMembershipIndex = change.index;',
      },
    ],
  },
];
