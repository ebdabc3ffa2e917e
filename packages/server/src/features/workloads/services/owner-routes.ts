// The routes under `sys/service-owners`.
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { lowerCaseField } from '@lockstep/contract/canonical';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { bodyField, type FieldValues, refuseNull, textField } from '@lockstep/contract/fields';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { servicesPerNamespaceMax } from '@lockstep/service/limits';
import { jobEventsFactVersion, namesJobEvents } from '@lockstep/service/job-events';
import { parseAllowedPlaces } from '@lockstep/service/places';
import type { ServiceFact } from '../../../apply/services/facts.generated.ts';
import { ownerPrefix, readOwnerRecord } from '../../../apply/services/records.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';
import { formatOwnerRecord } from '../../../request/services/owner-records.ts';
import { ownerLimitFields, parseOwnerLimits, placesField } from '../../../request/services/owner-fields.ts';

const route = createRouteFactory<ServiceFact>();
const path = 'service-owners/:name';
const name = lowerCaseField(textField({ description: 'Name of the identity group', required: true, max: 512 }));

const writeFields = {
  name,
  ...ownerLimitFields,
  runs_on: refuseNull({ ...placesField, isRequired: true }),
  body: bodyField({ description: 'The record. Any other key is an error' }),
};

export function createOwnerRoutes(runtime: Pick<StateReader, 'state'>): readonly Route<ServiceFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path,
      summary: "Create or replace the record that limits the places, needs and tokens of a group's services",
      changes: 'permissions',
      fields: writeFields,
      needsSudo: true,
      exists: (call, fields) => readOwnerRecord(call.state, fields.name) !== undefined,
      handle: (call, fields) => writeOwnerRecord(runtime, call, fields),
    }),
    route.reviewed({
      operation: 'delete',
      path,
      summary: "Delete an owner record. The group's services lose their access, unless it inherits another record",
      changes: 'permissions',
      fields: { name },
      needsSudo: true,
      handle: (call, fields) => {
        const record = readOwnerRecord(call.state, fields.name);
        if (record === undefined) return { reply: {} };
        return { facts: [{ type: 'ownerDeleted', name: record.name }], reply: {} };
      },
    }),
    route.harmless({
      operation: 'read',
      path,
      summary: 'Read an owner record',
      fields: { name },
      handle: (call, fields) => {
        const record = readOwnerRecord(call.state, fields.name);
        if (record === undefined) throw new LockstepError('not-found', `owner record "${fields.name}" does not exist`);
        return { reply: { data: formatOwnerRecord(record) } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'service-owners',
      summary: 'List the owner records',
      fields: listPageFields,
      handle: async (call, page) => ({
        reply: { data: { keys: await listPage(call.state, ownerPrefix, page, servicesPerNamespaceMax) } },
      }),
    }),
  ];
}

function writeOwnerRecord(
  runtime: Pick<StateReader, 'state'>,
  call: Call,
  { name: owner, runs_on: places, body, ...fields }: FieldValues<typeof writeFields>,
): Decision<ServiceFact> {
  const keys = ['runs_on', 'policies', 'token_bound_cidrs', 'token_max_ttl'];
  const unknown = Object.keys(body).find((key) => key !== 'name' && !keys.includes(key));
  if (unknown !== undefined) throw fieldError(unknown.slice(0, 128), `is unknown; the keys are ${keys.join(', ')}`);
  const limits = parseOwnerLimits(fields);
  const allowed = parseAllowedPlaces(places);
  if (allowed.some(namesJobEvents)) requireFactVersion(call, jobEventsFactVersion, 'a list of events in a place');
  const placesJson = JSON.stringify(allowed);
  const group = findGroupByName(runtime.state(getCallScope(call).mounts.identity), owner);
  if (group === undefined) throw fieldError('name', `must name an identity group; create the group "${owner}" first`);
  const record = { name: owner.toLowerCase(), groupId: group.id, placesJson };
  return {
    facts: [{ type: 'ownerWritten', ...record, ...limits }],
    reply: {},
  };
}
