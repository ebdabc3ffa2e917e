import type { Acl } from './acl.ts';

/** A request's path as policies see it. The path of a list ends in a slash. */
export interface AclRequestPath {
  /** The request path, with each path parameter in the form that the handler receives. */
  readonly path: string;
  /**
   * The normalized, lower-case path, for routes that treat several paths as equivalent (such as `role/Web` and
   * `role/web`). Otherwise undefined.
   */
  readonly canonicalPath?: string | undefined;
}

export interface AclPathCheck {
  readonly acl: Acl;
  readonly path: string;
}

/**
 * Returns the ACL checks that a request must pass. The path is always checked as the client sent it. Its lower-case
 * form is also checked if any rule matches that form case-insensitively. For example, a rule for `role/Web` can
 * restrict `role/web` but cannot grant access to it.
 */
export function listRequiredAclChecks(
  acl: Acl,
  { path, canonicalPath }: AclRequestPath,
): readonly [AclPathCheck, ...AclPathCheck[]] {
  if (canonicalPath === undefined) return [{ acl, path }];
  const canonical = { acl: acl.inLowerCase(), path: canonicalPath };
  return canonical.acl.findEffectiveRule(canonicalPath) === undefined ? [{ acl, path }] : [{ acl, path }, canonical];
}

/**
 * Returns the capabilities granted on both the request path and its canonical form, or `['deny']` if there are none.
 */
export function getEffectiveCapabilities(acl: Acl, target: AclRequestPath): ReturnType<Acl['capabilities']> {
  const granted = listRequiredAclChecks(acl, target)
    .map((check) => check.acl.capabilities(check.path))
    .reduce((some, others) => some.filter((name) => others.includes(name)));
  return granted.length === 0 ? ['deny'] : granted;
}
