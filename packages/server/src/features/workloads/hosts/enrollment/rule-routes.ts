// The routes under `sys/enrollment-rules`. A rule gives others what an invitation gives, for as long as it exists, so a
// containment of its writer lists the write for review.
//
// A rule names its mount by ID, in its own namespace. It follows a mount that moves, and stops working if the mount is
// disabled, even if another one takes its path. It names its role by name, so whoever may write or recreate that role
// decides which machines enroll. `lockstep access` shows the role and its writers, and an impact check names the group
// if a change may make the role refuse machines.
import type { EnrollmentRule, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { enrollmentRulePrefix, readEnrollmentRule } from '@lockstep/auth/identity/hosts/records';
import { roleNameField } from '@lockstep/auth/roles/role-name';
import { getTokenLinks } from '@lockstep/auth/token/links';
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, integerField, refuseNulls, textField } from '@lockstep/contract/fields';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { HostEnrollmentRule } from '@lockstep/reports/service-reports';
import { nameLengthMax } from '@lockstep/service/limits';
import { requireName, serviceRolePrefix } from '@lockstep/service/names';
import { findValidToken, resolvePermissions } from '../../../../request/authorize/authenticate.ts';
import { NestedRequests } from '../../../../request/nested-requests.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../../request/scope.ts';
import { hostsPerRule, listedNamesMax } from '../limits.ts';
import { findRuleLogin } from '../../../../request/login/enrollment-login.ts';

/** Bounds of a rule's `remove_after`. The minimum covers those checks, and the time until a host counts as silent. */
const removeAfterSeconds = { min: 15 * 60, max: 365 * 86_400 } as const;

const route = createRouteFactory<IdentityFact>();
const path = 'enrollment-rules/:name';
const name = textField({ description: 'Name of the host group', required: true, max: nameLengthMax });

const writeFields = {
  name,
  ...refuseNulls({
    auth_mount: textField({ description: 'Auth mount of type aws, jwt or cert, such as aws', required: true }),
    role: { ...roleNameField, description: 'Role of that mount. Every machine that it accepts can become a host' },
    max_hosts: integerField({
      description: 'Number of hosts in the group at which further machines are refused',
      default: hostsPerRule.default,
      min: 1,
      max: hostsPerRule.max,
    }),
    remove_after: durationField({
      description: 'Silence after which a host that has enrolled itself is removed: at least 15m, or 0 for never',
      default: 0,
    }),
  }),
};

export function createRuleRoutes(runtime: Runtime): readonly Route<IdentityFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path,
      summary: 'Create or replace the rule by which machines enroll themselves in a host group',
      fields: writeFields,
      rejectsUnknownFields: true,
      needsSudo: true,
      exists: (call, fields) => readEnrollmentRule(call.state, fields.name) !== undefined,
      handle: (call, fields) => writeRule(runtime, call, fields),
    }),
    route.reviewed({
      operation: 'delete',
      path,
      summary: "Delete an enrollment rule. The group's hosts keep running, but none can enroll again",
      fields: { name },
      needsSudo: true,
      handle: (call, { name: group }) => ({
        facts: readEnrollmentRule(call.state, group) === undefined ? [] : [{ type: 'enrollmentRuleRemoved', group }],
        reply: {},
      }),
    }),
    route.harmless({
      operation: 'read',
      path,
      summary: 'Read an enrollment rule',
      fields: { name },
      handle: (call, fields) => {
        const rule = readEnrollmentRule(call.state, fields.name);
        if (rule === undefined)
          throw new LockstepError('not-found', `host group "${fields.name}" has no enrollment rule`);
        return { reply: { data: formatRule(runtime, call, rule) } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'enrollment-rules',
      summary: 'List the host groups that have an enrollment rule',
      fields: listPageFields,
      handle: async (call, page) => ({
        reply: { data: { keys: await listPage(call.state, enrollmentRulePrefix, page, listedNamesMax) } },
      }),
    }),
  ];
}

function formatRule(runtime: Runtime, call: Call, rule: EnrollmentRule): HostEnrollmentRule {
  return {
    auth_mount: findRuleLogin(runtime, getCallScope(call), rule)?.mountPath.slice('auth/'.length, -1) ?? '',
    role: rule.role,
    max_hosts: rule.hostsMax,
    remove_after: rule.removeAfterSeconds,
  };
}

async function writeRule(
  runtime: Runtime,
  call: Call,
  fields: FieldValues<typeof writeFields>,
): Promise<Decision<IdentityFact>> {
  const group = requireName('name', fields.name);
  requireInviter(runtime, call, group);
  const { remove_after: seconds, max_hosts: hostsMax } = fields;
  if (seconds !== 0 && (seconds < removeAfterSeconds.min || seconds > removeAfterSeconds.max))
    throw fieldError(
      'remove_after',
      `must be 0, or from ${removeAfterSeconds.min / 60}m to ${removeAfterSeconds.max / 3_600}h`,
    );
  const role = fields.role.toLowerCase();
  if (role.startsWith(serviceRolePrefix))
    throw fieldError(
      'role',
      `cannot start with "${serviceRolePrefix}", because the owners of services define those roles`,
    );
  const scope = getCallScope(call);
  const mountPath = `auth/${fields.auth_mount.replaceAll(/^auth\/|\/$/g, '')}/`;
  const { mounts } = readMountTable(runtime.state(scope.mounts.system));
  const loginMount = mounts.find((mount) => mount.path === mountPath && !mount.isClosing)?.id ?? '';
  const login = findRuleLogin(runtime, scope, { loginMount, role });
  if (login === undefined)
    throw fieldError('auth_mount', 'must be the path of an auth method of type aws, jwt or cert');
  if ((await new NestedRequests(runtime, call).read(login.rolePath)) === undefined)
    throw fieldError('role', `must exist; write ${login.rolePath} first`);
  return {
    facts: [{ type: 'enrollmentRuleStored', group, loginMount, role, hostsMax, removeAfterSeconds: seconds }],
    reply: {},
  };
}

/**
 * A rule adds hosts to its group, so a writer of all rules must not reach a group to which it may not invite.
 * Temporary access does not count, because the rule would outlast it.
 */
function requireInviter(runtime: Runtime, call: Call, group: string): void {
  const invitePath = `sys/hosts/groups/${group}/invite`;
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now);
  const isStanding = token !== undefined && !getTokenLinks(token).some(isAccessGrantLink);
  const standing = isStanding ? resolvePermissions(runtime, token, getCallScope(call))?.acl : undefined;
  if (standing?.capabilities(invitePath).some((one) => one === 'update' || one === 'root') !== true)
    throw new LockstepError(
      'denied',
      `permission denied: an enrollment rule also needs update on ${invitePath}, and temporary access does not count`,
    );
}
