// Teams: one record gives a group of people their environments, and lets them work without an administrator.
//
// Policies, groups, owner records and access rules can express all of this, but whoever writes those can grant
// anything. So the server derives them from the record, and a lead changes only the record and the memberships.
//
// # Terms
//
// - A *team* has *members*, *leads* and environments. Its record is `sys/teams/NAME`, in the service mount of each
//   namespace. Its people are stored only in its groups. A lead is also a member.
// - The *environment* `staging` of the team `shop` has the *full name* `shop-staging`. It owns the secret
//   `secret/shop/staging` with the folder below it, and the services, host groups, database roles and PKI roles named
//   `shop-staging` or `shop-staging-*` (`service/team-names.ts`).
// - An environment is *open* to every member, or else *protected*.
// - An *adopted* service belongs to an environment under another name.
//
// # Invariants
//
// - A member gets no value, credential, host or service of a protected environment without a lead's consent
//   (`policies.ts`).
// - No name belongs to two environments, and a lead cannot take existing objects by adding one (`review-change.ts`).
// - A team's host group runs only its environment's services (`workloads/services/team-rules.ts`).
// - Joining a team removes no capability, and overrides no `deny` (`policy/team-layer.ts`).
// - Only the server writes derived objects, in the transaction of the record. It never adopts an existing one. Any
//   write of the record repairs them (`derived-objects.ts`, `request/teams/protect-derived.ts`).
// - A restore undoes no removal of a person or place, and no protection (`restore-teams.ts`).
//
// # Where the code is
//
// - Server: `request/teams` has what other features and each request need. `apply/services` has the records.
// - CLI: `cli/src/access/team`.
// - Tests: `test/integration/access/teams`.
// - Reference: docs/reference/teams.md.
import type { Feature } from '../../feature.ts';
import { createTeamRoutes } from './routes.ts';
import { TenantQueryQueues } from '../../../background/query-queue.ts';
import { inventoryFeature } from '../inventory/feature.ts';
import { createReadersRoute } from './readers-route.ts';
import { restoreTeams } from './restore-teams.ts';

export const teamsFeature: Feature = {
  records: [
    {
      mount: 'service',
      afterRestore: { rule: restoreTeams },
      afterPromotion: 'lost',
      afterNamespaceDeletion: 'deleted',
    },
  ],
  routes: (node) => {
    const { runtime } = node;
    const queues = new TenantQueryQueues();
    const { flushMembers } = node.use(inventoryFeature);
    const readersRoute = createReadersRoute({ runtime, flushMembers, queues, unusedQueues: queues });
    return [{ mount: 'service', engine: createTeamRoutes(runtime, readersRoute), isNamespaced: true }];
  },
};
