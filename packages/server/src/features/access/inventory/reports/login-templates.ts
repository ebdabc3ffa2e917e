// Finds the templated rules of an entity that its next login can complete.
import type { Group } from '@lockstep/auth/identity/facts.generated';
import { groupPrefix } from '@lockstep/auth/identity/keys';
import { listDirectGroups, readAlias, readGroup, toMetadataMap } from '@lockstep/auth/identity/read-identity';
import type { TemplateGroup, TemplateIdentity } from '@lockstep/contract/identity-template';
import { expandTemplateRule } from '@lockstep/policy/acl';
import type { TemplateRule } from '@lockstep/policy/compile';
import { readPolicy } from '@lockstep/policy/read-policy';
import type { EdgeContext } from '../../../../request/access-edges.ts';
import { toTemplateIdentity } from '../../../../request/caller-acl.ts';
import { readScope, type Scope } from '../../../../request/scope.ts';
import type { ReportContext } from './context.ts';
import { type Access, getPolicyKey, iterateRecords } from './subjects.ts';

/** By {@link getPolicyKey}. Only the values that the login chooses are still placeholders. */
export type LoginTemplates = ReadonlyMap<string, readonly TemplateRule[]>;

/**
 * Lists the rules that lack a value which a login can supply: an alias's metadata, an external group, or the alias of
 * an entity that has none yet. A value that exists is taken as final.
 */
export async function listLoginTemplates(context: ReportContext, { grants }: Access): Promise<LoginTemplates> {
  const found = new Map<string, TemplateRule[]>();
  for (const { scope, policies, identity, lacksMfa } of grants) {
    if (lacksMfa === true || identity === undefined) continue;
    for (const name of policies)
      for (const rule of readPolicy(context.runtime.state(scope.mounts.policy), name)?.templates ?? []) {
        if (rule.isDeny || !/identity\.(?:entity\.aliases|groups)\./.test(rule.text) || isOwnPasswordRule(rule))
          continue;
        await context.pace();
        const completed = await completeRule(context, scope, rule, toTemplateIdentity(identity));
        const key = getPolicyKey(scope, name);
        if (completed && found.get(key)?.push(completed) === undefined) found.set(key, [completed]);
      }
  }
  return found;
}

/** Returns undefined if the identity has all values of the rule, or lacks one that no login supplies. */
async function completeRule(
  { graph }: ReportContext,
  scope: Scope,
  rule: TemplateRule,
  identity: TemplateIdentity,
): Promise<TemplateRule | undefined> {
  if (expandTemplateRule(rule, identity).length > 0) return undefined;
  // The aliases of an ancestor's entity decide its groups, but are no values of this namespace.
  const accessors = (identity.forDenyRules ?? identity).entity?.aliases.map((alias) => alias.mountAccessor) ?? [];
  const mayLogIn = (accessor: string): boolean => accessors.length === 0 || accessors.includes(accessor);
  const attributes = [...rule.text.matchAll(/\{\{\s*identity\.(.*?)\}\}/gs)].map(([, name = '']) => name.trim());
  const groups = [...identity.groups];
  for (const attribute of attributes) {
    const key = /^groups\.((?:ids|names)\..+?)\.(?:id|name|metadata\..+)$/.exec(attribute)?.[1];
    const added = key === undefined ? undefined : (await graph.readOnce(readLoginGroups, scope)).get(key);
    if (added && [...added.accessors].some(mayLogIn)) groups.push(added);
  }
  const isChosen = (attribute: string): boolean => {
    const [, accessor, field] = /^entity\.aliases\.([^.]+)\.([^.]+)/.exec(attribute) ?? [];
    if (accessor === undefined || identity.forDenyRules !== undefined) return false;
    return accessors.length === 0 || (field === 'metadata' && accessors.includes(accessor));
  };
  const next = { ...identity, groups };
  const names = attributes.values();
  const parts = rule.template.map((part) => {
    const isOpen = typeof part !== 'string' && isChosen(names.next().value ?? '') && part(next) === undefined;
    return isOpen ? chosenValue : part;
  });
  if (expandTemplateRule({ ...rule, template: parts }, next).length === 0) return undefined;
  return {
    ...rule,
    template: parts.map((part) => (typeof part === 'string' || part === chosenValue ? part : (part(next) ?? ''))),
  };
}

/** An entity for which this rule selects a user already logs in as that user. */
const isOwnPasswordRule = ({ text }: TemplateRule): boolean =>
  /^auth\/[^{]+\/users\/\{\{\s*identity\.entity\.aliases\.[^.]+\.name\s*\}\}\/password$/.test(text);

const chosenValue = (): string => 'name';

/** An external group, or a group that contains one. */
interface LoginGroup extends TemplateGroup {
  /** The auth mounts whose logins can join it. */
  readonly accessors: Set<string>;
}

/** Returns the groups by `ids.ID` and by `names.NAME`, as a placeholder selects them. */
async function readLoginGroups(context: EdgeContext, scope: Scope): Promise<ReadonlyMap<string, LoginGroup>> {
  const state = context.runtime.state(scope.mounts.identity);
  const found = new Map<string, LoginGroup>();
  const pending: (readonly [memberId: string, accessor: string])[] = [];
  const add = ({ id, name, metadata }: Group, accessor: string): void => {
    const group = found.get(`ids.${id}`) ?? { id, name, metadata: toMetadataMap(metadata), accessors: new Set() };
    if (!group.accessors.has(accessor)) pending.push([id, accessor]);
    group.accessors.add(accessor);
    found.set(`ids.${id}`, group).set(`names.${name}`, group);
  };
  for (const ancestor of scope.ancestors)
    for (const { id, accessors } of (
      await context.readOnce(readLoginGroups, readScope(context.runtime, ancestor))
    ).values())
      for (const accessor of accessors) pending.push([id, accessor]);
  for await (const group of iterateRecords(context, scope.mounts.identity, groupPrefix, (id) => readGroup(state, id))) {
    const alias = group.aliasId === '' ? undefined : readAlias(state, group.aliasId);
    if (alias !== undefined) add(group, alias.mountAccessor);
  }
  // The loop also visits the entries that it adds.
  for (const [id, accessor] of pending) {
    await context.pace();
    for (const parent of listDirectGroups(state, id)) add(parent, accessor);
  }
  return found;
}
