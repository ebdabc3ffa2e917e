// On a KV version 2 mount, the secret `kv/admin` has the paths `kv/data/admin`, `kv/metadata/admin` and so on. A rule
// for `kv/admin` itself is "unprefixed". It matches no request, so Vault ignores it. Here it grants nothing either, but
// a `deny` takes effect, because its author can mean nothing else.
import type { ClusterView, VersionedMount } from '@lockstep/contract/cluster-view';
import { unprefixedRuleWarningPrefix } from '@lockstep/contract/policy-name';
import type { CompiledPolicy } from './compile.ts';
import { quoteTruncated } from './hcl.ts';
import { rulesPerWarningMax } from './limits.ts';
import { canPatternsOverlap, getTemplateBound } from './pattern-overlap.ts';
import { comparePatterns, type PathPattern, parsePathPattern, type Rule } from './rule.ts';

/** The members of `Acl` that find rules. */
interface RuleLookup {
  readonly findEffectiveRule: (path: string) => Rule | undefined;
  readonly findRulesOfEquivalentPath: (path: string, requestedPath: string) => readonly Rule[];
}

/**
 * Implements `Acl.findUnprefixedDenial` for the policies of one namespace. The rule has the priority that it would have
 * with the prefix, so a more specific grant still wins.
 *
 * @param path - The request's path, such as `kv/data/admin`.
 */
export function findUnprefixedDenial(
  acl: RuleLookup,
  path: string,
  { mountPath, patterns }: VersionedMount,
): Rule | undefined {
  const prefixEnd = path.indexOf('/', mountPath.length);
  const name = path.slice(prefixEnd + 1);
  if (prefixEnd === -1 || name === '') return undefined;
  const unprefixed = mountPath + name;
  const rule = acl.findEffectiveRule(unprefixed);
  if (rule?.isDeny !== true) return undefined;
  // A rule that does not name the mount, such as `+/config/*`, is meant for other mounts or namespaces.
  const segments = rule.pattern.text.split('/');
  const mountDepth = mountPath.split('/').length - 1;
  if (segments[mountDepth - 1] === '+') return undefined;
  // A rule such as `kv/+/admin` or `kv/config` is meant for the routes that it matches, not for a secret.
  const rest = name.replace(/^[^/]*/, '');
  const matchesRoute = patterns.some((pattern) => {
    const routePath = mountPath + pattern.replace('/*', () => rest);
    return !acl.findRulesOfEquivalentPath(unprefixed, routePath).some(({ isDeny }) => isDeny);
  });
  if (matchesRoute) return undefined;
  const prefixed = parsePathPattern(
    segments.toSpliced(mountDepth, 0, path.slice(mountPath.length, prefixEnd)).join('/'),
  );
  const granted = acl.findEffectiveRule(path);
  return granted !== undefined && comparePatterns(granted.pattern, prefixed) > 0 ? undefined : rule;
}

/**
 * Returns a warning if a policy has unprefixed rules. It omits a rule that the policy repeats with `data/`, as one does
 * that was written for both versions.
 */
export function findUnprefixedRuleWarning(
  { rules, templates }: CompiledPolicy,
  findMount: ClusterView['findVersionedMount'],
): string | undefined {
  const all = [
    ...rules.map(({ pattern }) => ({ text: pattern.text, pattern })),
    ...templates.map((template) => ({ text: template.text, pattern: getTemplateBound(template) })),
  ];
  const texts = new Set(all.map(({ text }) => text));
  const corrections = new Set<string>();
  for (const { text, pattern } of all) {
    const mount = findMount(pattern.stem);
    if (mount === undefined || !isUnprefixed(pattern, mount)) continue;
    const corrected = `${mount.mountPath}data/${text.slice(mount.mountPath.length)}`;
    if (!texts.has(corrected)) corrections.add(`${quoteTruncated(corrected)} for ${quoteTruncated(text)}`);
  }
  if (corrections.size === 0) return undefined;
  const named = [...corrections].slice(0, rulesPerWarningMax);
  const more = corrections.size > named.length ? ` and ${corrections.size - named.length} more` : '';
  const cause = 'on a KV version 2 mount, a rule without data/ or metadata/ can deny, but grants nothing';
  return `${unprefixedRuleWarningPrefix} ${cause}; write ${named.join(', ')}${more}`;
}

function isUnprefixed(pattern: PathPattern, { mountPath, patterns }: VersionedMount): boolean {
  if (pattern.stem.length <= mountPath.length) return false;
  return !patterns.some((route) => canPatternsOverlap(pattern, parsePathPattern(mountPath + route)));
}
