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

/** What the holder of some policies may do. Paths are those of the API: `secret/data/web`, without a leading slash. */
export interface Acl {
  /** The combined size of its policies and expanded templates, in bytes (see `aclSizeMax`). */
  readonly size: number;
  /**
   * Whether the capability is granted on the path to a request with these parameters: default is no. The most specific pattern of all
   * policies decides alone; where several rules have it, their capabilities add up and a deny wins. A deny also holds for other
   * spellings of its path in upper or lower case, and for a list of the same path with or without its trailing slash.
   */
  readonly allows: (path: string, capability: Capability, given: Given) => boolean;
  /** Whether somebody may hear of events of this type that are about the path: with `list`, `subscribe`, and the type among those of the rule. */
  readonly allowsEvent: (path: string, type: string) => boolean;
  /** Whether `sudo` is granted on the path. */
  readonly allowsSudo: (path: string) => boolean;
  /**
   * Whether any rule grants anything on a path that begins with `prefix`: whoever may touch something in a mount may know that it is there.
   * Says yes also where a more specific deny takes that back.
   */
  readonly grantsBelow: (prefix: string) => boolean;
  /** What clients are shown: `root` alone, `deny` alone, or the granted ones in alphabetical order. */
  readonly capabilities: (path: string) => readonly (Capability | 'deny' | 'root')[];
  /** Each pattern once, with all that the policies say of it; `root` has none. */
  readonly rules: () => readonly Rule[];
  /** The rule that decides on the path, whatever it says. */
  readonly deciding: (path: string) => Rule | undefined;
  /** The same with every rule's path in lower case, for names that an engine looks up in any case. */
  readonly inLowerCase: () => Acl;
  /** The same with the templates filled in for who asks; without, their rules are not there. */
  readonly of: (identity: TemplateIdentity) => Acl;
}

/** Worth keeping for as long as its policies stay: it holds all their rules, ready to be asked. */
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

export function filledIn(rule: TemplateRule, identity: TemplateIdentity): readonly Rule[] {
  const { template, isDeny, capabilities, demands } = rule;
  const path = fillIn(template, identity, { isDeny });
  return path === undefined ? [] : [{ pattern: patternOf(path), isDeny, capabilities, demands }];
}

const nothing: Permissions = { isDeny: false, capabilities: new Set(), demands: undefined };

/** What holds on a path. */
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

/** The rule that holds, or the one that denies, perhaps under another spelling of the path. */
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
  // The same question as the one before.
  if (small === path && !tables.some((table) => table.hasCapitals)) return undefined;
  return joined(tables.map((table) => table.folded.exact(small) ?? table.folded.wild(small)));
}

function bareOf(path: string): string {
  return path.endsWith('/') ? path.slice(0, -1) : path;
}

/** A list's path ends in a slash; a rule for the exact path without it counts too, as in Vault, before any wildcard. */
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

/** The most specific one; those with the same pattern are one rule. */
function joined(rules: readonly (Rule | undefined)[]): Rule | undefined {
  return rules.reduce((best, rule) => {
    if (best === undefined || rule === undefined || best.pattern.text !== rule.pattern.text)
      return moreSpecific(best, rule);
    return { ...joinPermissions(best, rule), pattern: best.pattern };
  }, undefined);
}

/** Rules that are asked together. */
class RuleTable {
  readonly matcher: Matcher;
  readonly hasDeny: boolean;
  readonly hasCapitals: boolean;
  /** It holds only denies, and they win over more specific rules too. */
  readonly overrides: boolean;
  /** For each capability, the paths on which no rule of any table grants it. */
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

  /** The same with their paths in lower case: a deny also holds for every other spelling of its path. */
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
