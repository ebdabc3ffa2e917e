// Determines what a principal could have used, for a containment whose recorded uses are incomplete.
import { readGroup } from '@lockstep/auth/identity/read-identity';
import type { Call } from '@lockstep/contract/engine';
import { NamespaceId } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { Acl } from '@lockstep/policy/acl';
import { readPolicy } from '@lockstep/policy/read-policy';
import { getServicePolicyName } from '@lockstep/service/names';
import { getScanState } from '../inventory/credentials.ts';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { listIdentityPolicies, readIdentity } from '../../request/authenticate.ts';
import type { Runtime } from '../../request/runtime.ts';
import { findScope, isWithin, type Scope } from '../../request/scope.ts';
import { listGrantedVariants } from '../inventory/reports/access-rules.ts';
import { type Actor, searchObtainable } from '../inventory/reports/can-become.ts';
import { resolveCandidateAccess } from '../inventory/reports/holders.ts';
import { listLoginTemplates } from '../inventory/reports/login-templates.ts';
import { fitAccess, fitRoleTemplate, fitTemplate } from '../inventory/reports/role-templates.ts';
import { createJobContext } from '../inventory/reports/run-report.ts';
import { resolveAccess, type Subject, listRolePolicies, readRoles } from '../inventory/reports/subjects.ts';
import type { ReportContext } from '../inventory/reports/context.ts';
import type { CredentialTally } from './credential-tally.ts';
import { findGrant } from '../inventory/grants.ts';
import { listLogins } from './items.ts';

export type PolicyHolder = Pick<UseCaller, 'namespace' | 'entityId' | 'policies'>;
export type PathAcl = Pick<Acl, 'grantsBelow' | 'capabilities'>;

interface Reach {
  /** False if the search has reached a limit, or a mount does not declare its edges. */
  readonly isComplete: boolean;
  readonly listAcls: (scope: Scope) => Promise<Iterable<PathAcl | undefined>>;
}

const unlimited: PathAcl = { grantsBelow: () => true, capabilities: () => ['root'] };

/** Follows the access graph from `holders`, within a namespace and its descendants. It assumes that every condition holds. */
export async function findReach(
  runtime: Runtime,
  job: Pick<Call, 'now' | 'signal'>,
  { scope: top, containment }: Pick<CredentialTally, 'scope' | 'containment'>,
  holders: readonly PolicyHolder[],
): Promise<Reach> {
  const context = createJobContext(runtime, job, top);
  const logins = containment.kind === 'token' ? [] : await listLoginRoles(context, containment.entityId);
  const starts = (await listSubjects(runtime, [...holders, ...logins])).map((subject) => ({
    subject,
    role: undefined,
    group: undefined,
  }));
  const granted = await listGrantedGroups(context, holders);
  const { found, actors, isComplete } = await searchObtainable(context, top, [...starts, ...granted]);
  const administered = [...found.keys()].flatMap(({ node }) => (node.kind === 'namespace' ? node.scope.id : []));
  return {
    isComplete,
    listAcls: async (scope) =>
      administered.some((id) => isWithin(scope, id))
        ? [unlimited]
        : new Set((await mapYielding(actors, (actor) => listActorAcls(context, actor, scope))).flat()),
  };
}

/** Lists the groups of the holders' past access grants. The graph lacks them once a rule no longer covers the entity. */
async function listGrantedGroups(context: ReportContext, holders: readonly PolicyHolder[]): Promise<readonly Actor[]> {
  const actors = new Map<string, Actor>();
  for (const { namespace, entityId } of new Map(holders.map((one) => [one.entityId, one])).values()) {
    await context.pace();
    const scope = findScope(context.runtime, NamespaceId(namespace));
    if (scope === undefined) continue;
    const subject = { scope, entityId: '', policies: [] };
    for (const { accessGrants } of listGrantedVariants(context, { ...subject, entityId })) {
      const group = readGroup(getScanState(context.runtime, scope.mounts.identity), accessGrants?.[0]?.groupId ?? '');
      if (group !== undefined) actors.set(group.id, { subject, role: undefined, group });
    }
  }
  return [...actors.values()];
}

/** The templated rules of a role or group count for each entity that it may have, and those of an entity for each of its logins. */
async function listActorAcls(context: ReportContext, actor: Actor, scope: Scope): Promise<readonly PathAcl[]> {
  const access = resolveCandidateAccess(context, actor, scope);
  if (access === undefined) return [];
  const isNew = actor.subject.entityId === '' && (actor.role ?? actor.group) !== undefined;
  const ofLogin = await listLoginTemplates(context, access, actor.role);
  if (!isNew && ofLogin.size === 0) return [access.acl];
  const fit = (path: string): PathAcl | undefined =>
    fitAccess(context, access, path, (key, templates, wanted) => [
      ...(ofLogin.get(key) ?? []).map((one) => fitTemplate(one, wanted)),
      ...(isNew ? templates : []).flatMap((one) => fitRoleTemplate(one, actor.role, wanted)),
    ])?.acl;
  return [
    access.acl,
    {
      grantsBelow: (path) => fit(`${path}*`) !== undefined,
      capabilities: (path) => fit(path)?.capabilities(path) ?? [],
    },
  ];
}

/** Lists the policies of a contained token, and those of a contained entity's users and roles. */
export async function listOwnPolicies(
  runtime: Runtime,
  call: Pick<Call, 'now' | 'signal'>,
  { containment, scope: home }: CredentialTally,
  entityId: string,
): Promise<readonly PolicyHolder[]> {
  const grants = await mapYielding(listLogins(runtime, home, containment), ({ mount, path = '' }) =>
    findGrant(runtime, home, { job: call }, mount.path + path),
  );
  return [containment, ...grants].map((one) => ({
    namespace: home.id,
    entityId,
    policies: one?.policies ?? [],
  }));
}

/** Lists the roles of an entity's user, host or service, because a gap can have all its logins. */
async function listLoginRoles(context: ReportContext, entityId: string): Promise<readonly PolicyHolder[]> {
  const { graph, scope } = context;
  const edges = await graph.listEdges('to', { kind: 'entity', scope, name: entityId }, ['logs-in-as']);
  const nodes = edges.map(({ from }) => from);
  for await (const { node } of graph.traverse('from', [...nodes], ['logs-in-as', 'member-of'])) nodes.push(node);
  const { byPath } = await readRoles(context, scope);
  return nodes
    .flatMap(({ kind, name }) => (kind === 'role' ? (byPath.get(name) ?? []) : []))
    .map((role) => ({ namespace: scope.id, entityId, policies: listRolePolicies(role) }));
}

/** Returns the current ACLs of the holders themselves. A deleted policy may have allowed anything, unless it was a service's. */
export async function listAcls(
  runtime: Runtime,
  holders: readonly PolicyHolder[],
  scope: Scope,
): Promise<ReadonlySet<PathAcl | undefined>> {
  const acls = await mapYielding(await listSubjects(runtime, holders), (subject) => {
    const state = getScanState(runtime, subject.scope.mounts.policy);
    const isDeleted = (name: string): boolean => !name.startsWith(getServicePolicyName('')) && !readPolicy(state, name);
    if (isWithin(scope, subject.scope.id) && subject.policies.some(isDeleted)) return unlimited;
    return resolveAccess(runtime, subject, scope)?.acl;
  });
  return new Set(acls);
}

/** A holder keeps its policies although its entity has been disabled or deleted since. */
async function listSubjects(runtime: Runtime, holders: readonly PolicyHolder[]): Promise<readonly Subject[]> {
  const subjects = await mapYielding(holders, ({ namespace, entityId, policies }): readonly Subject[] => {
    const scope = findScope(runtime, NamespaceId(namespace));
    if (scope === undefined) return [];
    const identity = readIdentity(runtime, scope, entityId);
    return identity?.entity.isDisabled === false
      ? [{ scope, entityId, policies }]
      : [{ scope, entityId: '', policies: [...policies, ...listIdentityPolicies(identity)] }];
  });
  return subjects.flat();
}
