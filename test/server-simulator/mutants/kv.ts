import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'unknown-write-acknowledged',
    invariant: 'lost-write',
    workloads: ['kv'],
    patches: [
      {
        module: '/4-commit/decide-and-commit.ts',
        from: "case 'unknown':",
        to: "case 'unknown': return { kind: 'completed', reply: {} };",
      },
    ],
  },
  {
    name: 'handler-has-bug',
    invariant: 'error/internal',
    workloads: ['kv'],
    patches: [
      { module: '/engine-kv/src/replies.ts', from: 'version.deletionMs === 0', to: 'version.deletion.ms === 0' },
    ],
  },
];
