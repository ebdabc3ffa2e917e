// The routes under `sys/teams/:name/people`. A team derives a policy that allows them to its leads.
import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { nameLengthMax } from '@lockstep/auth/identity/limits';
import { defineRoutes } from '@lockstep/contract/built-in-route';
import { type Call, createRouteFactory, type Engine } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldValues,
  listField,
  refuseNulls,
  textField,
} from '@lockstep/contract/fields';
import type { ConsensusNode } from '@lockstep/core/node';
import { TenantQueryQueues } from '../../../background/query-queue.ts';
import { listInvitationMembers } from '../../../request/proven-members.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import type { FlushMembers } from '../inventory/uses/evidence.ts';
import { invitationTtlSecondsDefault } from '../users/limits.ts';
import { addPerson } from './add-person.ts';
import { revokeCertificates } from './certificates.ts';
import { listTeamExposures, selectPeople } from './list-exposures.ts';
import { listPeople } from './list-people.ts';
import { removePerson } from './remove-person.ts';
import { readTeamGroups, requireEnvironment, type TeamGroups } from './team-groups.ts';

const route = createRouteFactory<IdentityFact>();
const team = textField({ description: 'Name of the team', required: true, max: 256 });
const personFields = {
  name: textField({ description: "The person's username or entity name", required: true, max: nameLengthMax }),
  group: booleanField({ description: 'Take name as that of an external group', default: false }),
  auth_mount: textField({ description: 'Take name as a login name at this auth mount', default: '', max: 256 }),
};

const addFields = refuseNulls({
  team,
  ...personFields,
  lead: booleanField({ description: 'Add as a lead', default: false }),
  environment: textField({ description: 'Admit to only this protected environment', default: '', max: 256 }),
  invited_by: textField({
    description: 'The other team whose lead has invited the person, if no administrator has confirmed her login',
    default: '',
    max: 256,
  }),
  ttl: durationField({
    description: "Lifetime of an invitation, at most one week. It also ends with the caller's token",
    default: invitationTtlSecondsDefault,
  }),
});

const removeFields = refuseNulls({
  team,
  ...personFields,
  id: textField({ description: "The person's ID in people/list, if several have the name", default: '', max: 64 }),
  invitation: booleanField({ description: 'Take name as that of an invitation, and remove no person', default: false }),
  lead: booleanField({ description: 'End only the role of a lead, who stays a member', default: false }),
  environment: textField({ description: 'End only the admission to this environment', default: '', max: 256 }),
});

const exposureFields = refuseNulls({
  team,
  id: textField({
    description: 'ID of an entity or external group; by default, the members who cannot use the environments',
    default: '',
    max: 64,
  }),
  environments: listField({ description: 'Names of the environments; by default, all', default: [] }),
});

/** Returns the routes. They use the identity store's state. */
export function createTeamPeopleRoutes(
  runtime: Runtime,
  consensus: Pick<ConsensusNode, 'status' | 'problems'>,
  flushMembers: FlushMembers,
): Engine {
  const lists = { flushMembers, queues: new TenantQueryQueues() };
  const requireTeam = (call: Call, name: string): TeamGroups => {
    const found = readTeamGroups(runtime, getCallScope(call), name);
    if (found === undefined) throw new LockstepError('not-found', `there is no team "${name}"; see lockstep team list`);
    return found;
  };
  const requireSelection = (call: Call, fields: FieldValues<typeof exposureFields>): TeamGroups => {
    const found = requireTeam(call, fields.team);
    for (const name of fields.environments) requireEnvironment(found, 'environments', name);
    if (fields.id === '' && fields.environments.length === 0)
      throw fieldError('id', 'is required without environments');
    return found;
  };
  return defineRoutes<IdentityFact>({
    kind: 'team-people',
    description: 'the people of teams',
    facts: identityFacts,
    plainAuditFields: ['name', 'environment', 'environments', 'auth_mount', 'invited_by', 'groups', 'state', 'id'],
    routes: [
      route.harmless({
        operation: 'read',
        path: 'teams/:team/people/list',
        summary: "List a team's people, external groups and pending invitations",
        fields: { team },
        comparedState: 'reply',
        handle: async (call, fields) => {
          const found = requireTeam(call, fields.team);
          return { reply: { data: await runtime.withoutTracking(() => listPeople(runtime, call, found)) } };
        },
      }),
      route.reviewed({
        operation: 'write',
        path: 'teams/:team/people/add',
        issues: 'user-invitation',
        summary: 'Add a person or an external group to a team. A person without a login is invited',
        fields: addFields,
        rejectsUnknownFields: true,
        handle: (call, fields) =>
          addPerson(runtime, call, requireTeam(call, fields.team), {
            ...fields,
            members: listInvitationMembers(consensus),
          }),
      }),
      route.reviewed({
        operation: 'write',
        path: 'teams/:team/people/remove',
        summary: 'Remove a person from a team, end her temporary access, and revoke her leases and certificates',
        fields: removeFields,
        rejectsUnknownFields: true,
        isPriority: true,
        allowedWhenDiskFull: true,
        handle: (call, fields) => removePerson(runtime, call, requireTeam(call, fields.team), fields),
      }),
      route.harmless({
        operation: 'read',
        path: 'teams/:team/people/exposures',
        summary: 'List what to replace and review after people have lost their access',
        fields: exposureFields,
        handle: (call, fields) =>
          runtime.withoutTracking(async () => {
            const found = requireSelection(call, fields);
            return { reply: { data: await listTeamExposures(runtime, call, found, { ...fields, ...lists }) } };
          }),
      }),
      route.reviewed({
        operation: 'write',
        path: 'teams/:team/people/revoke-certificates',
        summary: "Revoke the certificates of a removed group's people, or of members after a protection",
        fields: exposureFields,
        rejectsUnknownFields: true,
        allowedWhenDiskFull: true,
        handle: (call, fields) => {
          const found = requireSelection(call, fields);
          return runtime.withoutTracking(async () => {
            const entityIds = await selectPeople(call, found, fields);
            return await revokeCertificates({
              runtime,
              call,
              team: found,
              environments: fields.environments,
              entityIds,
            });
          });
        },
      }),
    ],
  });
}
