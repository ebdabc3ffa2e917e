// The routes of a team's record. `feature.ts` has the terms and the invariants.
import { defineRoutes } from '@lockstep/contract/built-in-route';
import { createRouteFactory, type Engine, type Route } from '@lockstep/contract/engine';
import { booleanField, objectField, refuseNulls, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { type ServiceFact, serviceFacts } from '../../../apply/services/facts.generated.ts';
import { readTeam } from '../../../apply/services/records.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { formatTeam } from './environments.ts';
import { listTeams, requireTeam } from './read-teams.ts';
import { deleteTeam, writeTeam } from './write-team.ts';

const route = createRouteFactory<ServiceFact>();
const path = 'teams/:name';
const name = textField({ description: 'Name of the team', required: true, max: 256 });

const writeFields = {
  name,
  ...refuseNulls({
    environments: objectField({
      description:
        'Maps each environment to its open, runs_on, policies, token_bound_cidrs, token_max_ttl and services. By default they stay, and a new team gets dev, staging and production',
    }),
    join: booleanField({ description: "Make the caller's entity the first lead of a new team", default: true }),
  }),
};

/** Returns the routes. They use the state of the namespace's service mount. */
export function createTeamRoutes(runtime: Runtime, readersRoute: Route<never>): Engine {
  return defineRoutes<ServiceFact>({
    kind: 'teams',
    description: 'teams and their environments',
    facts: serviceFacts,
    routes: [
      readersRoute,
      route.reviewed({
        operation: 'write',
        path,
        summary: 'Create or change a team, and repair its derived objects',
        rejectsUnknownFields: true,
        fields: writeFields,
        exists: (call, fields) => readTeam(call.state, fields.name) !== undefined,
        handle: (call, fields) => writeTeam(runtime, call, fields),
      }),
      route.reviewed({
        operation: 'delete',
        path,
        summary: 'Delete a team that has no services or hosts. Its secrets remain',
        needsSudo: true,
        fields: { name },
        handle: (call, fields) => deleteTeam(runtime, call, fields.name),
      }),
      route.harmless({
        operation: 'read',
        path,
        summary: 'Read a team',
        fields: { name },
        handle: (call, fields) => ({
          reply: { data: formatTeam(requireTeam(runtime, getCallScope(call), fields.name)) },
        }),
      }),
      route.harmless({
        operation: 'list',
        path: 'teams',
        summary: "List the teams that the token can read, with the caller's role in each",
        fields: listPageFields,
        policyCheck: 'deny-only',
        handle: (call, page) =>
          runtime.withoutTracking(async () => ({ reply: { data: await listTeams(runtime, call, page) } })),
      }),
    ],
  });
}
