import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'nondeterministic-apply',
    invariant: 'replicas-differ',
    workloads: ['kv'],
    patches: [
      {
        module: '/engine-kv/src/apply.ts',
        from: 'secretMetadataCodec.encode(metadata)',
        to: 'secretMetadataCodec.encode({ ...metadata, updatedMs: Date.now() })',
      },
    ],
  },
  {
    name: 'scrub-only-scans',
    invariant: 'scrub-misses-lookup',
    workloads: ['scrub'],
    patches: [{ module: '/src/state-db.ts', from: 'checksLookups: true', to: 'checksLookups: false' }],
  },
  {
    name: 'acknowledged-before-fsync',
    invariant: 'lost-write',
    workloads: ['kv'],
    patches: [
      {
        module: '/proposals/group-commit.ts',
        from: 'this.#writing = writing;',
        to: `this.#writing = writing;
          setImmediate(this.#onDurable, { sequence: writing.at(-1).batch.sequence, messages: writing.flatMap((one) => one.messages.splice(0)) });`,
      },
    ],
  },
  {
    name: 'unknown-write-refused',
    invariant: 'refused-write-applied',
    workloads: ['kv'],
    patches: [
      {
        module: '/4-commit/decide-and-commit.ts',
        from: "case 'unknown':",
        to: "case 'unknown': throw new LockstepError('no-leader', 'try again');",
      },
    ],
  },
  {
    name: 'failback-repeats-nothing',
    invariant: 'revoked-works/failback',
    workloads: ['kv'],
    patches: [{ module: '/failback/failback-routes.ts', from: 'if (mustRepeat) await', to: 'if (false) await' }],
  },
  {
    name: 'standby-not-awaited',
    invariant: 'lost-write/replicated',
    workloads: ['kv'],
    patches: [
      { module: '/standby/await-standby.ts', from: 'if (regions.length === 0) return reply;', to: 'return reply;' },
    ],
  },
  {
    name: 'joining-node-asks-for-init',
    invariant: 'error/asks-for-init',
    workloads: ['kv'],
    patches: [{ module: '/node-context.ts', from: "=== 'joining'", to: "=== ''" }],
  },
];
