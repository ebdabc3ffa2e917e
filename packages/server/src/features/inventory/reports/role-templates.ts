// Expands the templated rules of a role or group for its future entities.
import { entityPrefix } from '@lockstep/auth/identity/keys';
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { buildAcl, expandTemplateRule } from '@lockstep/policy/acl';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import type { TemplateRule } from '@lockstep/policy/compile';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { canPatternsOverlap, fitTemplateToPath } from '@lockstep/policy/pattern-overlap';
import { readPolicy } from '@lockstep/policy/read-policy';
import { parsePathPattern, type Rule } from '@lockstep/policy/rule';
import type { EdgeContext } from '../../../request/access-edges.ts';
import type { Scope } from '../../../request/scope.ts';
import type { Grant } from '../grants.ts';
import type { ReportContext } from './context.ts';
import { getLayerPrefix } from './evaluate-use.ts';
import { type Access, getPolicyKey, iterateRecords } from './subjects.ts';

/**
 * Returns the access of an entity whose attributes fit `path`, which may have wildcards, or undefined if no template fits.
 *
 * @param role - Undefined for a member of a group.
 */
export function fitRoleAccess(
  context: ReportContext,
  access: Access,
  role: Grant | undefined,
  path: string,
): Access | undefined {
  return fitAccess(context, access, path, (_key, templates, wanted) =>
    templates.flatMap((one) => fitRoleTemplate(one, role, wanted)),
  );
}

/** Like {@link fitRoleAccess}. `fit` returns the rules of a policy, which it receives by {@link getPolicyKey}. */
export function fitAccess(
  { runtime }: ReportContext,
  access: Access,
  path: string,
  fit: (key: string, templates: readonly TemplateRule[], path: string) => readonly Rule[],
): Access | undefined {
  const grants = access.grants.map((layer) => {
    if (layer.lacksMfa === true) return layer;
    const wanted = parsePathPattern(getLayerPrefix(access, layer) + path);
    const policies = layer.policies.flatMap((name) => {
      const policy = readPolicy(runtime.state(layer.scope.mounts.policy), name);
      if (policy === undefined) return [];
      const rules = fit(getPolicyKey(layer.scope, name), policy.templates, wanted.text);
      return { policy, rules: rules.filter(({ pattern, isDeny }) => !isDeny && canPatternsOverlap(pattern, wanted)) };
    });
    if (policies.every(({ rules }) => rules.length === 0)) return layer;
    const fitted = policies.flatMap(({ policy, rules }) => [policy, { ...policy, rules }]);
    return { ...layer, acl: buildAcl(fitted.map((policy) => ({ ...policy, templates: [] }))) };
  });
  if (grants.every((layer, at) => layer === access.grants[at])) return undefined;
  const layers = grants.map(({ acl, scope }) => ({ acl, namespacePath: scope.path }));
  return { ...access, grants, acl: combineNamespaceAcls(layers, access.scope.path) };
}

/** A member for whom this rule selects a user already logs in as that user. */
export const isOwnPasswordRule = ({ text }: TemplateRule): boolean =>
  /^auth\/[^{]+\/users\/\{\{\s*identity\.entity\.aliases\.[^.]+\.name\s*\}\}\/password$/.test(text);

export function fitRoleTemplate(template: TemplateRule, role: Grant | undefined, path: string): readonly Rule[] {
  if (role?.kind === 'user') return expandTemplateRule(template, buildUserIdentity(role));
  return role === undefined && isOwnPasswordRule(template) ? [] : [fitTemplate(template, path)];
}

/** Fills the placeholders of a rule with the segments of `path`. */
export function fitTemplate(template: TemplateRule, path: string): Rule {
  return { ...template, pattern: parsePathPattern(fitTemplateToPath(template, path).text.replaceAll('\0', 'name')) };
}

/** Returns `A B` for the accessors of each two auth mounts on which one entity has aliases. */
export async function readMountLookups(context: EdgeContext, { mounts }: Scope): Promise<ReadonlySet<string>> {
  const [state, pairs] = [context.runtime.state(mounts.identity), new Set<string>()];
  for await (const { aliasIds } of iterateRecords(context, mounts.identity, entityPrefix, (id) =>
    readEntity(state, id),
  )) {
    const accessors = aliasIds.length < 2 ? [] : aliasIds.map((id) => readAlias(state, id)?.mountAccessor);
    for (const one of accessors) for (const other of accessors) pairs.add(`${one} ${other}`);
  }
  return pairs;
}

/** Returns what is known of a user's entity before the first login. */
export function buildUserIdentity({ name, mount }: Grant): TemplateIdentity {
  const generated = '<generated>';
  const none = new Map<string, string>();
  const alias = {
    id: generated,
    name,
    mountAccessor: mount.accessor,
    metadata: new Map([['username', name]]),
    customMetadata: none,
  };
  return { entity: { id: generated, name: generated, metadata: none, aliases: [alias] }, groups: [] };
}
