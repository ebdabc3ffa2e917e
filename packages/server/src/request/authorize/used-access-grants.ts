import { isDeepStrictEqual } from 'node:util';
import type { Acl } from '@lockstep/policy/acl';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { type AclRequestPath, listEquivalentPathRules, listRequiredAclChecks } from '@lockstep/policy/policy-path';
import type { AccessGrant } from '../access-grants/access-grants.ts';
import { type Permissions, type PermissionSource, type Principal, resolvePermissions } from './authenticate.ts';
import { toTemplateIdentity } from '../caller-acl.ts';
import type { Scope } from '../scope.ts';

/**
 * Returns the access grants that add a policy with a rule for a request's path, or that change its rule through a
 * template.
 */
export function listUsedAccessGrants(
  runtime: PermissionSource,
  principal: Principal,
  scope: Scope,
  target: AclRequestPath,
): readonly AccessGrant[] {
  const { token } = principal;
  const { accessGrants: all = [] } = token;
  const resolve = (accessGrants: readonly AccessGrant[]): Permissions['grants'] =>
    resolvePermissions(runtime, { ...token, accessGrants }, scope)?.grants ?? [];
  const listRules = (layer: Acl, { path: namespacePath }: Scope): readonly unknown[] => {
    const combined = combineNamespaceAcls([{ acl: layer, namespacePath }], scope.path);
    return [
      ...listRequiredAclChecks(combined, target).flatMap(({ acl, path }) => acl.findEffectiveRule(path) ?? []),
      // Such a rule grants nothing, but it can override a denial or a constraint.
      ...listEquivalentPathRules(combined, target),
    ];
  };
  const standing = resolve([]);
  const matching = all.filter((one) =>
    resolve([one]).some(({ scope: level, policies, identity }, depth) => {
      const held = new Set(standing[depth]?.policies);
      const added = policies.filter((name) => !held.has(name));
      const acl = runtime.acls.compile(level.id, runtime.state(level.mounts.policy), added);
      return listRules(identity === undefined ? acl : acl.forIdentity(toTemplateIdentity(identity)), level).length > 0;
    }),
  );
  // Any policy can have a template with the name of a granted group.
  const [explained, actual] = [matching, all].map((some) => resolve(some).map((one) => listRules(one.acl, one.scope)));
  return isDeepStrictEqual(explained, actual) ? matching : all;
}
