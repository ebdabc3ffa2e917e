import type { AccessCondition, ObjectReference } from '@lockstep/contract/access-reports';
import { defaultPolicyName, rootPolicyName } from '@lockstep/policy/built-in';
import { listIdentityPolicies, readIdentity } from '../../../request/authenticate.ts';
import type { Scope } from '../../../request/scope.ts';
import { isEntityContained } from '../holder.ts';
import { listLineage, type ReportContext } from './context.ts';
import { iterateCallers } from './recorded-uses.ts';
import { type Holder, referToEntity, referToGroup, referToRole, referToToken } from './references.ts';
import {
  iterateEntities,
  iterateGroups,
  iteratePolicyNames,
  iterateTokens,
  listOptionalPolicies,
  listRolePolicies,
  listVariants,
  type Login,
  readRoles,
  resolveAccess,
  resolveGroupAccess,
  type Subject,
} from './subjects.ts';

/** A visible principal with one set of token policies. */
export interface VisibleHolder extends Holder {
  readonly principal: ObjectReference;
  readonly conditions: readonly AccessCondition[];
  /** The entity without its role, or the token after a new login. A report omits this holder if both have the same access. */
  readonly baseline?: Subject | undefined;
}

interface HolderSearch {
  /** The namespace in which the permissions are resolved. */
  readonly scope: Scope;
  /** Selects policies. A principal without any of them may be skipped. */
  readonly isRelevant: (home: Scope, policy: string) => boolean;
  /** Also selects the members of this group. */
  readonly groupId?: string | undefined;
}

type Candidate = Pick<VisibleHolder, 'role' | 'baseline' | 'conditions'> & {
  readonly subject: Subject;
  readonly refer: () => ObjectReference | null;
};

/** Yields the groups, roles, entities and tokens that can reach a namespace. */
export async function* iterateHolders(context: ReportContext, search: HolderSearch): AsyncGenerator<VisibleHolder> {
  for (const home of listLineage(context, search.scope).toReversed()) {
    for await (const group of iterateGroups(context, home)) {
      const principal = referToGroup(context, home, group);
      const access = principal && resolveGroupAccess(context, home, group, search.scope);
      const conditions = group.isExternal ? (['external-group'] as const) : [];
      if (principal && access) yield { principal, access, conditions, memberId: group.id, tokenPolicies: [] };
    }
    const isRelevant = await createRelevanceTest(context, home, search);
    for (const candidates of [iterateRoles(context, home), iterateIdentities(context, home, isRelevant)])
      for await (const { subject, refer, ...rest } of candidates) {
        const principal = isRelevant(subject) && refer();
        const access = principal && resolveAccess(context.current, subject, search.scope);
        if (!principal || !access) continue;
        const isContained = principal.kind === 'entity' && isEntityContained(context.runtime, home, subject.entityId);
        const conditions = rest.conditions.concat(isContained ? 'contained' : []);
        yield { ...rest, conditions, principal, access, memberId: subject.entityId, tokenPolicies: subject.policies };
      }
  }
}

async function createRelevanceTest(
  context: ReportContext,
  home: Scope,
  search: HolderSearch,
): Promise<(subject: Subject) => boolean> {
  const relevant = new Set([rootPolicyName, defaultPolicyName].filter((name) => search.isRelevant(home, name)));
  for await (const name of iteratePolicyNames(context, home)) if (search.isRelevant(home, name)) relevant.add(name);
  const hasRelevant = (policies: readonly string[]): boolean => policies.some((name) => relevant.has(name));
  const byEntity = new Map([['', false]]);
  // An ancestor's entity can also get policies from the groups of the namespaces below it.
  const testEntity = (id: string): boolean => {
    if (home.id !== search.scope.id) return true;
    const identity = readIdentity(context.runtime, home, id);
    return (
      hasRelevant(listIdentityPolicies(identity)) ||
      identity?.groups.some((group) => group.id === search.groupId) === true
    );
  };
  return ({ policies, entityId: id }) =>
    hasRelevant(policies) || (byEntity.get(id) ?? byEntity.set(id, testEntity(id)).get(id)) === true;
}

async function* iterateRoles(context: ReportContext, scope: Scope): AsyncGenerator<Candidate> {
  for (const role of (await readRoles(context, scope)).all) {
    await context.pace();
    const refer = (): ObjectReference | null => referToRole(context, scope, role);
    const subject = { scope, entityId: '', policies: listRolePolicies(role) };
    yield { subject, refer, conditions: role.kind === 'group' ? ['external-group'] : [] };
    // The client of a token role chooses its policies, and can leave out one that denies.
    const [fixed, chosen] = role.kind === 'token-role' ? [[], role.policies] : [subject.policies, []];
    for (const name of new Set([...chosen, ...(await listOptionalPolicies(context, scope, role))])) {
      await context.pace();
      const conditions = role.kind === 'token-role' ? [] : (['template'] as const);
      yield { subject: { ...subject, policies: [...fixed, name] }, refer, conditions, baseline: subject };
    }
  }
}

async function* iterateIdentities(
  context: ReportContext,
  scope: Scope,
  isRelevant: (subject: Subject) => boolean,
): AsyncGenerator<Candidate> {
  const seen = new Set<string>();
  const listNewLogin = ({
    entityId,
    role,
    policies,
    nextPolicies = policies,
  }: Subject & Login): readonly Candidate[] => {
    const subject = { scope, entityId, policies: nextPolicies };
    if (entityId === '' || role === undefined || !isRelevant(subject)) return [];
    const key = `${entityId} ${role.path} ${nextPolicies.join()}`;
    if (seen.has(key)) return [];
    seen.add(key);
    const refer = (): ObjectReference | null => referToEntity(context, scope, entityId);
    return [{ subject, role, refer, conditions: ['login'], baseline: { ...subject, policies: [] } }];
  };
  for await (const { id } of iterateEntities(context, scope)) {
    const subject = { scope, entityId: id, policies: [] };
    if (isRelevant(subject)) yield { subject, refer: () => referToEntity(context, scope, id), conditions: [] };
  }
  for await (const caller of iterateCallers(context, [scope])) for (const login of listNewLogin(caller)) yield login;
  for await (const token of iterateTokens(context, scope)) {
    for (const login of listNewLogin(token)) yield login;
    const [, baseline] = listVariants(token);
    const isStale = baseline !== undefined || token.isRoleDeleted;
    if (!isStale && token.loginMount !== '' && token.role !== undefined) continue;
    const refer = (): ObjectReference | null => referToToken(context, scope, token);
    yield { subject: token, role: token.role, refer, baseline, conditions: isStale ? ['stale-token'] : [] };
  }
}
