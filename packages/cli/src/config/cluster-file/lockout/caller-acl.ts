import type { JsonObject } from '@lockstep/client/client';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import { compilePolicy } from '@lockstep/policy/compile';
import { getObjectField } from '@lockstep/contract/json';
import { formatValue } from '../../../program/output.ts';
import { formatNameReference } from '../identity-names.ts';
import type { PlanStep } from '../plan-step.ts';
import { type CallerAuthMethod, removesCallerAlias } from './caller-login.ts';
import { isSameResource, parseNames, type PlannedStateReader, type PolicyFieldsByPath } from './planned-state.ts';

/** The client that applies a plan. */
export interface CallerApplyingPlan {
  /** Response of `auth/token/lookup-self`. */
  readonly token: JsonObject;
  /** API path of the token's entity, if it has one. */
  readonly entityPath: string | undefined;
  readonly logins: readonly CallerAuthMethod[];
  readonly read: PlannedStateReader;
  readonly policyFields: PolicyFieldsByPath;
}

/**
 * Predicts the caller's ACL after the given plan steps, either for its current token or for the token of its next
 * login.
 */
export async function predictAclAfterApply(
  caller: CallerApplyingPlan,
  applied: readonly PlanStep[],
  subject: 'token' | 'next login',
): Promise<Acl> {
  const { token, read } = caller;
  const identity = await predictIdentity(caller, applied);
  const [entity, ...groups] = identity;
  if (/^(true|t|1)$/i.test(formatValue(entity?.['disabled']))) return buildAcl([]);
  const granted = await predictLoginPolicies(caller, applied);
  const names = new Set([
    // A token loses a policy with its user or role, and gains none.
    ...(subject === 'token' ? parseNames(token['policies']).filter((name) => granted.includes(name)) : granted),
    ...replacePolicies(
      parseNames(token['identity_policies']),
      (await predictIdentity(caller, [], applied)).flatMap((item) => listPolicies(item)),
      identity.flatMap((item) => listPolicies(item)),
    ),
  ]);
  const policies = [];
  for (const name of names) {
    const { policy: text, allow_slashes_in_identity_templates: slashes } =
      (await read(`sys/policies/acl/${name}`, applied)) ?? {};
    if (typeof text === 'string')
      policies.push(compilePolicy(text, { allowsSlashes: slashes === true, allowsIneffectiveDeny: true }));
  }
  return buildAcl(policies).forIdentity({
    entity: entity && { ...toTemplateValues(entity), aliases: [] },
    groups: groups.map(toTemplateValues),
  });
}

/**
 * Returns the caller's entity, followed by its direct and inherited groups, as they will be after the `applied` steps.
 * @param named - Plan steps whose groups are also checked for the caller's membership. This finds groups that the
 * caller lacks permission to read by ID.
 */
async function predictIdentity(
  { entityPath, token, logins, read }: CallerApplyingPlan,
  applied: readonly PlanStep[],
  named: readonly PlanStep[] = applied,
): Promise<readonly JsonObject[]> {
  if (entityPath === undefined) return [];
  const current = (await read(entityPath, [])) ?? {};
  if (applied.some((step) => removesCallerAlias(step, current, logins))) return [];
  const entity = (await read(entityPath, applied)) ?? { id: token['entity_id'] };
  const candidates: JsonObject[] = [];
  for (const path of [
    ...parseNames(current['group_ids']).map((id) => `identity/group/id/${id}`),
    ...named.map((step) => step.path).filter((item) => item.startsWith('identity/group/')),
  ]) {
    const group = await read(path, applied);
    if (group !== undefined && !applied.some((step) => removesCallerAlias(step, group, logins))) candidates.push(group);
  }
  const groups = new Set(
    candidates.filter(({ members, member_entity_ids: ids }) =>
      members === undefined ? includesName(ids, entity['id']) : includesName(members, entity['name']),
    ),
  );
  // This loop also visits parent groups that it adds to the set, so it finds inherited groups at any depth.
  for (const { id, name } of groups)
    for (const parent of candidates) {
      const members = parent['member_groups'] ?? parent['member_group_ids'];
      if (includesName(members, id) || ('member_groups' in parent && includesName(members, name))) groups.add(parent);
    }
  return [entity, ...groups];
}

function includesName(list: JsonObject[string], name: JsonObject[string]): boolean {
  if (typeof name !== 'string') return false;
  return parseNames([name, formatNameReference(name)]).some((spelling) => parseNames(list).includes(spelling));
}

async function predictLoginPolicies(
  { token, logins, read, policyFields }: CallerApplyingPlan,
  applied: readonly PlanStep[],
): Promise<readonly string[]> {
  const held = parseNames(token['policies']);
  const before: string[] = [];
  const after: string[] = [];
  for (const { path } of applied) {
    const isOwn = logins.some(({ resources }) => resources.some((own) => isSameResource(own, path)));
    if (!isOwn && !logins.some(({ mount }) => path.startsWith(`${mount}/groups/`))) continue;
    const current = listPolicies(await read(path, []), policyFields.get(path));
    // Group membership is known only to the LDAP server. Assume that the caller is a member if the caller has one of
    // the group's policies.
    if (!isOwn && !current.some((name) => held.includes(name))) continue;
    before.push(...current);
    after.push(...listPolicies(await read(path, applied), policyFields.get(path)));
  }
  return replacePolicies(held, before, after);
}

/** Replaces the policies that resources granted `before` a change with those that they grant `after` it. */
function replacePolicies(
  held: readonly string[],
  before: readonly string[],
  after: readonly string[],
): readonly string[] {
  return [...held.filter((name) => !before.includes(name)), ...after];
}

/** Lists the policies in a resource's declared `fields`. Without a declaration, it uses Vault's field names. */
function listPolicies(resource: JsonObject = {}, fields?: readonly string[]): readonly string[] {
  if (fields === undefined) return parseNames(resource['token_policies'] ?? resource['policies']);
  return fields.flatMap((name) => parseNames(resource[name]));
}

function toTemplateValues(resource: JsonObject): { id: string; name: string; metadata: Map<string, string> } {
  const metadata = Object.entries(getObjectField(resource, 'metadata') ?? {});
  return {
    id: formatValue(resource['id']),
    name: formatValue(resource['name']),
    metadata: new Map(metadata.map(([key, value]) => [key, formatValue(value)])),
  };
}
