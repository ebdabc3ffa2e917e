// Lists the steps by which one principal can obtain the access of another. An auth method adds its own in
// `inventory.listRoleRequests`. docs/reference/access-reports.md lists the steps for users, and what they omit.
import { readAccessRule } from '@lockstep/auth/identity/access-grants/records';
import { readEnrollmentRule } from '@lockstep/auth/identity/hosts/records';
import { findGroupByName, readGroup } from '@lockstep/auth/identity/read-identity';
import type { ObjectReference } from '@lockstep/reports/access-reports';
import type { EngineRoute } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import type { StepRequest } from '@lockstep/contract/inventory';
import { getStringArrayField } from '@lockstep/contract/json';
import { getEnrollmentPath, getEnrollmentRulePath, getOwnerRecordPath, getServicePath } from '@lockstep/service/names';
import { readOwnerRecord, readServiceRecord } from '../../../../apply/services/records.ts';
import type { AccessNode } from '../../../../request/access-edges.ts';
import { listMountedEngines } from '../../../../request/routing/resolve-mount.ts';
import { findRuleLogin } from '../../../../request/login/enrollment-login.ts';
import type { Scope } from '../../../../request/scope.ts';
import type { Grant } from '../grants.ts';
import type { ReportContext } from './context.ts';
import { findLogin } from './dependents.ts';
import { referToGroup, referToRole } from './references.ts';
import { readRoles } from './subjects.ts';

/** A request whose path is relative to its namespace. */
export interface Step extends StepRequest {
  /** Null for a step of an administrator. */
  readonly to: ObjectReference | null;
  /** The entity that all logins of `to` have, if there is one. */
  readonly entityId?: string | undefined;
  readonly needsSudo?: boolean;
  /** True if the path's object need not exist, so that `create` suffices. */
  readonly mayCreate?: boolean;
  /** The ID of the group to which the sender must belong, unless it has `sudo`. */
  readonly ownerId?: string | undefined;
  /**
   * The ID of a group or the path of a role. If it is set, their members can take the step, and policies do not count.
   */
  readonly openTo?: string;
}

type UntargetedStep = Omit<Step, 'to' | 'entityId'>;

/**
 * Lists the steps to a role or group, or none if the client may not see it.
 * A service or host group is named by its login role.
 */
export async function listStepsTo(context: ReportContext, node: AccessNode): Promise<readonly Step[]> {
  await context.pace();
  if (node.kind === 'group') return listGroupSteps(context, node);
  const role = (await readRoles(context, node.scope)).byPath.get(node.name);
  const to = referToRole(context, node.scope, role);
  if (role === undefined || to === null) return [];
  const source = (await context.graph.listEdges('to', node, ['logs-in-as']))[0]?.from;
  const steps =
    source === undefined
      ? listRoleSteps(context, node.scope, role)
      : await (source.kind === 'service' ? listServiceSteps : listHostGroupSteps)(context, source);
  const entityId = await findLogin(context, source ?? node, 'entity');
  return steps.map((step) => ({ ...step, to, entityId }));
}

const placeCondition = 'it controls a place in which the owner may run services';
const serviceCondition = `it belongs to the owner or has the service's needs, and ${placeCondition}`;

function listRoleSteps({ runtime }: ReportContext, scope: Scope, role: Grant): readonly UntargetedStep[] {
  const write = { path: role.path, action: 'write', condition: 'it can obtain a token with the new settings' };
  const folder = getOwnerRecordPath('');
  if (!role.path.startsWith(folder)) return [...listCredentialRequests(role), write];
  // A new service can use the policies of its owner's record.
  const ownerId = readOwnerRecord(runtime.state(scope.mounts.service), role.path.slice(folder.length))?.groupId ?? '';
  return [
    { path: getServicePath('+'), action: 'declare a service under', condition: serviceCondition, ownerId },
    write,
  ];
}

function listCredentialRequests({ inventory, mount, name, data }: Grant): readonly StepRequest[] {
  return (inventory?.listRoleRequests?.(name, data) ?? []).map((one) => ({ ...one, path: mount.path + one.path }));
}

async function listServiceSteps(context: ReportContext, service: AccessNode): Promise<readonly UntargetedStep[]> {
  const { runtime, graph } = context;
  const { scope, name } = service;
  const record = readServiceRecord(runtime.state(scope.mounts.service), name);
  if (record === undefined) return [];
  const steps: UntargetedStep[] = [];
  for (const { from: group } of await graph.listEdges('to', service, ['runs'])) {
    const openTo = await findLogin(context, group, 'role');
    if (openTo !== undefined) steps.push({ path: '', action: 'run', openTo });
    for (const step of await listHostGroupSteps(context, group))
      steps.push({ ...step, action: 'add a host that runs' });
  }
  const owner = findGroupByName(runtime.state(scope.mounts.identity), JSON.parse(record.definitionJson).owner);
  const write = { path: getServicePath(name), action: 'redefine', condition: serviceCondition };
  return [...steps, { ...write, ownerId: owner?.id ?? '' }];
}

async function listHostGroupSteps(context: ReportContext, group: AccessNode): Promise<readonly UntargetedStep[]> {
  const role = (await readRoles(context, group.scope)).byPath.get((await findLogin(context, group, 'role')) ?? '');
  const invitation = { path: `sys/hosts/groups/${group.name}/invite`, action: 'invite a host to' };
  const requests = role === undefined ? [] : listCredentialRequests(role);
  return [invitation, ...requests, ...listEnrollmentSteps(context, group)];
}

/** Writing a rule is no step of its own, because its writer may also invite. */
function listEnrollmentSteps(
  { runtime, visibility }: ReportContext,
  { scope, name }: AccessNode,
): readonly UntargetedStep[] {
  const isVisible = visibility.showsPath(scope, getEnrollmentRulePath(name));
  const rule = isVisible ? readEnrollmentRule(runtime.state(scope.mounts.identity), name) : undefined;
  const login = rule && findRuleLogin(runtime, scope, rule);
  if (login === undefined) return [];
  return [
    { path: getEnrollmentPath(name), action: 'enroll a machine in', openTo: login.rolePath },
    { path: login.rolePath, action: 'let any machine enroll in' },
  ];
}

const memberCondition = "it is a standing member and logs in at the access rule's auth mount";
const accessRuleSteps = [
  ['emergency', 'take emergency access to', memberCondition],
  ['requesters', 'request temporary access to', `${memberCondition}, and an approver agrees`],
] as const;

function listGroupSteps(context: ReportContext, { scope, name: id }: AccessNode): readonly Step[] {
  const state = context.runtime.state(scope.mounts.identity);
  const group = readGroup(state, id);
  // An identity provider decides the members of an external group.
  const to = group?.isExternal === false ? referToGroup(context, scope, group) : null;
  if (to === null) return [];
  const rulePath = `sys/access-rules/${to.name.toLowerCase()}`;
  const rule = context.visibility.showsPath(scope, rulePath) ? readAccessRule(state, id) : undefined;
  const fields = ['member_entity_ids', 'member_group_ids'];
  return [
    ...accessRuleSteps.flatMap(([list, action, condition]) =>
      (rule?.[list] ?? []).map(({ groupId }) => ({
        to,
        path: 'sys/access-requests',
        action,
        condition,
        openTo: groupId,
      })),
    ),
    ...[`identity/group/name/${to.name}`, to.path, 'identity/group'].map((path) => ({
      to,
      path,
      action: 'add members to',
      fields,
    })),
    { to, path: rulePath, action: 'write the access rule of', needsSudo: true, mayCreate: rule === undefined },
  ];
}

const anyTokenAction = 'create a token with any policy';

const namespaceAdministration: readonly UntargetedStep[] = [
  { path: 'sys/policies/acl/*', action: 'write a policy' },
  { path: 'sys/policy/*', action: 'write a policy' },
  { path: 'sys/auth/*', action: 'enable an auth method', needsSudo: true },
  { path: 'sys/remount', action: 'move a mount' },
  { path: 'auth/token/create', action: anyTokenAction, needsSudo: true, fields: ['policies'] },
  { path: 'auth/token/create-orphan', action: anyTokenAction, needsSudo: true, fields: ['policies'] },
  { path: 'auth/token/create/+', action: anyTokenAction, needsSudo: true, fields: ['policies'] },
];

const clusterAdministration: readonly UntargetedStep[] = [
  { path: 'sys/cluster/invite', action: 'invite a node', needsSudo: true },
  { path: 'sys/storage/raft/snapshot', action: 'restore a snapshot', needsSudo: true },
  { path: 'sys/storage/raft/snapshot-force', action: 'restore a snapshot', needsSudo: true },
  { path: 'sys/plugins/catalog/*', action: 'register a plugin', needsSudo: true },
  { path: 'sys/forwarding', action: 'configure a migration', needsSudo: true },
  { path: 'sys/forwarding/mounts/*', action: 'configure a migration', needsSudo: true },
];

/** Lists the requests that may give their sender any access in a namespace. */
export async function listAdministrationSteps(context: ReportContext, scope: Scope): Promise<readonly Step[]> {
  const steps = namespaceAdministration.concat(scope.id === rootNamespace ? clusterAdministration : []);
  for (const { path, engine } of listMountedEngines(context.runtime, scope)) {
    await context.pace();
    steps.push(...engine.routes.flatMap((route) => findAdministrationStep(path, route) ?? []));
  }
  for (const { name } of (await readRoles(context, scope)).all.filter(hasOnlyDenyList))
    steps.push({
      path: `auth/token/create/${name}`,
      action: anyTokenAction,
      condition: 'the role does not disallow it',
    });
  return steps.map((step) => ({ ...step, to: null }));
}

/** Such a token role allows every other policy. */
function hasOnlyDenyList({ kind, policies, policyGlobs, data }: Grant): boolean {
  if (kind !== 'token-role' || policies.length + policyGlobs.length > 0) return false;
  return ['disallowed_policies', 'disallowed_policies_glob'].some((one) => getStringArrayField(data, one).length > 0);
}

/** A route that names policies can assign any of them. One for aliases or merges can select any entity or group. */
function findAdministrationStep(mountPath: string, route: EngineRoute): UntargetedStep | undefined {
  const { operation, fields, issues, exposes, isPublic } = route;
  if (operation !== 'write' || issues !== undefined || isPublic) return undefined;
  const path = mountPath + route.path.replace(/:\w+\*/, '*').replaceAll(/:\w+/g, '+');
  // Any route of a plugin may be its configuration.
  if (mountPath.startsWith('auth/') && (route.path.startsWith('config') || exposes === undefined))
    return { path, action: 'configure an auth method' };
  // The members of a group get only that group's access.
  const names = Object.keys(fields).filter((name) => fields[name]?.grantsPolicies && !name.startsWith('member_'));
  return names.length === 0 ? undefined : { path, action: 'assign policies', fields: names };
}
