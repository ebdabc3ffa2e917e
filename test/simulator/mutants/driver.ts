import type { Mutant } from './mutant.ts';

/** Deliberate bugs in the Raft driver's proposal handling, which the simulator must detect. */
export const raftDriverMutants: readonly Mutant[] = [
  {
    name: 'resend-unknown',
    description: 'resends a transaction whose outcome is unknown',
    edits: [
      {
        file: 'packages/core/src/proposals/proposals.ts',
        from: "      local.done({ kind: 'unknown' });",
        to: '      this.#push({ ...local, deadlineMs: local.deadlineMs + 10_000 });',
      },
    ],
  },
  {
    name: 'refuse-unknown',
    description: 'reports a proposal as refused when its stream fails',
    edits: [
      {
        file: 'packages/core/src/proposals/proposals.ts',
        from: "      local.done({ kind: 'unknown' });",
        to: "      local.done(refused('no-leader'));",
      },
    ],
  },
  {
    name: 'ordinals-by-batch',
    description: 'assigns overlapping ordinals to the transactions of a turn',
    edits: [
      {
        file: 'packages/core/src/proposals/proposals.ts',
        from: '        ordinal += waiting.transactions.length;',
        to: '        ordinal += 1;',
      },
    ],
  },
  {
    name: 'order-before-ready',
    description: 'a new leader orders transactions before applying the entries of earlier terms',
    edits: [
      {
        file: 'packages/core/src/driver/leadership.ts',
        from: '    return this.#appliedIndex() >= this.#termStartIndex && this.#isTimeKnown();',
        to: '    return this.#appliedIndex() >= 0;',
      },
    ],
  },
];
