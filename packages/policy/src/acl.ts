import type { Capability } from '@lockstep/contract/engine';
import { isListing } from '@lockstep/contract/operation';
import type { CompiledPolicy, TemplateRule } from './compile.ts';
import { brokenDemand, type Given } from './demands.ts';
import { matchesGlob } from '@lockstep/contract/glob';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { Matcher, moreSpecific } from './matcher.ts';
import { canMatchBelow, denied, joinPermissions, patternOf, type Permissions, type Rule } from './rule.ts';
import { capabilityNames } from './rule-body.ts';
import { fillIn, widestPath } from './template.ts';
import { requireAclSize, ruleOverhead } from './acl-size.ts';

/**
 * The combined permissions of a set of policies. Paths are API paths without a leading slash, such as
 * `secret/data/web`.
 */
export interface Acl {
  /** The combined size of its policies and expanded templates, in bytes (see `aclSizeMax`). */
  readonly size: number;
  /**
   * Reports whether a request has the capability on a path and satisfies the rule's constraints. The default is deny.
   *
   * Only the most specific matching pattern applies. Rules with that pattern are merged, and `deny` wins. A `deny`
   * ignores letter case and, for lists, the trailing slash.
   */
  readonly allows: (path: string, capability: Capability, given: Given) => boolean;
  /**
   * Reports whether events of this type on the path may be received. Requires `list`, `subscribe` and a match in
   * `subscribe_event_types`.
   */
  readonly allowsEvent: (path: string, type: string) => boolean;
  /** Whether `sudo` is granted on the path. */
  readonly allowsSudo: (path: string) => boolean;
  /**
   * Reports whether any rule grants a capability under `prefix`, even if a more specific `deny` overrides it. Used to
   * decide which mounts a client can see.
   */
  readonly grantsBelow: (prefix: string) => boolean;
  /** Returns `['root']`, `['deny']`, or the capabilities granted on the path in alphabetical order. */
  readonly capabilities: (path: string) => readonly (Capability | 'deny' | 'root')[];
  /** Returns one merged rule per pattern. Empty for the root ACL. */
  readonly rules: () => readonly Rule[];
  /** Returns the rule that applies to the path, whether it grants or denies access. */
  readonly deciding: (path: string) => Rule | undefined;
  /** Returns this ACL with lower-case rule paths, for names that an engine looks up case-insensitively. */
  readonly inLowerCase: () => Acl;
  /** Returns this ACL with its templates expanded for an identity. Templated rules have no effect until then. */
  readonly of: (identity: TemplateIdentity) => Acl;
}

/** Builds an ACL by indexing the rules of `policies`. Cache the result while the policies are unchanged. */
export function aclOf(policies: readonly CompiledPolicy[]): Acl {
  if (policies.some((policy) => policy.isRoot)) return rootAcl;
  const table = new RuleTable(policies.flatMap(({ rules }) => rules));
  const templates = policies.flatMap((policy) => policy.templates);
  return aclOfTables(
    [table],
    templates,
    policies.reduce((sum, { size }) => sum + size, 0),
  );
}

const rootAcl: Acl = {
  size: 0,
  allows: () => true,
  allowsEvent: () => true,
  allowsSudo: () => true,
  grantsBelow: () => true,
  capabilities: () => ['root'],
  rules: () => [],
  deciding: () => undefined,
  inLowerCase: () => rootAcl,
  of: () => rootAcl,
};

function aclOfTables(tables: readonly RuleTable[], templates: readonly TemplateRule[], size: number): Acl {
  return {
    size,
    allows: (path, capability, given) => {
      const { capabilities, demands } = permissionsOn(tables, path, isListing(capability));
      if (!capabilities.has(capability)) return false;
      return demands === undefined || brokenDemand(demands, { capability, given }) === undefined;
    },
    allowsEvent: (path, type) => {
      const { capabilities, demands } = permissionsOn(tables, path, false);
      if (!capabilities.has('subscribe') || !capabilities.has('list')) return false;
      return demands?.eventTypes.some((pattern) => matchesGlob(pattern, type)) === true;
    },
    allowsSudo: (path) => permissionsOn(tables, path, path.endsWith('/')).capabilities.has('sudo'),
    grantsBelow: (prefix) => tables.some((table) => table.grantsBelow(prefix)),
    capabilities: (path) => {
      const { capabilities } = permissionsOn(tables, path, path.endsWith('/'));
      return capabilities.size === 0 ? ['deny'] : capabilityNames.filter((name) => capabilities.has(name)).sort();
    },
    rules: () => new Matcher(tables.flatMap((table) => table.matcher.rules)).rules,
    deciding: (path) => deciding(tables, path, path.endsWith('/')),
    inLowerCase: () =>
      aclOfTables(
        tables.map((table) => table.inLowerCase),
        [],
        size,
      ),
    of: (identity) => {
      let expandedSize = size;
      const rules = templates.flatMap((template) => {
        const expanded = filledIn(template, identity);
        for (const { pattern } of expanded) expandedSize += pattern.text.length + ruleOverhead(pattern);
        requireAclSize(expandedSize);
        return expanded;
      });
      const own = rules.length === 0 ? [] : [new RuleTable(rules)];
      return aclOfTables([...tables, ...own, ...unresolvedRestrictions(templates, identity)], [], expandedSize);
    },
  };
}

/** With a partial identity, an unresolved rule restricts every path that it could match, and grants nothing. */
function unresolvedRestrictions(templates: readonly TemplateRule[], identity: TemplateIdentity): readonly RuleTable[] {
  if (identity.isPartial !== true) return [];
  const rules = templates
    .filter((rule) => filledIn(rule, identity).length === 0)
    .map((rule) => ({ rule, deny: { ...denied, pattern: patternOf(widestPath(rule.template, identity)) } }));
  if (rules.length === 0) return [];
  const matching = (test: (rule: TemplateRule) => boolean) =>
    rules.filter(({ rule }) => test(rule)).map(({ deny }) => deny);
  const withheld = capabilityNames.map((name) => {
    const lacking = matching((rule) => !rule.isDeny && (rule.demands !== undefined || !rule.capabilities.has(name)));
    return [name, new RuleTable(lacking)] as const;
  });
  const denies = matching((rule) => rule.isDeny);
  return [new RuleTable(denies, { overrides: true }), new RuleTable([], { withheld: new Map(withheld) })];
}

/** Expands a templated rule for an identity. Returns an empty list if a value is missing or unsafe. */
export function filledIn(rule: TemplateRule, identity: TemplateIdentity): readonly Rule[] {
  const { template, isDeny, capabilities, demands } = rule;
  const path = fillIn(template, identity, { isDeny });
  return path === undefined ? [] : [{ pattern: patternOf(path), isDeny, capabilities, demands }];
}

const nothing: Permissions = { isDeny: false, capabilities: new Set(), demands: undefined };

/** Returns the effective permissions on a path. */
function permissionsOn(tables: readonly RuleTable[], path: string, isList: boolean): Permissions {
  const rule = deciding(tables, path, isList);
  if (rule === undefined || rule.isDeny) return nothing;
  const withheld = tables.find((table) => table.withheld !== undefined)?.withheld;
  if (withheld === undefined) return rule;
  const remaining = [...rule.capabilities].filter(
    (name) => withheld.get(name)?.folded.wild(path.toLowerCase()) === undefined,
  );
  return { ...rule, capabilities: new Set(remaining) };
}

/** Returns the most specific rule for a path, or a `deny` rule that matches an equivalent spelling of it. */
function deciding(tables: readonly RuleTable[], path: string, isList: boolean): Rule | undefined {
  const found = isList ? rulingList(tables, path) : ruling(tables, path);
  if (found === undefined || found.isDeny || !tables.some((table) => table.hasDeny)) return found;
  const spellings = isList ? [bareOf(path), `${bareOf(path)}/`] : [path];
  const overriding = tables.find((table) => table.overrides);
  for (const spelling of spellings) {
    const rules = [isList ? ruling(tables, spelling) : undefined, rulingInSmallLetters(tables, spelling)];
    const denial = rules.find((rule) => rule?.isDeny === true) ?? overriding?.folded.wild(spelling.toLowerCase());
    if (denial !== undefined) return denial;
  }
  return found;
}

function rulingInSmallLetters(tables: readonly RuleTable[], path: string): Rule | undefined {
  const small = path.toLowerCase();
  // Everything is already in lower case, so this would repeat the case-sensitive lookup.
  if (small === path && !tables.some((table) => table.hasCapitals)) return undefined;
  return joined(tables.map((table) => table.folded.exact(small) ?? table.folded.wild(small)));
}

function bareOf(path: string): string {
  return path.endsWith('/') ? path.slice(0, -1) : path;
}

/**
 * Finds the rule for a list. As in Vault, it tries the exact path with a trailing slash, then without one, then
 * wildcards.
 */
function rulingList(tables: readonly RuleTable[], path: string): Rule | undefined {
  const bare = bareOf(path);
  return exact(tables, `${bare}/`) ?? exact(tables, bare) ?? wild(tables, `${bare}/`);
}

function ruling(tables: readonly RuleTable[], path: string): Rule | undefined {
  return exact(tables, path) ?? wild(tables, path);
}

function exact(tables: readonly RuleTable[], path: string): Rule | undefined {
  return joined(tables.map((table) => table.matcher.exact(path)));
}

function wild(tables: readonly RuleTable[], path: string): Rule | undefined {
  return joined(tables.map((table) => table.matcher.wild(path)));
}

/** Returns the most specific of the rules, merging those that have the same pattern. */
function joined(rules: readonly (Rule | undefined)[]): Rule | undefined {
  return rules.reduce((best, rule) => {
    if (best === undefined || rule === undefined || best.pattern.text !== rule.pattern.text)
      return moreSpecific(best, rule);
    return { ...joinPermissions(best, rule), pattern: best.pattern };
  }, undefined);
}

/** A set of rules indexed for path lookup. */
class RuleTable {
  readonly matcher: Matcher;
  readonly hasDeny: boolean;
  readonly hasCapitals: boolean;
  /** Marks a table of `deny` rules that override even more specific grants. */
  readonly overrides: boolean;
  /** For each capability, the paths on which it is withheld even if another table grants it. */
  readonly withheld: ReadonlyMap<Capability, RuleTable> | undefined;
  readonly #rules: readonly Rule[];
  #inLowerCase: RuleTable | undefined;

  constructor(
    rules: readonly Rule[],
    { overrides = false, withheld }: Partial<Pick<RuleTable, 'overrides' | 'withheld'>> = {},
  ) {
    this.withheld = withheld;
    this.overrides = overrides;
    this.#rules = rules;
    this.matcher = new Matcher(rules);
    this.hasDeny = rules.some((rule) => rule.isDeny);
    this.hasCapitals = rules.some(({ pattern }) => pattern.text !== pattern.text.toLowerCase());
  }

  /** A matcher over lower-case rule paths, used to apply `deny` rules case-insensitively. */
  get folded(): Matcher {
    return this.inLowerCase.matcher;
  }

  get inLowerCase(): RuleTable {
    if (!this.hasCapitals) return this;
    this.#inLowerCase ??= new RuleTable(
      this.#rules.map((rule) => ({ ...rule, pattern: patternOf(rule.pattern.text.toLowerCase()) })),
      { overrides: this.overrides },
    );
    return this.#inLowerCase;
  }

  grantsBelow(prefix: string): boolean {
    return this.#rules.some((rule) => rule.capabilities.size > 0 && canMatchBelow(rule.pattern, prefix));
  }
}
