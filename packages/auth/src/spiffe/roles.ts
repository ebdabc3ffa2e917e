import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, listField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { buildDeletion, ignoreConflicts } from '@lockstep/contract/read-set';
import {
  formatTokenSettings,
  parseStoredTokenSettings,
  tokenSettingFields,
  updateTokenSettings,
} from '@lockstep/contract/token-settings';
import { mapYielding } from '@lockstep/contract/work-budget';
import { createRoleReader, type RoleReader } from '../roles/find-role.ts';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix, roleStorageKey } from '../roles/role-name.ts';
import { tokenFormFields } from '../roles/token-form-fields.ts';
import { type Role, roleCodec, type SpiffeauthFact } from './facts.generated.ts';
import { roleChangeMarkerStorageKey } from './keys.ts';
import { patternLengthMax } from './limits.ts';
import { comparePatterns, matchesPattern, normalizePattern, validatePattern } from './workload-patterns.ts';
import { replyWithRole } from '../roles/restore-bindings.ts';

/** Maximum number of roles in a mount. A login without a role name examines all of them. */
const rolesPerMountMax = 1_000;
/** Maximum number of patterns in a role. */
const patternsPerRoleMax = 64;

export const spiffeRoles: RoleReader<Role> = createRoleReader(roleCodec);

const roleFields = {
  ...tokenSettingFields,
  name: roleNameField,
  display_name: textField({ description: 'Display name of issued tokens', creationDefault: { sameAs: 'name' } }),
  workload_id_patterns: listField({
    description: 'Paths of the SPIFFE IDs that may log in; + matches one segment, and a final * matches any rest',
    max: patternsPerRoleMax,
    elementMax: patternLengthMax,
  }),
};

/** Creates a role, or updates the given fields of an existing one. */
async function writeRole(call: Call, fields: FieldValues<typeof roleFields>): Promise<Decision<SpiffeauthFact>> {
  const before = spiffeRoles.find(call.state, fields.name);
  const role: Role = {
    name: before?.name ?? fields.name,
    displayName: fields.display_name ?? before?.displayName ?? '',
    workloadIdPatterns: fields.workload_id_patterns ?? before?.workloadIdPatterns ?? [],
    tokenSettings: updateTokenSettings(parseStoredTokenSettings(before?.tokenSettings), fields),
  };
  if (role.workloadIdPatterns.length === 0) throw fieldError('workload_id_patterns', 'is required');
  for (const pattern of role.workloadIdPatterns) validatePattern(pattern);
  const patterns = new Set(role.workloadIdPatterns.map(normalizePattern));
  const others = (await listRoles(call)).filter(({ name }) => name !== role.name);
  if (others.length >= rolesPerMountMax)
    throw new LockstepError(
      'failed-precondition',
      `a mount can have at most ${rolesPerMountMax} roles; use patterns with wildcards`,
    );
  await mapYielding(others, ({ name, workloadIdPatterns }) => {
    const shared = workloadIdPatterns.find((pattern) => patterns.has(normalizePattern(pattern)));
    if (shared !== undefined)
      throw fieldError('workload_id_patterns', `has "${shared}", which role "${name}" already has`);
  });
  return { facts: [{ type: 'roleWritten', ...role }], reply: {} };
}

const formatRole = (role: Role): JsonObject => ({
  name: role.name,
  display_name: role.displayName || role.name,
  workload_id_patterns: role.workloadIdPatterns,
  ...formatTokenSettings(parseStoredTokenSettings(role.tokenSettings)),
});

const route = createRouteFactory<SpiffeauthFact>();
const nameFields = { name: roleNameField };

export const roleRoutes: readonly Route<SpiffeauthFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'role',
    summary: 'List roles',
    fields: paginationFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'role/:name',
    summary: 'Create or update a role',
    fields: roleFields,
    form: { noun: 'role', update: 'merge', common: ['workload_id_patterns', ...tokenFormFields] },
    exists: (call, { name }) => spiffeRoles.find(call.state, name) !== undefined,
    handle: writeRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'role/:name',
    summary: 'Read a role',
    fields: nameFields,
    handle: (call, { name }) => replyWithRole(call, name, formatRole(spiffeRoles.require(call.state, name))),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'role/:name',
    summary: 'Delete a role',
    fields: nameFields,
    handle: (_call, { name }) => buildDeletion([{ type: 'roleDeleted', name }]),
  }),
];

/** Returns the role whose matching pattern has the highest priority. */
export async function findRoleForWorkload(call: Call, workloadId: string): Promise<Role | undefined> {
  let best: { readonly role: Role; readonly pattern: string } | undefined;
  await mapYielding(await listRoles(call), (role) => {
    for (const pattern of role.workloadIdPatterns)
      if (matchesPattern(pattern, workloadId) && (best === undefined || comparePatterns(pattern, best.pattern) > 0))
        best = { role, pattern };
  });
  // A login that waits for MFA ends when this key changes. It does not depend on the marker.
  if (best !== undefined) call.state.version(roleStorageKey(best.role.name));
  return best?.role;
}

async function listRoles({ state }: Call): Promise<readonly Role[]> {
  state.version(roleChangeMarkerStorageKey);
  const keys = await state.keys({ prefix: rolePrefix, limit: rolesPerMountMax });
  const roles = ignoreConflicts(state, 'the marker changes with each role');
  return (await mapYielding(keys, (key) => spiffeRoles.findByKey(roles, key))).filter((role) => role !== undefined);
}
