import type { JsonObject } from '@lockstep/contract/json';
import type { Acl } from './acl.ts';
import type { ParameterValues } from './rule-constraints.ts';
import type { Rule } from './rule.ts';
import { capabilityNames } from './rule-body.ts';

/**
 * Formats an ACL for `sys/internal/ui/resultant-acl`. Glob paths omit their `*`. As in Vault, rules with `+` are
 * left out, unless `withWildcards` is set. They are then in `wildcard_paths`, as they were written.
 */
export function formatResultantAcl(acl: Acl, withWildcards = false): JsonObject {
  if (acl.capabilities('')[0] === 'root') return { root: true };
  const all = acl.rules();
  const rules = all.filter(({ pattern }) => pattern.segments === undefined);
  const wildcards = all.filter(({ pattern }) => withWildcards && pattern.segments !== undefined);
  const wildcardPaths = Object.fromEntries(wildcards.map((rule) => [rule.pattern.text, formatRule(rule)]));
  const byPath = (isPrefix: boolean): JsonObject =>
    Object.fromEntries(
      rules.filter(({ pattern }) => pattern.isPrefix === isPrefix).map((rule) => [rule.pattern.stem, formatRule(rule)]),
    );
  return {
    root: false,
    exact_paths: byPath(false),
    glob_paths: byPath(true),
    ...(withWildcards ? { wildcard_paths: wildcardPaths } : {}),
  };
}

function formatRule({ isDeny, capabilities, constraints }: Rule): JsonObject {
  const granted = capabilityNames.filter((name) => capabilities.has(name)).sort();
  return {
    capabilities: isDeny || granted.length === 0 ? ['deny'] : granted,
    ...(constraints === undefined || constraints.allowed.size === 0
      ? {}
      : { allowed_parameters: formatValues(constraints.allowed) }),
    ...(constraints === undefined || constraints.denied.size === 0
      ? {}
      : { denied_parameters: formatValues(constraints.denied) }),
    ...(constraints === undefined || constraints.required.length === 0
      ? {}
      : { required_parameters: constraints.required }),
  };
}

function formatValues(values: ParameterValues): JsonObject {
  return Object.fromEntries(values);
}
