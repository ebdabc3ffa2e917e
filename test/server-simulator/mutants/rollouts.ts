import type { ServerMutant } from '../mutant.ts';

const mutate = (name: string, rule: string, patch: ServerMutant['patches'][number]): ServerMutant => ({
  name,
  invariant: rule.includes('/') ? rule : `rollout/${rule}`,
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
  mutate('write-after-deletion-untried', 'untried-write', {
    module: '/rollouts/revisions.ts',
    from: "secret.createdMs === 0 ? 'withdrawn' : 'rewritten'",
    to: "'withdrawn'",
  }),
  mutate('dead-host-ready', 'dead-host-ready', {
    module: '/hosts/read-hosts.ts',
    from: ' && !isSilent',
    to: '',
  }),
  mutate('group-removal-stops-all', 'wrongly-denied/remaining-group', {
    module: '/services/write-service.ts',
    from: 'removed.length === oldGroups.length',
    to: 'true',
  }),
  mutate('svid-lacks-group-link', 'wrongly-allowed/removed-group', {
    module: '/request/services/service-links.ts',
    from: ', ...grouped]',
    to: ']',
  }),
];
