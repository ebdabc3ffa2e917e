import type { ServerMutant } from '../mutant.ts';

const mutate = (name: string, rule: string, patch: ServerMutant['patches'][number]): ServerMutant => ({
  name,
  invariant: `rollout/${rule}`,
  workloads: ['rollouts'],
  patches: [patch],
});

export const mutants: readonly ServerMutant[] = [
  mutate('first-host-not-alone', 'first-alone', {
    module: '/rollouts/rollout.ts',
    from: '(hasPassed ? this.#countSlots() : 1)',
    to: 'this.#countSlots()',
  }),
  mutate('halted-revision-spreads', 'halted', {
    module: '/rollouts/rollout.ts',
    from: "return haltedHost === '' && ",
    to: 'return ',
  }),
  mutate('rollout-keeps-deleted-version', 'withdrawn', {
    module: '/rollouts/revisions.ts',
    from: ' && found.isReadable',
    to: '',
  }),
];
