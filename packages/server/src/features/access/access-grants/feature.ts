// START HERE: temporary memberships of groups. docs/design/access-grants.md explains the mechanism.
import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { defineRoutes } from '@lockstep/contract/built-in-route';
import type { Feature } from '../../feature.ts';
import { createAccessGrantTasks } from './leader-tasks.ts';
import { createRequestRoutes } from './request-routes.ts';
import { createRuleRoutes } from './rule-routes.ts';

export const accessGrantsFeature: Feature = {
  // A request from before a rollback has ended, whatever its record says.
  // The leader removes each index entry by itself.
  records: [
    { mount: 'identity', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' },
    { mount: 'token', afterRestore: 'reverted', afterPromotion: 'ignored', afterNamespaceDeletion: 'kept' },
  ],
  routes: ({ runtime }) => {
    const engine = defineRoutes<IdentityFact>({
      kind: 'access-grants',
      description: 'temporary access',
      facts: identityFacts,
      plainAuditFields: ['id', 'group', 'reason', 'state'],
      // A promotion ends every request, so the standby region need not confirm an end.
      standby: { ordinaryWrites: ['access-requests*'] },
      routes: [...createRuleRoutes(runtime), ...createRequestRoutes(runtime)],
    });
    return [{ mount: 'identity', engine, isNamespaced: true }];
  },
  leaderTasks: ({ runtime }) => createAccessGrantTasks(runtime),
};
