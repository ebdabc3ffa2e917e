// Evaluates recorded uses with the real ACL. Their parameters are not recorded, so constraints are compared and not
// checked.
import type { Capability, Operation } from '@lockstep/contract/engine';
import { expandTemplateRule } from '@lockstep/policy/acl';
import type { CompiledPolicy } from '@lockstep/policy/compile';
import { buildSamplePath } from '@lockstep/policy/pattern-overlap';
import {
  type AclRequestPath,
  getEffectiveCapabilities,
  listEquivalentPathRules,
  listRequiredAclChecks,
} from '@lockstep/policy/policy-path';
import { readPolicy } from '@lockstep/policy/read-policy';
import { canMatchUnderPrefix, type Rule } from '@lockstep/policy/rule';
import { formatRuleAsHcl } from '@lockstep/policy/rule-text';
import { toTemplateIdentity } from '../../../../request/caller-acl.ts';
import { canonicalizePath, canonicalizeRequestTarget } from '../../../../request/routing/canonicalize.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../../request/scope.ts';
import type { ReportContext } from './context.ts';
import type { Use } from './recorded-uses.ts';
import type { Access } from './subjects.ts';

/** Maximum number of resolved routes that a report caches. */
const cachedTargetsMax = 20_000;

/** A request that was recorded, or that a service depends on. */
export type EvaluatedUse = Pick<Use, 'scope' | 'path' | 'aclPath' | 'capability' | 'usedSudo' | 'isMerged'>;

/** Why a use that works with one set of permissions fails, or might fail, with another. */
export interface Loss {
  readonly isCertain: boolean;
  readonly reason: string;
}

/** Returns undefined if the use works with `after`, or did not work with `before` either. */
export function findLoss(
  context: ReportContext,
  use: EvaluatedUse,
  before: Access | undefined,
  after: Access | undefined,
): Loss | undefined {
  if (before === undefined) return undefined;
  if (after === undefined) return { isCertain: true, reason: 'its entity is deleted, disabled or over a limit' };
  const losses = listNeededCapabilities(use).flatMap(
    (capability) =>
      (use.isMerged
        ? findFolderLoss(use.path, capability, before, after)
        : findPathLoss(resolveUseTarget(context, use), capability, before, after)) ?? [],
  );
  return losses.find(({ isCertain }) => isCertain) ?? losses[0];
}

/**
 * Lists the capabilities needed to repeat a use. Repeating a `create` needs `update`, and an event also needs `list`.
 */
export function listNeededCapabilities({ capability, usedSudo }: EvaluatedUse): readonly Capability[] {
  if (capability === 'login') return [];
  const needed: Capability[] = [capability];
  if (capability === 'create') needed.push('update');
  if (capability === 'subscribe') needed.push('list');
  if (usedSudo) needed.push('sudo');
  return needed;
}

function findPathLoss(target: AclRequestPath, capability: Capability, before: Access, after: Access): Loss | undefined {
  const allows = ({ acl }: Access): boolean => getEffectiveCapabilities(acl, target).includes(capability);
  if (!allows(after))
    return allows(before) ? { isCertain: true, reason: `its policies no longer allow ${capability}` } : undefined;
  const constraints = describeConstraints(after, target, capability);
  if (constraints !== '' && constraints !== describeConstraints(before, target, capability) && allows(before))
    return { isCertain: false, reason: 'the constraints change, and parameters are not recorded' };
  const isSubscription = target.path.startsWith('sys/events/subscribe/');
  return isSubscription && hasLostEventRule(before, after)
    ? { isCertain: false, reason: 'a rule for its events changes' }
    : undefined;
}

function describeConstraints(access: Access, target: AclRequestPath, capability: Capability): string {
  const rules = [
    ...access.grants.flatMap((grant) => listEffectiveRules(access, grant, target)),
    ...listEquivalentPathRules(access.acl, target).map(({ rule }) => rule),
  ].filter(({ capabilities }) => capabilities.has(capability));
  if (rules.every(({ constraints }) => constraints === undefined)) return '';
  return rules.map(({ constraints }) => formatRuleAsHcl('', { capabilities: [], constraints })).join();
}

function findFolderLoss(folder: string, capability: Capability, before: Access, after: Access): Loss | undefined {
  const had = describeRulesBelow(before, folder, capability);
  const has = describeRulesBelow(after, folder, capability);
  const grants = (rule: Rule): boolean => rule.capabilities.has(capability);
  const hasLostGrant = [...had].some(([text, rule]) => grants(rule) && !has.has(text));
  const hasNewRestriction = [...has].some(
    ([text, rule]) => !had.has(text) && (!grants(rule) || rule.constraints !== undefined),
  );
  return hasLostGrant || hasNewRestriction
    ? { isCertain: false, reason: 'a rule changes for some of these paths' }
    : undefined;
}

/**
 * Reports whether `after` removes or overrides a `subscribe` rule.
 * A subscriber needs those rules for future events too.
 */
function hasLostEventRule(before: Access, after: Access): boolean {
  const allows = ({ acl }: Access, path: string): boolean => acl.capabilities(path).includes('subscribe');
  if (listSamplePaths(after, '').some((path) => allows(before, path) && !allows(after, path))) return true;
  const kept = describeRulesBelow(after, '', 'subscribe');
  return [...describeRulesBelow(before, '', 'subscribe')].some(
    ([text, rule]) => rule.capabilities.has('subscribe') && !kept.has(text),
  );
}

/** Returns the rules that apply below a folder. Two rules have the same key if they are equivalent for `capability`. */
function describeRulesBelow(access: Access, folder: string, capability: Capability): ReadonlyMap<string, Rule> {
  const describe = (grant: Layer, { pattern, capabilities, isDeny, constraints }: Rule): string =>
    formatRuleAsHcl(`${grant.scope.id} ${pattern.text} ${isDeny}`, {
      capabilities: capabilities.has(capability) ? [capability] : [],
      constraints,
    });
  return new Map(
    access.grants.flatMap((grant) =>
      listRulesBelow(access, grant, folder).map((rule) => [describe(grant, rule), rule]),
    ),
  );
}

/** The part of an {@link Access} that one namespace's policies give. */
export type Layer = Access['grants'][number];

/**
 * Returns the path of the accessed namespace relative to the layer's, which prefixes the paths in the layer's policies.
 */
export function getLayerPrefix({ scope }: Access, layer: Pick<Layer, 'scope'>): string {
  return scope.path.slice(layer.scope.path.length);
}

const mergedRules = new WeakMap<Layer['acl'], readonly Rule[]>();

/** Returns a path below `folder` for each rule that applies there. */
export function listSamplePaths(access: Access, folder: string): readonly string[] {
  return access.grants.flatMap((layer) => {
    const prefix = getLayerPrefix(access, layer);
    const rules = listRulesBelow(access, layer, folder);
    return rules.map(({ pattern }) => buildSamplePath(pattern, prefix + folder).slice(prefix.length));
  });
}

export function listRulesBelow(access: Access, layer: Layer, folder: string): readonly Rule[] {
  const prefix = getLayerPrefix(access, layer) + folder;
  const rules = mergedRules.get(layer.acl) ?? layer.acl.rules();
  mergedRules.set(layer.acl, rules);
  return rules.filter(({ pattern }) => canMatchUnderPrefix(pattern, prefix));
}

/** Returns the merged rules of one layer that decide a path and its canonical spelling. */
export function listEffectiveRules(access: Access, layer: Layer, target: AclRequestPath): readonly Rule[] {
  const prefix = getLayerPrefix(access, layer);
  const canonicalPath = target.canonicalPath && prefix.toLowerCase() + target.canonicalPath;
  return listRequiredAclChecks(layer.acl, { path: prefix + target.path, canonicalPath }).flatMap(
    ({ acl, path }) => acl.findEffectiveRule(path) ?? [],
  );
}

/** A rule of a policy. */
export interface SourceRule {
  readonly scope: Scope;
  readonly policy: string;
  /** The path as written, which for a template differs from the rule's pattern. */
  readonly text: string;
  readonly rule: Rule;
}

/** Returns the rules that allow a use. For a merged use, returns every rule that may have allowed it. */
export function listDecidingRules(
  context: ReportContext,
  access: Access | undefined,
  use: EvaluatedUse,
): readonly SourceRule[] {
  const needed = listNeededCapabilities(use);
  if (access === undefined || needed.length === 0) return [];
  const grants = ({ capabilities }: Rule): boolean => needed.some((name) => capabilities.has(name));
  return access.grants.flatMap((layer) => {
    const merged = use.isMerged
      ? listRulesBelow(access, layer, use.path)
      : listEffectiveRules(access, layer, resolveUseTarget(context, use));
    return listSourceRules(context, layer, merged.filter(grants)).filter(({ rule }) => grants(rule));
  });
}

const rulesByPath = new WeakMap<CompiledPolicy, ReadonlyMap<string, readonly Rule[]>>();

/** Returns the rules of a layer's policies from which the ACL has merged `merged`. */
export function listSourceRules(
  { runtime }: ReportContext,
  layer: Layer,
  merged: readonly Rule[],
): readonly SourceRule[] {
  const { scope } = layer;
  const paths = new Set(merged.map(({ pattern }) => pattern.text.toLowerCase()));
  if (paths.size === 0) return [];
  const identity = layer.identity && toTemplateIdentity(layer.identity);
  return layer.policies.flatMap((name) => {
    const policy = readPolicy(runtime.state(scope.mounts.policy), name);
    if (policy === undefined) return [];
    const index = rulesByPath.get(policy) ?? Map.groupBy(policy.rules, ({ pattern }) => pattern.text.toLowerCase());
    rulesByPath.set(policy, index);
    const plain = [...paths]
      .flatMap((path) => index.get(path) ?? [])
      .map((rule) => ({ text: rule.pattern.text, rule }));
    const expanded = policy.templates.flatMap((template) =>
      (identity === undefined ? [] : expandTemplateRule(template, identity))
        .filter(({ pattern }) => paths.has(pattern.text.toLowerCase()))
        .map((rule) => ({ text: template.text, rule })),
    );
    return [...plain, ...expanded].map(({ text, rule }) => ({ scope, policy: name, text, rule }));
  });
}

export function resolveUseTarget(context: ReportContext, use: EvaluatedUse): AclRequestPath {
  const key = `${use.scope.id} ${use.capability} ${use.aclPath}`;
  const target = context.targets.get(key) ?? resolveTarget(context, use);
  if (context.targets.size >= cachedTargetsMax) context.targets.clear();
  context.targets.set(key, target);
  return target;
}

const operations: readonly Operation[] = ['read', 'patch', 'delete', 'list', 'scan'];

function resolveTarget({ runtime }: ReportContext, { scope, capability, aclPath }: EvaluatedUse): AclRequestPath {
  if (capability === 'subscribe') return { path: aclPath };
  const operation = operations.find((name) => name === capability) ?? 'write';
  const request = { operation, path: aclPath.replace(/\/$/, '') };
  const mount = resolveMount(runtime, scope, operation, request.path);
  const found = mount?.routes.find(operation, mount.relativePath);
  return mount !== undefined && found?.kind === 'found'
    ? canonicalizeRequestTarget(request, mount.view.path, found.match)
    : canonicalizePath(runtime, scope, aclPath);
}
