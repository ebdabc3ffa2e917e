// Decides who may send the request of an edge, with the real ACL and the checks that follow it in the pipeline.
import type { EdgeRequest } from '@lockstep/contract/engine-edges';
import { LockstepError } from '@lockstep/contract/errors';
import { defaultPolicyName, rootPolicyName } from '@lockstep/policy/built-in';
import { canPatternsOverlap, getTemplateBound } from '@lockstep/policy/pattern-overlap';
import { getEffectiveCapabilities, listEquivalentPathRules } from '@lockstep/policy/policy-path';
import { readPolicy } from '@lockstep/policy/read-policy';
import { matchesPath, parsePathPattern, type PathPattern, type Permissions, type Rule } from '@lockstep/policy/rule';
import type { EdgeContext, RequestEdge } from '../../../request/access-edges.ts';
import { findTarget } from '../../../request/nested-requests.ts';
import { canonicalizePath } from '../../../request/pipeline/1-resolve/canonicalize.ts';
import { findReservingPolicy } from '../../../request/pipeline/3-admit/derived-roles.ts';
import type { Scope } from '../../../request/scope.ts';
import { listLineage, type ReportContext } from './context.ts';
import { getLayerPrefix, listEffectiveRules, listRulesBelow } from './evaluate-use.ts';
import { listFolders } from './engine-objects.ts';
import { indexedRulesMax } from './limits.ts';
import { type Access, getPolicyKey, iteratePolicyNames } from './subjects.ts';
import { expandTemplateRule } from '@lockstep/policy/acl';
import { toTemplateIdentity } from '../../../request/caller-acl.ts';
import { type Candidate, readCandidates, resolveCandidateAccess } from './holders.ts';
import { listLoginTemplates } from './login-templates.ts';
import { buildUserIdentity } from './role-templates.ts';
import type { TemplateRule } from '@lockstep/policy/compile';
import { listMemberCandidates, listOwnGroupIds } from './access-rules.ts';

/** A path at which a client may send an edge's request. `*` stands for a name that the client chooses. */
export interface AllowedRequest {
  readonly path: string;
  readonly conditions: readonly string[];
}

/** Returns undefined if `access`, which is resolved in the request's namespace, does not allow the request. */
export function findAllowedRequest(
  context: ReportContext,
  access: Access,
  edge: RequestEdge,
): AllowedRequest | undefined {
  if (edge.accessRule !== undefined) {
    const { path, groupId } = edge.accessRule;
    if (!listOwnGroupIds(access).includes(groupId) || !context.visibility.showsPath(access.scope, path))
      return undefined;
    return { path: edge.from.name, conditions: [edge.condition ?? []].flat() };
  }
  const wanted = parsePathPattern(edge.from.name);
  const folder = wanted.stem.slice(0, wanted.firstWildcardAt);
  const samples = (Number.isFinite(wanted.firstWildcardAt) ? access.grants : []).flatMap((layer) => {
    const prefix = getLayerPrefix(access, layer);
    const full = parsePathPattern(prefix + wanted.text);
    return listRulesBelow(access, layer, folder)
      .filter((rule) => mayAllow(rule, edge.request) && canPatternsOverlap(rule.pattern, full))
      .map(({ pattern }) => intersect(full, pattern).slice(prefix.length));
  });
  for (const path of iterateSpellings(context, access, new Set([intersect(wanted, wanted), ...samples]))) {
    const conditions =
      context.visibility.showsPath(access.scope, path) || edge.kind === 'runs'
        ? checkRequest(context, access, edge, path)
        : undefined;
    if (conditions !== undefined) return { path, conditions };
  }
  return undefined;
}

/** Yields the paths, and then each other spelling that a rule grants and the route accepts, such as `role/Web` for `role/web`. */
function* iterateSpellings({ runtime }: ReportContext, access: Access, paths: ReadonlySet<string>): Generator<string> {
  yield* paths;
  const [path = ''] = paths;
  const canonicalize = (one: string): string | undefined => canonicalizePath(runtime, access.scope, one).canonicalPath;
  for (const layer of access.grants) {
    const prefix = getLayerPrefix(access, layer);
    for (const { pattern } of listRulesBelow(access, layer, path.slice(0, path.indexOf('/') + 1))) {
      if (!matchesPath(toLowerCase(pattern), (prefix + path).toLowerCase())) continue;
      const given = pattern.stem.split('/').map((segment) => (segment === '+' ? '' : segment));
      const segments = (prefix + path).split('/').map((one, at) => (given[at] ?? '') + one.slice(given[at]?.length));
      const variant = segments.join('/').slice(prefix.length);
      if (variant !== path && canonicalize(variant) === path.toLowerCase()) yield variant;
    }
  }
}

function toLowerCase(pattern: PathPattern): PathPattern {
  const text = pattern.text.toLowerCase();
  return text === pattern.text ? pattern : parsePathPattern(text);
}

/** Fills the wildcards of `wanted` with the segments of an overlapping rule. */
function intersect(wanted: PathPattern, rule: PathPattern): string {
  const given = rule.text.split('/').map((segment) => (segment === '+' ? '*' : segment));
  const fill = (segment: string, at: number): string =>
    segment === '+' ? given[at] || '*' : segment === '*' ? given.slice(at).join('/') || '*' : segment;
  return wanted.text.split('/').map(fill).join('/');
}

function checkRequest(
  context: ReportContext,
  access: Access,
  edge: RequestEdge,
  path: string,
): readonly string[] | undefined {
  const [{ runtime }, { scope, acl, grants }, { request }] = [context, access, edge];
  if (acl.capabilities(path).includes('deny')) return undefined;
  const target = canonicalizePath(runtime, scope, path);
  const granted: readonly string[] = getEffectiveCapabilities(acl, target);
  const has = (name: string): boolean => granted.includes(name) || granted.includes('root');
  const route = findTarget(runtime, scope, request.isRead ? 'read' : 'write', path)?.route;
  // A name that the client chooses may not exist yet.
  const mayCreate =
    (request.mayCreate === true || /[+*]/.test(edge.from.name)) &&
    (route?.exists !== undefined || route?.exposes === undefined);
  if (!has(request.isRead ? 'read' : 'update') && !(mayCreate && has('create'))) return undefined;
  if (!has('sudo') && (route?.needsSudo || needsSudo(context, access, edge, path))) return undefined;
  const own = grants
    .flatMap((layer) => listEffectiveRules(access, layer, target))
    .filter((rule) => mayAllow(rule, request));
  if (own.length > 0 && !own.some((rule) => allowsField(rule, request))) return undefined;
  const rules = [...own, ...listEquivalentPathRules(acl, target).map(({ rule }) => rule)];
  return [
    ...(edge.condition === undefined || canRead(context, access, request.conditionPath) ? [] : [edge.condition]),
    ...(rules.some(({ constraints }) => constraints !== undefined) ? ["the rule's constraints allow the request"] : []),
  ];
}

function needsSudo(context: ReportContext, access: Access, { request, ownerId }: RequestEdge, path: string): boolean {
  const { identity, groups = identity?.groups, lacksMfa } = access.grants.at(-1) ?? {};
  if (ownerId !== undefined) return lacksMfa === true || groups?.some(({ id }) => id === ownerId) !== true;
  // Only a token of the same namespace creates tokens without sudo.
  if (path.startsWith('auth/token/create') && access.grants[0]?.scope.id !== access.scope.id) return true;
  return request.needsSudo === true || isReserved(context, access, path);
}

/** Reports whether a path issues from a derived role whose policy `access` lacks. Such a request needs `sudo`. */
export function isReserved(
  { runtime }: ReportContext,
  { scope, grants: [home], tokenPolicies = [] }: Access,
  path: string,
): boolean {
  const target = /\/(?:service|hosts)-/i.test(path) ? findTarget(runtime, scope, 'write', path) : undefined;
  const policy = target && findReservingPolicy(runtime, scope, target, target.parameters);
  return policy !== undefined && (home?.scope.id !== scope.id || !tokenPolicies.includes(policy));
}

function canRead({ runtime }: ReportContext, { scope, acl }: Access, path: string | undefined): boolean {
  const granted = path === undefined ? [] : getEffectiveCapabilities(acl, canonicalizePath(runtime, scope, path));
  return granted.includes('read') || granted.includes('root');
}

function allowsField({ constraints }: Rule, { fields }: EdgeRequest): boolean {
  if (constraints === undefined || fields === undefined) return true;
  const { allowed, denied } = constraints;
  const isAllowed = (name: string): boolean => allowed.size === 0 || allowed.has('*') || allowed.has(name);
  return fields.some((name) => isAllowed(name) && denied.get(name)?.length !== 0 && !denied.has('*'));
}

function mayAllow({ capabilities }: IndexedRule['rule'], { isRead }: Pick<EdgeRequest, 'isRead'>): boolean {
  return isRead ? capabilities.has('read') : capabilities.has('update') || capabilities.has('create');
}

/** Lists the policies that may allow the request of an edge, by {@link getPolicyKey}. The value is false if only a template may. */
export async function listAllowingPolicies(
  context: ReportContext,
  { from, request }: RequestEdge,
): Promise<ReadonlyMap<string, boolean>> {
  const found = new Map<string, boolean>();
  for (const home of listLineage(context, from.scope)) {
    const wanted = parsePathPattern(from.scope.path.slice(home.path.length) + from.name);
    const { byFolder, byAncestor } = await context.graph.readOnce(readRuleIndex, home);
    const folders = listLiteralFolders(wanted);
    const below = Number.isFinite(wanted.firstWildcardAt) ? byAncestor.get(folders.at(-1) ?? '') : undefined;
    found.set(getPolicyKey(home, rootPolicyName), true);
    for (const rules of [below, ...folders.map((folder) => byFolder.get(folder))])
      for (const { key, rule, pattern, isPlain } of rules ?? []) {
        if (found.get(key) === true || !mayAllow(rule, request)) continue;
        await context.pace();
        if (canPatternsOverlap(toLowerCase(pattern), toLowerCase(wanted))) found.set(key, isPlain);
      }
  }
  return found;
}

/** Lists the candidates whose policies may allow the request of an edge, in groups. */
export async function listSenders(
  context: ReportContext,
  edge: RequestEdge,
): Promise<readonly (readonly Candidate[])[]> {
  const { scope, name } = edge.from;
  if (edge.accessRule !== undefined) return [await listMemberCandidates(context, scope, edge.accessRule.groupId)];
  const { byPolicy } = await readCandidates(context, scope);
  const wanted = parsePathPattern(scope.path + name);
  const groups: (readonly Candidate[])[] = [];
  for (const [policy, isPlain] of await listAllowingPolicies(context, edge)) {
    const holders = byPolicy.get(policy) ?? [];
    const index =
      isPlain || Number.isFinite(wanted.firstWildcardAt)
        ? undefined
        : await indexTemplates(context, scope, policy, holders);
    groups.push(
      ...(index === undefined ? [holders] : listLiteralFolders(wanted).map((folder) => index.get(folder) ?? [])),
    );
  }
  return groups;
}

const templateIndexes = new WeakMap<readonly Candidate[], ReadonlyMap<string, readonly Candidate[]>>();

/** Indexes a policy's holders by the folders of its expanded templates. Otherwise each user would be checked for each user's password. */
async function indexTemplates(
  context: ReportContext,
  scope: Scope,
  key: string,
  holders: readonly Candidate[],
): Promise<ReadonlyMap<string, readonly Candidate[]>> {
  const cached = templateIndexes.get(holders);
  if (cached !== undefined) return cached;
  const index = new Map<string, Candidate[]>();
  let size = 0;
  for (const holder of holders) {
    await context.pace();
    const access = resolveCandidateAccess(context, holder, scope);
    const layer = access?.grants.find((one) => key.startsWith(getPolicyKey(one.scope, '')));
    const role = holder.node?.kind === 'role' ? holder.role : undefined;
    const identity = layer?.identity ? toTemplateIdentity(layer.identity) : role && buildUserIdentity(role);
    if (access === undefined || layer === undefined || (identity ?? holder.group) === undefined) continue;
    const policy = readPolicy(
      context.runtime.state(layer.scope.mounts.policy),
      key.slice(getPolicyKey(layer.scope, '').length),
    );
    const expand = (template: TemplateRule): readonly Pick<Rule, 'pattern'>[] =>
      identity !== undefined && (role === undefined || role.kind === 'user')
        ? expandTemplateRule(template, identity)
        : [{ pattern: getTemplateBound(template) }];
    const ofLogin = (await listLoginTemplates(context, access, role)).get(key) ?? [];
    const patterns = (policy?.templates ?? []).flatMap(expand).map(({ pattern }) => pattern);
    for (const pattern of [...patterns, ...ofLogin.map(getTemplateBound)]) {
      if (++size > indexedRulesMax)
        throw new LockstepError('too-large', 'the policies have too many templates to index');
      const folder = layer.scope.path.toLowerCase() + listLiteralFolders(pattern).at(-1);
      if (index.get(folder)?.push(holder) === undefined) index.set(folder, [holder]);
    }
  }
  templateIndexes.set(holders, index);
  return index;
}

interface IndexedRule {
  readonly key: string;
  readonly isPlain: boolean;
  readonly rule: Pick<Permissions, 'capabilities'>;
  readonly pattern: PathPattern;
}

/** Lists the folders above a pattern's first wildcard, starting with the empty one. An exact path counts as a folder. */
function listLiteralFolders({ stem, firstWildcardAt }: PathPattern): readonly string[] {
  return ['', ...listFolders(`${stem}/`.slice(0, firstWildcardAt).toLowerCase())];
}

/** Indexes a namespace's rules by their innermost literal folder, and by each folder above it. */
async function readRuleIndex(
  context: EdgeContext,
  scope: Scope,
): Promise<Record<'byFolder' | 'byAncestor', ReadonlyMap<string, readonly IndexedRule[]>>> {
  const index = { byFolder: new Map<string, IndexedRule[]>(), byAncestor: new Map<string, IndexedRule[]>() };
  const names = new Set([defaultPolicyName]);
  for await (const name of iteratePolicyNames(context, scope)) names.add(name);
  let size = 0;
  for (const name of names) {
    const { rules = [], templates = [] } = readPolicy(context.runtime.state(scope.mounts.policy), name) ?? {};
    for (const rule of [...rules, ...templates.map((one) => ({ ...one, pattern: getTemplateBound(one) }))]) {
      await context.pace();
      const entry = {
        key: getPolicyKey(scope, name),
        isPlain: !('template' in rule),
        rule: { capabilities: rule.capabilities },
        pattern: rule.pattern,
      };
      const folders = listLiteralFolders(rule.pattern);
      size += folders.length;
      if (size > indexedRulesMax) throw new LockstepError('too-large', 'the policies have too many rules to index');
      for (const folder of folders) {
        const map = folder === folders.at(-1) ? index.byFolder : index.byAncestor;
        if (map.get(folder)?.push(entry) === undefined) map.set(folder, [entry]);
      }
    }
  }
  return index;
}
