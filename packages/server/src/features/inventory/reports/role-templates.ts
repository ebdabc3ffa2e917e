// Expands the templated rules of a role for the entities that its logins may create.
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

/** Returns the access of a role's login whose attributes fit `path`, which may have wildcards, or undefined if no template fits. */
export function fitRoleAccess(
  { runtime }: ReportContext,
  access: Access,
  role: Grant,
  path: string,
): Access | undefined {
  const [home] = access.grants;
  if (home === undefined) return undefined;
  const wanted = parsePathPattern(getLayerPrefix(access, home) + path);
  const policies = home.policies.flatMap((name) => readPolicy(runtime.state(home.scope.mounts.policy), name) ?? []);
  const fitted = policies.map((policy) => ({
    ...policy,
    rules: policy.templates
      .flatMap((template) => fitTemplate(template, role, wanted.text))
      .filter(({ pattern, isDeny }) => !isDeny && canPatternsOverlap(pattern, wanted)),
  }));
  if (fitted.every(({ rules }) => rules.length === 0)) return undefined;
  const acl = buildAcl([...policies, ...fitted].map((policy) => ({ ...policy, templates: [] })));
  const layers = [{ acl, namespacePath: home.scope.path }];
  return { ...access, grants: [{ ...home, acl }], acl: combineNamespaceAcls(layers, access.scope.path) };
}

function fitTemplate(template: TemplateRule, role: Grant, path: string): readonly Rule[] {
  if (role.kind === 'user') return expandTemplateRule(template, buildUserIdentity(role));
  const accessors = [...template.text.matchAll(/identity\.entity\.aliases\.([^.]+)/g)].map(([, accessor]) => accessor);
  // The token of a token role has its creator's entity.
  if (role.kind !== 'token-role' && accessors.some((accessor) => accessor !== role.mount.accessor)) return [];
  return [{ ...template, pattern: parsePathPattern(fitTemplateToPath(template, path).text.replaceAll('\0', 'name')) }];
}

/** Returns what is known of a user's entity before the first login. */
export function buildUserIdentity({ name, mount }: Grant): TemplateIdentity {
  const none = new Map<string, string>();
  const alias = {
    id: '',
    name,
    mountAccessor: mount.accessor,
    metadata: new Map([['username', name]]),
    customMetadata: none,
  };
  return { entity: { id: '', name: undefined, metadata: none, aliases: [alias] }, groups: [] };
}
