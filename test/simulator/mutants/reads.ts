import type { Mutant } from './mutant.ts';

/** Deliberate bugs in linearizable reads and log timestamps, which the simulator must detect. */
export const linearizableReadMutants: readonly Mutant[] = [
  {
    name: 'stale-term-read-acks',
    listed: 17,
    description: 'confirms reads with heartbeat replies from an earlier term',
    edits: [{ file: 'packages/core/src/raft/reads.ts', from: '    this.#acks.clear();', to: '' }],
  },
  {
    name: 'read-without-quorum',
    description: 'confirms a read without asking a quorum',
    edits: [
      {
        file: 'packages/core/src/raft/ready.ts',
        from: '    core.reads.confirm(core.voters, core.id);',
        to: '    core.reads.confirm({ incoming: [core.id], outgoing: [] }, core.id);',
      },
    ],
  },
  {
    name: 'follower-read-without-quorum',
    description: "confirms a follower's read although the follower and the leader are a minority",
    edits: [
      {
        file: 'packages/core/src/raft/raft.ts',
        from: '    return isQuorum ? core.log.commit : undefined;',
        to: '    return core.log.commit;',
      },
    ],
  },
  {
    name: 'join-inflight-read',
    description: 'adds a read to a ReadIndex round that is already in flight',
    edits: [
      {
        file: 'packages/core/src/proposals/reads.ts',
        from: '    this.#waiting.push({ done, deadlineMs: this.#options.clock.nowMs() + this.#options.timings.readDeadlineMs });',
        to:
          '    const read = { done, deadlineMs: this.#options.clock.nowMs() + ' +
          'this.#options.timings.readDeadlineMs }; ' +
          'const under = [...this.#rounds.values()][0]; if (under === undefined) this.#waiting.push(read); ' +
          'else { (under.reads as Read[]).push(read); this.#readsInFlight++; }',
      },
    ],
  },
  {
    name: 'non-monotonic-log-time',
    description: "stamps entries by the leader's clock alone",
    edits: [
      {
        file: 'packages/core/src/clocks/log-time.ts',
        from: '    this.#lastMs = Math.max(this.#lastMs, targetMs, this.#machine.lastTimeMs());',
        to: '    this.#lastMs = targetMs;',
      },
    ],
  },
  {
    name: 'unfiltered-wall-clock',
    description: 'follows a step of all wall clocks at once',
    edits: [
      {
        file: 'packages/core/src/clocks/wall-clock-filter.ts',
        from: 'return Math.min(wallMs, this.#baseMs + nowMs);',
        to: 'return wallMs;',
      },
    ],
  },
  {
    name: 'read-before-own-commit',
    listed: 16,
    description: 'a new leader confirms reads before an entry of its term is committed (thesis §6.4)',
    edits: [
      {
        file: 'packages/core/src/raft/ready.ts',
        from: "  return core.reads.hasWaiting && core.role === 'leader' && hasCommittedInTerm(core);",
        to: "  return core.reads.hasWaiting && core.role === 'leader';",
      },
      {
        file: 'packages/core/src/driver/leadership.ts',
        from: '    return this.#appliedIndex() >= this.#termStartIndex && this.#isTimeKnown();',
        to: '    return this.#isTimeKnown();',
      },
    ],
  },
];
