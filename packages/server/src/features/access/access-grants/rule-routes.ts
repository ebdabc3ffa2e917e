// The routes under `sys/access-rules`.
import { anyLoginMount, readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import type { AccessRule, AccessRuleEntry, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { findGroupByName, readGroup } from '@lockstep/auth/identity/read-identity';
import { lowerCaseField } from '@lockstep/contract/canonical';
import { formatGoDuration } from '@lockstep/contract/duration';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, listField, refuseNulls, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { listPageFields, slicePage } from '@lockstep/contract/list-page';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope, getRoutingState } from '../../../request/scope.ts';
import { findAuthMountName, scanAccessRules } from '../../../request/access-grants/access-rules.ts';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { teamsFactVersion } from '@lockstep/service/team-names';

/** Maximum `max_ttl` of a rule. Longer access should be a standing membership, which a cluster file shows. */
const ttlSecondsMax = 30 * 86_400;
/** Maximum groups in each list of a rule. */
const groupsPerListMax = 32;

const route = createRouteFactory<IdentityFact>();
const path = 'access-rules/:name';
const name = lowerCaseField(textField({ description: 'Name of the internal group', required: true, max: 512 }));
const groupsField = (description: string) =>
  listField({ description, default: [], max: groupsPerListMax, elementMax: 512 });

const writeFields = {
  name,
  ...refuseNulls({
    requesters: groupsField('Groups whose members may request the access'),
    approvers: groupsField("Groups whose members may approve others' requests and review emergencies"),
    emergency: groupsField('Groups whose members may take the access without an approval'),
    auth_mount: textField({
      description: 'Auth mount at which both parties must log in, such as oidc, or * for any',
      required: true,
    }),
    max_ttl: durationField({ description: 'Longest duration of the access', default: 3_600 }),
  }),
};

export function createRuleRoutes(runtime: StateReader): readonly Route<IdentityFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      rejectsUnknownFields: true,
      path,
      summary: 'Create or replace the rule for temporary membership of a group',
      fields: writeFields,
      needsSudo: true,
      exists: (call, fields) => findRule(call, fields.name) !== undefined,
      handle: (call, fields) => writeRule(runtime, call, fields),
    }),
    route.reviewed({
      operation: 'delete',
      path,
      summary: 'Delete an access rule, and end its requests and access grants',
      fields: { name },
      needsSudo: true,
      handle: (call, fields) => {
        const id = findRule(call, fields.name)?.groupId;
        return { facts: id === undefined ? [] : [{ type: 'accessRuleRemoved', id }], reply: {} };
      },
    }),
    route.harmless({
      operation: 'read',
      path,
      summary: 'Read an access rule',
      fields: { name },
      handle: (call, fields) => {
        const rule = findRule(call, fields.name);
        if (rule === undefined) throw new LockstepError('not-found', `access rule "${fields.name}" does not exist`);
        return { reply: { data: formatRule(runtime, call, rule) } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'access-rules',
      summary: 'List the access rules',
      fields: listPageFields,
      handle: async (call, page) => {
        const names: string[] = [];
        for await (const { group } of scanAccessRules(call.state)) names.push(group.name.toLowerCase());
        const sorted = names.sort().map((id) => ({ id }));
        return { reply: { data: { keys: slicePage(sorted, page).map(({ id }) => id) } } };
      },
    }),
  ];
}

function findRule({ state }: Call, group: string): AccessRule | undefined {
  return readAccessRule(state, findGroupByName(state, group)?.id ?? '');
}

/** Omits the groups and the mount that have been deleted, so that `lockstep drift` reports them. */
function formatRule(runtime: StateReader, call: Call, rule: AccessRule): JsonObject {
  const listNames = (entries: readonly AccessRuleEntry[]): readonly string[] =>
    entries.flatMap(({ groupId }) => readGroup(call.state, groupId)?.name ?? []);
  return {
    requesters: listNames(rule.requesters),
    approvers: listNames(rule.approvers),
    emergency: listNames(rule.emergency),
    auth_mount: findAuthMountName(runtime, getCallScope(call), rule) ?? '',
    max_ttl: rule.maxTtlSeconds,
  };
}

function writeRule(runtime: StateReader, call: Call, fields: FieldValues<typeof writeFields>): Decision<IdentityFact> {
  const group = findGroupByName(call.state, fields.name);
  if (group?.isExternal !== false)
    throw fieldError('name', `must name an internal group; create the group "${fields.name}" first`);
  if (fields.approvers.length === 0) throw fieldError('approvers', 'must name at least one group');
  if (fields.max_ttl < 1 || fields.max_ttl > ttlSecondsMax)
    throw fieldError('max_ttl', `must be between 1s and ${formatGoDuration(ttlSecondsMax)}`);
  const { byPath } = readMountTable(getRoutingState(runtime, getCallScope(call).mounts));
  const acceptsAny = fields.auth_mount === anyLoginMount;
  if (acceptsAny) requireFactVersion(call, teamsFactVersion, 'an access rule for any login method');
  const loginMount = acceptsAny ? anyLoginMount : byPath.get(`auth/${fields.auth_mount}/`)?.id;
  if (loginMount === undefined)
    throw fieldError(
      'auth_mount',
      'must be an enabled login method, without auth/ or a final slash; see lockstep auth list',
    );
  const before = readAccessRule(call.state, group.id);
  const resolve = (list: 'requesters' | 'approvers' | 'emergency'): readonly AccessRuleEntry[] =>
    fields[list].map((member) => {
      const groupId = findGroupByName(call.state, member)?.id;
      if (groupId === undefined) throw fieldError(list, `has "${member}", which is not a group of this namespace`);
      const kept = before?.loginMount === loginMount ? before[list].find((one) => one.groupId === groupId) : undefined;
      return kept ?? { groupId, id: call.random(6).toString('base64url') };
    });
  const rule = {
    groupId: group.id,
    requesters: resolve('requesters'),
    approvers: resolve('approvers'),
    emergency: resolve('emergency'),
    loginMount,
    maxTtlSeconds: fields.max_ttl,
  };
  return { facts: [{ type: 'accessRuleStored', ...rule }], reply: {} };
}
