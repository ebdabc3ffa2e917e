import type { Acl } from './acl-interface.ts';
import { mergePermissions, parsePathPattern, type Rule } from './rule.ts';

/** The ACL that one namespace's policies give a caller. Its paths are relative to that namespace. */
export interface NamespaceAcl {
  readonly acl: Acl;
  /** Path of the namespace from the root namespace. Empty for root. */
  readonly namespacePath: string;
}

/**
 * Combines the ACLs of a namespace and its ancestors into one whose paths are relative to that namespace.
 *
 * Each ACL is evaluated by itself, so a specific rule of one namespace never hides a broader rule of another. A request
 * is allowed if one ACL allows it and none has a `deny` rule for it. Without any ACL, nothing is allowed. `rules`
 * returns paths from the root namespace, as OpenBao does.
 *
 * @param namespacePath - Path of the request's namespace. It starts with the path of each of `layers`.
 */
export function combineNamespaceAcls(layers: readonly NamespaceAcl[], namespacePath: string): Acl {
  const prefixed = layers.map(({ acl, namespacePath: own }) => ({ acl, prefix: namespacePath.slice(own.length) }));
  const findRules = (path: string): readonly Rule[] =>
    prefixed.flatMap(({ acl, prefix }) => acl.findEffectiveRule(prefix + path) ?? []);
  const isDenied = (path: string): boolean => prefixed.length > 1 && findRules(path).some(({ isDeny }) => isDeny);
  const isGranted = (path: string, test: (acl: Acl, fullPath: string) => boolean): boolean =>
    !isDenied(path) && prefixed.some(({ acl, prefix }) => test(acl, prefix + path));
  return {
    size: layers.reduce((sum, { acl }) => sum + acl.size, 0),
    allows: (path, capability, given) => isGranted(path, (acl, full) => acl.allows(full, capability, given)),
    allowsEvent: (path, type) => isGranted(path, (acl, full) => acl.allowsEvent(full, type)),
    listEventPaths: () =>
      prefixed.flatMap(({ acl, prefix }) =>
        acl.listEventPaths().flatMap((path) => {
          if (path.startsWith(prefix)) return [path.slice(prefix.length)];
          return path === '' || prefix.startsWith(`${path}/`) ? [''] : [];
        }),
      ),
    allowsSudo: (path) => isGranted(path, (acl, full) => acl.allowsSudo(full)),
    grantsBelow: (path) => prefixed.some(({ acl, prefix }) => acl.grantsBelow(prefix + path)),
    capabilities: (path) => {
      const all = isDenied(path) ? [] : prefixed.flatMap(({ acl, prefix }) => acl.capabilities(prefix + path));
      const granted = [...new Set(all)].filter((name) => name !== 'deny').sort();
      return granted.length === 0 ? ['deny'] : granted;
    },
    rules: () => listAbsoluteRules(layers),
    findEffectiveRule: (path) => {
      const rules = findRules(path);
      return rules.find(({ isDeny }) => isDeny) ?? rules[0];
    },
    findRulesOfEquivalentPath: (path, requestedPath) =>
      prefixed.flatMap(({ acl, prefix }) => acl.findRulesOfEquivalentPath(prefix + path, prefix + requestedPath)),
    findUnprefixedDenial: (path, { mountPath, patterns }) =>
      prefixed.flatMap(
        ({ acl, prefix }) => acl.findUnprefixedDenial(prefix + path, { mountPath: prefix + mountPath, patterns }) ?? [],
      )[0],
    inLowerCase: () =>
      combineNamespaceAcls(
        layers.map((layer) => ({ ...layer, acl: layer.acl.inLowerCase() })),
        namespacePath.toLowerCase(),
      ),
    forIdentity: (identity) =>
      combineNamespaceAcls(
        layers.map((layer) => ({ ...layer, acl: layer.acl.forIdentity(identity) })),
        namespacePath,
      ),
  };
}

/** Returns an ACL that grants nothing. In {@link combineNamespaceAcls}, its `deny` rules still override other ACLs. */
export function keepDenyRules(acl: Acl): Acl {
  return {
    size: acl.size,
    allows: () => false,
    allowsEvent: () => false,
    listEventPaths: () => [],
    allowsSudo: () => false,
    grantsBelow: () => false,
    capabilities: () => ['deny'],
    rules: () => acl.rules().filter(({ isDeny }) => isDeny),
    findEffectiveRule: (path) => {
      const rule = acl.findEffectiveRule(path);
      return rule?.isDeny === true ? rule : undefined;
    },
    findRulesOfEquivalentPath: (path, requestedPath) =>
      acl.findRulesOfEquivalentPath(path, requestedPath).filter(({ isDeny }) => isDeny),
    findUnprefixedDenial: acl.findUnprefixedDenial,
    inLowerCase: () => keepDenyRules(acl.inLowerCase()),
    forIdentity: (identity) => keepDenyRules(acl.forIdentity(identity)),
  };
}

function listAbsoluteRules(layers: readonly NamespaceAcl[]): readonly Rule[] {
  const byPath = new Map<string, Rule>();
  for (const { acl, namespacePath } of layers) {
    for (const rule of acl.rules()) {
      const pattern = parsePathPattern(namespacePath + rule.pattern.text);
      const other = byPath.get(pattern.text);
      byPath.set(pattern.text, { ...(other === undefined ? rule : mergePermissions(other, rule)), pattern });
    }
  }
  return [...byPath.values()];
}
