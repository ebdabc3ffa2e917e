// Temporary access. A person requests a membership of an internal group, and loses it, with the credentials that it
// gave her, when it expires.
//
// - An *access rule* says who may request a group, who approves, and who may take it without approval in an emergency.
// - A *request* is the record of one such membership, from its creation to its end. Its *parties* are the requester and
//   the approver.
// - An *access grant* is a request that has started. All other access is *standing access*.
// - A *link* names something from which a credential derives (docs/design/containment.md).
//
// Invariants:
// - Each API request decides whether an access grant still applies, so no other feature has to end one. An end is
//   final. `request/access-grants/access-grants.ts` lists the conditions.
// - No write that an access grant allowed commits after its end.
// - A credential that is issued under an access grant links to it, and is valid only while the access grant applies. A
//   route that issues any other credential needs standing access (`request/authorize/standing-access.ts`).
// - The leader records each end, and revokes the linked credentials until a scan has no failure. A restore repeats the
//   scan.
//
// See also:
// - Server: `request/access-grants` and `features/access/inventory/reports/access-rules.ts`. The records are in
//   `auth/src/identity/access-grants`.
// - CLI: `cli/src/access/reports`.
// - Tests: `test/integration/access/access-grants`.
// - Guide: docs/access/temporary-access.md and docs/reference/temporary-access.md.
import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { applyIdentityFact } from '@lockstep/auth/identity/apply';
import { defineEngine } from '@lockstep/contract/engine';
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
    const engine = defineEngine<IdentityFact>({
      kind: 'access-grants',
      description: 'temporary access',
      facts: identityFacts,
      // A team's write applies the facts of its access rules to an overlay.
      apply: applyIdentityFact,
      plainAuditFields: ['id', 'group', 'reason', 'state'],
      // A promotion ends every request, so the standby region need not confirm an end.
      standby: { ordinaryWrites: ['access-requests*'] },
      routes: [...createRuleRoutes(runtime), ...createRequestRoutes(runtime)],
    });
    return [{ mount: 'identity', engine, isNamespaced: true }];
  },
  leaderTasks: ({ runtime }) => createAccessGrantTasks(runtime),
};
