import type { MutantRow } from '../mutant.ts';

export const mutants: readonly MutantRow[] = [
  [
    'protection-keeps-members',
    'teams',
    'team-protection/protected',
    ['/teams/derived-objects.ts', 'subgroupIds.delete(id)', 'void id'],
  ],
  [
    'members-invite-protected-hosts',
    'teams',
    'team-protection/temporary-access/host',
    ['/teams/policies.ts', 'environments.filter(({ isOpen }) => isOpen)', 'environments'],
  ],
  [
    'restore-reopens-environment',
    'teams',
    'team-protection/protected',
    ['/teams/restore-teams.ts', 'reopened.length === 0', 'true'],
  ],
  [
    'restore-returns-member',
    'teams',
    'team-protection/removed',
    ['/teams/restore-teams.ts', 'removed.length > 0', 'false'],
  ],
  [
    'two-teams-adopt-service',
    'teams',
    'team-names/two-adoptions',
    ['/teams/review-change.ts', 'findAdoptingEnvironment(state, service)', 'undefined'],
  ],
  [
    'foreign-service-runs-on-team-hosts',
    'teams',
    'team-hosts/foreign-service-and-addition',
    ['/services/team-rules.ts', 'ofGroup !== owner', 'false'],
  ],
  [
    'deletion-misses-new-service',
    'teams',
    'team-hosts/service-and-deletion',
    ['/teams/review-change.ts', 'await listOwnedServices(runtime, scope, name)', '[]'],
  ],
  [
    'read-follows-stored-path',
    'teams',
    'team-references',
    [
      '/engine-kv/src/read-secret.ts',
      'const body = references',
      `const [, named] = /^secret\\/(?:data\\/)?([^#]+)/.exec(Object.values(data)[0]) ?? [];
      if (named !== undefined) return readSecret(call, { path: named, version: 0, references });
      $&`,
    ],
  ],
];
