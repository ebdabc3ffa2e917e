import type { Capability } from '@lockstep/contract/engine';
import type { Acl } from '@lockstep/policy/acl';
import { type AclRequestPath, listEquivalentPathRules, listRequiredAclChecks } from '@lockstep/policy/policy-path';
import type { Rule } from '@lockstep/policy/rule';

/**
 * Returns why an ACL cannot pass a capability on to a service, or undefined if it can.
 * A derived policy has no constraints, so a rule with constraints does not count.
 *
 * @param target - The need's `apiPath`. The server adds the path's other spellings.
 */
export function findNeedObstacle(
  acl: Acl,
  target: AclRequestPath,
  capability: Capability,
): 'not-allowed' | 'constrained' | undefined {
  const checks = listRequiredAclChecks(acl, target);
  const equivalents = listEquivalentPathRules(acl, target).map(({ rule }) => rule);
  const isGranted = checks.every((check) =>
    check.acl.capabilities(check.path).some((granted) => granted === capability || granted === 'root'),
  );
  if (!isGranted || equivalents.some(({ isDeny }) => isDeny)) return 'not-allowed';
  const rules = [...checks.map((check) => check.acl.findEffectiveRule(check.path)), ...equivalents];
  if (rules.some(hasConstraints)) return 'constrained';
  // An ACL of several namespaces has one effective rule for each.
  const given = { parameters: {}, wrapSeconds: undefined };
  return checks.every((check) => check.acl.allows(check.path, capability, given)) ? undefined : 'constrained';
}

/** Reports whether a `deny` rule applies to any spelling of a need's path. */
export function deniesNeed(acl: Acl, target: AclRequestPath): boolean {
  return (
    listRequiredAclChecks(acl, target).some((check) => check.acl.findEffectiveRule(check.path)?.isDeny === true) ||
    listEquivalentPathRules(acl, target).some(({ rule }) => rule.isDeny)
  );
}

/** Reports whether a rule limits parameters or requires wrapping. A list of event types does not count. */
export function hasConstraints(rule: Rule | undefined): boolean {
  if (rule?.constraints === undefined) return false;
  const { allowed, denied, required, minWrappingSeconds, maxWrappingSeconds } = rule.constraints;
  return allowed.size + denied.size + required.length + minWrappingSeconds + maxWrappingSeconds > 0;
}
