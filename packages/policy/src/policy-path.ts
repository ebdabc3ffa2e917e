import type { Acl } from './acl.ts';

/** A request's path as policies see it. The path of a list ends in a slash. */
export interface PolicyPath {
  /** The request path, with each path parameter in the form that the handler receives. */
  readonly path: string;
  /** The lower-case form that all spellings of the path share. Undefined if the route has only one spelling. */
  readonly canonicalPath?: string | undefined;
}

export interface PathCheck {
  readonly acl: Acl;
  readonly path: string;
}

/**
 * Returns the checks that a request must all pass. The second compares the canonical path with the rules in lower case,
 * so a rule in another spelling can restrict access but cannot grant it alone.
 */
export function listPathChecks(acl: Acl, { path, canonicalPath }: PolicyPath): readonly [PathCheck, ...PathCheck[]] {
  if (canonicalPath === undefined) return [{ acl, path }];
  const canonical = { acl: acl.inLowerCase(), path: canonicalPath };
  return canonical.acl.findEffectiveRule(canonicalPath) === undefined ? [{ acl, path }] : [{ acl, path }, canonical];
}

/** Returns the capabilities that pass every check, in the form of `Acl.capabilities`. */
export function getEffectiveCapabilities(acl: Acl, target: PolicyPath): ReturnType<Acl['capabilities']> {
  const granted = listPathChecks(acl, target)
    .map((check) => check.acl.capabilities(check.path))
    .reduce((some, others) => some.filter((name) => others.includes(name)));
  return granted.length === 0 ? ['deny'] : granted;
}
