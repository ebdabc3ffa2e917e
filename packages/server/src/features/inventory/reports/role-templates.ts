// Expands the templated rules of a role or group for its future entities.
import { buildAcl, expandTemplateRule } from '@lockstep/policy/acl';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import type { TemplateRule } from '@lockstep/policy/compile';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { canPatternsOverlap, fitTemplateToPath } from '@lockstep/policy/pattern-overlap';
import { readPolicy } from '@lockstep/policy/read-policy';
import { parsePathPattern, type Rule } from '@lockstep/policy/rule';
import type { Grant } from '../grants.ts';
import type { ReportContext } from './context.ts';
import { getLayerPrefix } from './evaluate-use.ts';
import type { Access } from './subjects.ts';

/**
 * Returns the access of an entity whose attributes fit `path`, which may have wildcards, or undefined if no template fits.
 *
 * @param role - Undefined for a member of a group.
 */
export function fitRoleAccess(
  { runtime }: ReportContext,
  access: Access,
  role: Grant | undefined,
  path: string,
): Access | undefined {
  const grants = access.grants.map((layer) => {
    if (layer.lacksMfa === true) return layer;
    const wanted = parsePathPattern(getLayerPrefix(access, layer) + path);
    const policies = layer.policies.flatMap((name) => readPolicy(runtime.state(layer.scope.mounts.policy), name) ?? []);
    const fitted = policies.map((policy) => ({
      ...policy,
      rules: policy.templates
        .flatMap((template) => fitTemplate(template, role, wanted.text))
        .filter(({ pattern, isDeny }) => !isDeny && canPatternsOverlap(pattern, wanted)),
    }));
    if (fitted.every(({ rules }) => rules.length === 0)) return layer;
    return { ...layer, acl: buildAcl([...policies, ...fitted].map((policy) => ({ ...policy, templates: [] }))) };
  });
  if (grants.every((layer, at) => layer === access.grants[at])) return undefined;
  const layers = grants.map(({ acl, scope }) => ({ acl, namespacePath: scope.path }));
  return { ...access, grants, acl: combineNamespaceAcls(layers, access.scope.path) };
}

/** A member for whom this rule selects a user already logs in as that user. */
const ownPasswordRule = /^auth\/[^{]+\/users\/\{\{\s*identity\.entity\.aliases\.[^.]+\.name\s*\}\}\/password$/;

function fitTemplate(template: TemplateRule, role: Grant | undefined, path: string): readonly Rule[] {
  if (role === undefined && ownPasswordRule.test(template.text)) return [];
  if (role?.kind === 'user') return expandTemplateRule(template, buildUserIdentity(role));
  const accessors = [...template.text.matchAll(/identity\.entity\.aliases\.([^.]+)/g)].map(([, accessor]) => accessor);
  // The token of a token role has its creator's entity.
  if (role && role.kind !== 'token-role' && accessors.some((accessor) => accessor !== role.mount.accessor)) return [];
  return [{ ...template, pattern: parsePathPattern(fitTemplateToPath(template, path).text.replaceAll('\0', 'name')) }];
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
