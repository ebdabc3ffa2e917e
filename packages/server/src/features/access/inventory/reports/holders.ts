import type { AccessCondition, ObjectReference } from '@lockstep/reports/access-reports';
import type { Group } from '@lockstep/auth/identity/facts.generated';
import { LockstepError } from '@lockstep/contract/errors';
import { getHostGroupRoleName } from '@lockstep/service/names';
import type { AccessNode } from '../../../../request/access-edges.ts';
import { listIdentityPolicies, readIdentity } from '../../../../request/authorize/authenticate.ts';
import type { Scope } from '../../../../request/scope.ts';
import { isEntityContained } from '../../../../background/credential-holder.ts';
import { listLineage, type ReportContext } from './context.ts';
import { iterateCallers } from './recorded-uses.ts';
import { type Holder, referToEntity, referToGroup, referToRole, referToToken } from './references.ts';
import {
  type Access,
  getPolicyKey,
  iterateEntities,
  iterateGroups,
  iterateTokens,
  listOptionalPolicies,
  listRolePolicies,
  readRoles,
  resolveAccess,
  resolveGroupAccess,
  type Subject,
  type TokenSubject,
} from './subjects.ts';
import type { Grant } from '../grants.ts';
import { listAccessGrants } from '../../../../request/access-grants/access-grants.ts';

/** Maximum number of groups, roles, entities and tokens that a report keeps in memory for one namespace. */
const candidatesMax = 500_000;

/** A visible principal with one set of token policies. */
export interface VisibleHolder extends Holder {
  readonly principal: ObjectReference;
  readonly conditions: readonly AccessCondition[];
  /**
   * The entity without its role, or the token after a new login.
   * A report omits this holder if both have the same access.
   */
  readonly baseline?: Subject | undefined;
}

/** A group, a role, an entity with or without a role, or a token that no role explains. */
export interface Candidate extends Pick<VisibleHolder, 'role' | 'baseline' | 'conditions'> {
  readonly subject: Subject;
  /** Undefined for a token. */
  readonly node?: AccessNode;
  readonly group?: Group | undefined;
  readonly token?: TokenSubject;
}

/** The candidates that can reach a namespace. */
interface CandidateIndex {
  readonly all: readonly Candidate[];
  /** By {@link getPolicyKey}. */
  readonly byPolicy: ReadonlyMap<string, readonly Candidate[]>;
}

/**
 * Yields the visible holders in a namespace: those with a policy that `isRelevant` selects, or all.
 * `isIncluded` adds others.
 */
export async function* iterateHolders(
  context: ReportContext,
  scope: Scope,
  isRelevant?: (home: Scope, policy: string) => boolean | Promise<boolean>,
  isIncluded?: (candidate: Candidate) => boolean,
): AsyncGenerator<VisibleHolder & { readonly candidate: Candidate }> {
  const { all, byPolicy } = await readCandidates(context, scope);
  const selected = new Set<Candidate>();
  for (const home of listLineage(context, scope)) {
    const prefix = getPolicyKey(home, '');
    for (const [key, candidates] of byPolicy) {
      await context.pace();
      if (key.startsWith(prefix) && (await isRelevant?.(home, key.slice(prefix.length))))
        for (const one of candidates) selected.add(one);
    }
  }
  for (const candidate of isRelevant === undefined
    ? all
    : all.filter((one) => selected.has(one) || isIncluded?.(one))) {
    await context.pace();
    const holder = resolveHolder(context, candidate, scope);
    if (holder !== undefined) yield { ...holder, candidate };
  }
}

/** Returns undefined if the client may not see the candidate, or if all of its requests are denied. */
function resolveHolder(context: ReportContext, candidate: Candidate, scope: Scope): VisibleHolder | undefined {
  const { subject, group, role, baseline } = candidate;
  const principal = refer(context, candidate);
  const access = principal && resolveCandidateAccess(context, candidate, scope);
  if (!principal || !access) return undefined;
  const isContained =
    principal.kind === 'entity' && isEntityContained(context.runtime, subject.scope, subject.entityId);
  return {
    principal,
    access,
    baseline,
    role: principal.kind === 'role' ? undefined : role,
    conditions: candidate.conditions.concat(isContained ? 'contained' : []),
    memberId: group?.id ?? subject.entityId,
    tokenPolicies: subject.policies,
  };
}

export function resolveCandidateAccess(
  context: ReportContext,
  { subject, group }: Pick<Candidate, 'subject' | 'group'>,
  scope: Scope,
): Access | undefined {
  return group === undefined
    ? resolveAccess(context.current, subject, scope)
    : resolveGroupAccess(context, subject.scope, group, scope);
}

function refer(
  context: ReportContext,
  { subject: { scope, entityId }, group, token, role }: Candidate,
): ObjectReference | null {
  if (group !== undefined) return referToGroup(context, scope, group);
  if (token !== undefined) return referToToken(context, scope, token);
  return entityId === '' ? referToRole(context, scope, role) : referToEntity(context, scope, entityId);
}

const indexes = new WeakMap<ReportContext['graph'], Map<string, CandidateIndex>>();

/** Reads the candidates of a namespace and its ancestors, once for each report. */
async function readCandidates(context: ReportContext, scope: Scope): Promise<CandidateIndex> {
  const cache = indexes.get(context.graph) ?? new Map<string, CandidateIndex>();
  const cached = cache.get(scope.id);
  if (cached !== undefined) return cached;
  const index = { all: new Array<Candidate>(), byPolicy: new Map<string, Candidate[]>() };
  const inherited = new Map<string, readonly string[]>([['', []]]);
  const add = (candidate: Candidate): void => {
    const { subject, group } = candidate;
    const id = group?.id ?? subject.accessGrants?.[0]?.id ?? subject.entityId;
    const keys = inherited.get(id) ?? listInheritedPolicies(context, candidate, scope);
    inherited.set(id, keys);
    if (index.all.push(candidate) > candidatesMax)
      throw new LockstepError(
        'too-large',
        `the namespace has more than ${candidatesMax} entities, roles and created tokens`,
      );
    for (const key of [...keys, ...subject.policies.map((name) => getPolicyKey(subject.scope, name))])
      if (index.byPolicy.get(key)?.push(candidate) === undefined) index.byPolicy.set(key, [candidate]);
  };
  for (const home of listLineage(context, scope).toReversed()) {
    const subject = { scope: home, entityId: '', policies: [] };
    for await (const group of iterateGroups(context, home))
      add({
        subject,
        group,
        node: { kind: 'group', scope: home, name: group.id },
        conditions: group.isExternal ? ['external-group'] : [],
      });
    await addRoles(context, home, add);
    await addIdentities(context, home, add);
  }
  indexes.set(context.graph, cache.set(scope.id, index));
  return index;
}

/**
 * Lists the policies of a candidate's entity or group. Those of an ancestor can also come from groups of the namespaces
 * below it.
 */
function listInheritedPolicies(context: ReportContext, { subject, group }: Candidate, scope: Scope): readonly string[] {
  if (group === undefined && subject.accessGrants === undefined && subject.scope.id === scope.id)
    return listIdentityPolicies(readIdentity(context.runtime, scope, subject.entityId)).map((name) =>
      getPolicyKey(scope, name),
    );
  const grants = resolveCandidateAccess(context, { subject: { ...subject, policies: [] }, group }, scope)?.grants ?? [];
  return grants.flatMap((grant) => grant.policies.map((name) => getPolicyKey(grant.scope, name)));
}

async function addRoles(context: ReportContext, scope: Scope, add: (candidate: Candidate) => void): Promise<void> {
  for (const role of (await readRoles(context, scope)).all) {
    await context.pace();
    const node = { kind: 'role', scope, name: role.path } as const;
    const subject = { scope, entityId: '', policies: listRolePolicies(role) };
    add({ subject, role, node, conditions: role.kind === 'group' ? ['external-group'] : [] });
    // The client of a token role chooses its policies, and can leave out one that denies.
    const [fixed, chosen] = role.kind === 'token-role' ? [[], role.policies] : [subject.policies, []];
    for (const name of new Set([...chosen, ...(await listOptionalPolicies(context, scope, role))])) {
      await context.pace();
      const conditions = role.kind === 'token-role' ? [] : (['template'] as const);
      add({ subject: { ...subject, policies: [...fixed, name] }, role, node, conditions, baseline: subject });
    }
  }
}

async function addIdentities(context: ReportContext, scope: Scope, add: (candidate: Candidate) => void): Promise<void> {
  const seen = new Set<string>();
  const addLogin = (entityId: string, role: Grant | undefined, policies: readonly string[]): void => {
    const key = `${entityId} ${role?.path} ${policies.join()}`;
    if (entityId === '' || role === undefined || seen.has(key)) return;
    seen.add(key);
    const subject = { scope, entityId, policies };
    const node = { kind: 'entity', scope, name: entityId } as const;
    add({ subject, role, node, conditions: ['login'], baseline: { scope, entityId, policies: [] } });
  };
  for await (const entity of iterateEntities(context, scope)) {
    const subject = { scope, entityId: entity.id, policies: [] };
    const node = { kind: 'entity', scope, name: entity.id } as const;
    add({ subject, node, conditions: [] });
    const accessGrants = listAccessGrants(context.runtime, scope.id, entity, context.call.now);
    if (accessGrants.length > 0)
      add({ subject: { ...subject, accessGrants }, node, conditions: ['access-grant'], baseline: subject });
  }
  for (const [entityId, role] of await readHostLogins(context, scope)) addLogin(entityId, role, listRolePolicies(role));
  // A user or AppRole can have an entity before its first login.
  for (const role of (await readRoles(context, scope)).all)
    for (const { to } of await context.graph.listEdges('from', { kind: 'role', scope, name: role.path }, [
      'logs-in-as',
    ]))
      addLogin(to.name, role, listRolePolicies(role));
  for await (const caller of iterateCallers(context, [scope]))
    addLogin(caller.entityId, caller.role, caller.nextPolicies ?? caller.policies);
  for await (const token of iterateTokens(context, scope)) {
    addLogin(token.entityId, token.role, token.nextPolicies ?? token.policies);
    if (token.loginMount === '' || token.role === undefined)
      add({ subject: token, token, role: token.role, conditions: [] });
  }
}

/** Returns the role of each host that can log in, by its entity. An invited host has no recorded login yet. */
export async function readHostLogins(context: ReportContext, scope: Scope): Promise<ReadonlyMap<string, Grant>> {
  const { graph } = context;
  const logins = new Map<string, Grant>();
  for (const role of (await readRoles(context, scope)).all.filter(({ name }) =>
    name.startsWith(getHostGroupRoleName('')),
  ))
    for (const { from: group } of await graph.listEdges('to', { kind: 'role', scope, name: role.path }, ['logs-in-as']))
      for (const { from: host } of await graph.listEdges('to', group, ['member-of']))
        for (const { to, condition } of await graph.listEdges('from', host, ['logs-in-as']))
          if (condition === undefined) logins.set(to.name, role);
  return logins;
}
