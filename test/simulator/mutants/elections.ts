import type { Mutant } from './mutant.ts';

/** Deliberate bugs in leader election, which the simulator must detect. */
export const electionMutants: readonly Mutant[] = [
  {
    name: 'vote-without-log-check',
    listed: 2,
    description: "grants a vote without checking the candidate's log (Raft §5.4.1)",
    edits: [
      {
        file: 'packages/core/src/raft/election.ts',
        from: '  const isGranted = canVote && core.log.isUpToDate(request.lastIndex, request.lastTerm);',
        to: '  const isGranted = canVote;',
      },
    ],
  },
  {
    name: 'longer-log-wins',
    listed: 3,
    description: 'compares logs by their length only (Raft §5.4.1)',
    edits: [
      {
        file: 'packages/core/src/raft/raft-log.ts',
        from: '    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.#last);',
        to: '    return lastTerm >= 0 && lastIndex >= this.#last;',
      },
    ],
  },
  {
    name: 'vote-before-durable',
    listed: 4,
    description: 'sends a vote before persisting it',
    edits: [
      {
        file: 'packages/core/src/raft/election.ts',
        from: '  core.messagesAfterPersist.push({ type, from: core.id, to: request.from, term, rejected: !isGranted, ...known });',
        to: '  core.messages.push({ type, from: core.id, to: request.from, term, rejected: !isGranted, ...known });',
      },
    ],
  },
  {
    name: 'vote-twice',
    description: 'votes for several candidates in one term (Raft §5.2)',
    edits: [
      {
        file: 'packages/core/src/raft/election.ts',
        from: '    core.vote === request.from ||',
        to: '    core.vote >= 0 || core.vote === request.from ||',
      },
    ],
  },
  {
    name: 'lead-before-vote-durable',
    description: 'becomes leader before persisting its own vote',
    edits: [
      {
        file: 'packages/core/src/raft/election.ts',
        from: "  } else if (result === 'won' && core.votes.has(core.id)) {",
        to: "  } else if (result === 'won') {",
      },
    ],
  },
  {
    name: 'vote-not-restored',
    description: 'loses its vote on restart',
    edits: [{ file: 'packages/core/src/raft/core.ts', from: '    vote: hardState.vote,', to: '    vote: noNodeId,' }],
  },
  {
    name: 'pre-vote-bumps-term',
    listed: 20,
    description: "a pre-vote raises the receiver's term (thesis §9.6)",
    edits: [
      {
        file: 'packages/core/src/raft/raft.ts',
        from: "  if (message.type === 'pre-vote' || (message.type === 'pre-vote-reply' && !message.rejected)) return true;",
        to: "  if (message.type === 'pre-vote-reply' && !message.rejected) return true;",
      },
    ],
  },
  {
    name: 'duplicate-votes',
    listed: 21,
    description: 'counts duplicate votes',
    edits: [
      {
        file: 'packages/core/src/raft/election.ts',
        from: '  if (!core.votes.has(reply.from)) core.votes.set(reply.from, !reply.rejected);',
        to:
          '  if (!core.votes.has(reply.from)) core.votes.set(reply.from, !reply.rejected); ' +
          'else if (!reply.rejected) for (const voter of core.voters.incoming) if (!core.votes.has(voter)) { ' +
          'core.votes.set(voter, true); break; }',
      },
    ],
  },
  {
    name: 'tick-burst',
    listed: 30,
    description: 'a process that was paused ticks once for every tick it missed',
    edits: [
      {
        file: 'packages/core/src/driver/driver-loop.ts',
        from: '    const isLate = nowMs - this.#lastTimerMs > this.#options.tickMs * processPauseThresholdTicks;',
        to: '    const missed = Math.floor((nowMs - this.#lastTimerMs) / this.#options.tickMs); const isLate = missed > processPauseThresholdTicks;',
      },
      {
        file: 'packages/core/src/driver/driver-loop.ts',
        from: '    this.#options.schedule(() => this.#options.schedule(() => this.#tickDue()));',
        to: '    const again = (left: number) => { if (left > 0) this.#options.schedule(() => { this.#tickDue(); again(left - 1); }); }; again(missed);',
      },
    ],
  },
];
