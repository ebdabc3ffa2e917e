import type { Capability } from '@lockstep/contract/engine';
import { isListOperation } from '@lockstep/contract/operation';
import type { CompiledPolicy, TemplateRule } from './compile.ts';
import { findConstraintViolation } from './constraints.ts';
import type { Acl } from './acl-interface.ts';
import { matchesGlob } from '@lockstep/contract/glob';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { RuleMatcher, pickMoreSpecificRule } from './matcher.ts';
import {
  canMatchUnderPrefix,
  denyPermissions,
  matchesPath,
  mergePermissions,
  parsePathPattern,
  type Permissions,
  type Rule,
} from './rule.ts';
import { capabilityNames } from './rule-body.ts';
import { expandPathTemplate, pathTemplateToGlob } from './template.ts';
import { requireAclSizeWithinLimit, estimateRuleOverheadBytes } from './acl-size.ts';
import { findUnprefixedDenial } from './unprefixed-rules.ts';
import { addTeamLayer } from './team-layer.ts';

export type { Acl };

/** Builds an ACL by indexing the rules of `policies`. Cache the result while the policies are unchanged. */
export function buildAcl(policies: readonly CompiledPolicy[]): Acl {
  if (policies.some((policy) => policy.isRoot)) return rootAcl;
  const ofTeams = policies.filter(({ isOfTeam }) => isOfTeam);
  if (ofTeams.length === 0) return buildLayer(policies);
  return addTeamLayer(buildLayer(policies.filter(({ isOfTeam }) => !isOfTeam)), buildLayer(ofTeams));
}

function buildLayer(policies: readonly CompiledPolicy[]): Acl {
  const table = new RuleTable(policies.flatMap(({ rules }) => rules));
  const templates = policies.flatMap((policy) => policy.templates);
  const size = policies.reduce((sum, policy) => sum + policy.size, 0);
  return buildAclFromTables([table], templates, size);
}

const rootAcl: Acl = {
  size: 0,
  allows: () => true,
  allowsEvent: () => true,
  listEventPaths: () => [''],
  allowsSudo: () => true,
  grantsBelow: () => true,
  capabilities: () => ['root'],
  rules: () => [],
  findEffectiveRule: () => undefined,
  findRulesOfEquivalentPath: () => [],
  findUnprefixedDenial: () => undefined,
  inLowerCase: () => rootAcl,
  forIdentity: () => rootAcl,
};

function buildAclFromTables(tables: readonly RuleTable[], templates: readonly TemplateRule[], size: number): Acl {
  const acl: Acl = {
    size,
    allows: (path, capability, given) => {
      const { capabilities, constraints } = getPermissions(tables, path, isListOperation(capability));
      if (!capabilities.has(capability)) return false;
      return constraints === undefined || findConstraintViolation(constraints, { capability, given }) === undefined;
    },
    allowsEvent: (path, type) => {
      const { capabilities, constraints } = getPermissions(tables, path, false);
      if (!capabilities.has('subscribe') || !capabilities.has('list')) return false;
      return constraints?.eventTypes.some((pattern) => matchesGlob(pattern, type)) === true;
    },
    listEventPaths: () => tables.flatMap((table) => table.eventPaths),
    allowsSudo: (path) => getPermissions(tables, path, path.endsWith('/')).capabilities.has('sudo'),
    grantsBelow: (prefix) => tables.some((table) => table.grantsBelow(prefix)),
    capabilities: (path) => {
      const { capabilities } = getPermissions(tables, path, path.endsWith('/'));
      return capabilities.size === 0 ? ['deny'] : capabilityNames.filter((name) => capabilities.has(name)).sort();
    },
    rules: () => new RuleMatcher(tables.flatMap((table) => table.matcher.rules)).rules,
    findEffectiveRule: (path) => findEffectiveRule(tables, path, path.endsWith('/')),
    findRulesOfEquivalentPath: (path, requestedPath) => findRulesOfEquivalentPath(tables, path, requestedPath),
    findUnprefixedDenial: (path, mount) => findUnprefixedDenial(acl, path, mount),
    inLowerCase: () => {
      const lowerCaseTables = tables.map((table) => table.inLowerCase);
      return buildAclFromTables(lowerCaseTables, [], size);
    },
    forIdentity: (identity) => {
      const expandedRules: Rule[] = [];
      let expandedSize = size;
      for (const template of templates) {
        for (const rule of expandTemplateRule(template, identity)) {
          expandedRules.push(rule);
          expandedSize += rule.pattern.text.length + estimateRuleOverheadBytes(rule.pattern);
        }
        requireAclSizeWithinLimit(expandedSize);
      }
      const expandedTables = expandedRules.length === 0 ? [] : [new RuleTable(expandedRules)];
      const restrictions = buildUnresolvedRestrictions(templates, identity);
      return buildAclFromTables([...tables, ...expandedTables, ...restrictions], [], expandedSize);
    },
  };
  return acl;
}

/**
 * Builds fail-closed rules for path templates that refer to unknown identity attributes. Each rule grants nothing, and
 * applies its restrictions to every path that its template could expand to.
 */
function buildUnresolvedRestrictions(
  templates: readonly TemplateRule[],
  identity: TemplateIdentity,
): readonly RuleTable[] {
  if (identity.isPartial !== true) return [];
  const unresolved = templates
    .filter((rule) => expandTemplateRule(rule, identity).length === 0)
    .map((rule) => {
      const pattern = parsePathPattern(pathTemplateToGlob(rule.template, identity));
      return { rule, denial: { ...denyPermissions, pattern } };
    });
  if (unresolved.length === 0) return [];

  // An unresolved rule could be the most specific one for a path. So a capability is withheld on the rule's possible
  // paths, unless the rule grants that capability without constraints.
  const withheld = new Map<Capability, RuleTable>();
  for (const capability of capabilityNames) {
    const denials = unresolved
      .filter(({ rule }) => !rule.isDeny && (rule.constraints !== undefined || !rule.capabilities.has(capability)))
      .map(({ denial }) => denial);
    withheld.set(capability, new RuleTable(denials));
  }

  // An unresolved `deny` rule denies everything on its possible paths.
  const overridingDenials = unresolved.filter(({ rule }) => rule.isDeny).map(({ denial }) => denial);
  return [new RuleTable(overridingDenials, { overrides: true }), new RuleTable([], { withheld })];
}

/** Expands a templated rule for an identity. Returns an empty list if a value is missing or unsafe. */
export function expandTemplateRule(rule: TemplateRule, identity: TemplateIdentity): readonly Rule[] {
  const { template, isDeny, capabilities, constraints } = rule;
  const path = expandPathTemplate(template, identity, rule);
  return path === undefined ? [] : [{ pattern: parsePathPattern(path), isDeny, capabilities, constraints }];
}

const noPermissions: Permissions = { isDeny: false, capabilities: new Set(), constraints: undefined };

/** Returns the effective permissions on a path. */
function getPermissions(tables: readonly RuleTable[], path: string, isList: boolean): Permissions {
  const rule = findEffectiveRule(tables, path, isList);
  if (rule === undefined || rule.isDeny) return noPermissions;
  const withheld = tables.find((table) => table.withheld !== undefined)?.withheld;
  if (withheld === undefined) return rule;
  const remaining = [...rule.capabilities].filter(
    (name) => withheld.get(name)?.lowerCaseMatcher.matchWildcard(path.toLowerCase()) === undefined,
  );
  return { ...rule, capabilities: new Set(remaining) };
}

/**
 * Returns the most specific rule for a path. A `deny` rule for another spelling of the path takes precedence. Spellings
 * may differ in letter case or, for list requests, in the trailing slash.
 */
function findEffectiveRule(tables: readonly RuleTable[], path: string, isList: boolean): Rule | undefined {
  const found = isList ? matchListPath(tables, path) : matchPath(tables, path);
  if (found === undefined || found.isDeny || !tables.some((table) => table.hasDeny)) return found;
  const spellings = isList ? [stripTrailingSlash(path), `${stripTrailingSlash(path)}/`] : [path];
  const overriding = tables.find((table) => table.overrides);
  for (const spelling of spellings) {
    // A request other than a list has only its own spelling, which `found` has already matched.
    const sameCase = isList ? matchPath(tables, spelling) : undefined;
    const anyCase = matchIgnoringCase(tables, spelling);
    if (sameCase?.isDeny === true) return sameCase;
    if (anyCase?.isDeny === true) return anyCase;
    const denial = overriding?.lowerCaseMatcher.matchWildcard(spelling.toLowerCase());
    if (denial !== undefined) return denial;
  }
  return found;
}

function findRulesOfEquivalentPath(tables: readonly RuleTable[], path: string, requestedPath: string): readonly Rule[] {
  // Unlike a request's own path, this path needs no grant, so a `deny` for another spelling counts even without one.
  const spellings = path.endsWith('/') ? [path, stripTrailingSlash(path)] : [path];
  const denials = spellings
    .map((spelling) => matchIgnoringCase(tables, spelling))
    .filter((rule): rule is Rule => rule?.isDeny === true);
  const effective = findEffectiveRule(tables, path, path.endsWith('/'));
  const rules = effective === undefined ? denials : [effective];
  return rules.filter(
    ({ pattern }) => !matchesPath(pattern, requestedPath) && !matchesPath(pattern, requestedPath.toLowerCase()),
  );
}

function matchIgnoringCase(tables: readonly RuleTable[], path: string): Rule | undefined {
  const lowerCase = path.toLowerCase();
  // Skip the case-insensitive lookup if the path and all rules are lower case, because it would find the same rule.
  if (lowerCase === path && !tables.some((table) => table.hasUpperCase)) return undefined;
  return selectMostSpecific(
    tables.map(
      (table) => table.lowerCaseMatcher.matchExact(lowerCase) ?? table.lowerCaseMatcher.matchWildcard(lowerCase),
    ),
  );
}

function stripTrailingSlash(path: string): string {
  return path.endsWith('/') ? path.slice(0, -1) : path;
}

/**
 * Finds the rule for a list. As in Vault, it tries the exact path with a trailing slash, then without one, then
 * wildcards.
 */
function matchListPath(tables: readonly RuleTable[], path: string): Rule | undefined {
  const bare = stripTrailingSlash(path);
  return matchExact(tables, `${bare}/`) ?? matchExact(tables, bare) ?? matchWildcard(tables, `${bare}/`);
}

function matchPath(tables: readonly RuleTable[], path: string): Rule | undefined {
  return matchExact(tables, path) ?? matchWildcard(tables, path);
}

function matchExact(tables: readonly RuleTable[], path: string): Rule | undefined {
  return selectMostSpecific(tables.map((table) => table.matcher.matchExact(path)));
}

function matchWildcard(tables: readonly RuleTable[], path: string): Rule | undefined {
  return selectMostSpecific(tables.map((table) => table.matcher.matchWildcard(path)));
}

/** Returns the most specific of the rules, merging those that have the same pattern. */
function selectMostSpecific(rules: readonly (Rule | undefined)[]): Rule | undefined {
  return rules.reduce((best, rule) => {
    if (best === undefined || rule === undefined || best.pattern.text !== rule.pattern.text)
      return pickMoreSpecificRule(best, rule);
    return { ...mergePermissions(best, rule), pattern: best.pattern };
  }, undefined);
}

/** A set of rules indexed for path lookup. */
class RuleTable {
  readonly matcher: RuleMatcher;
  readonly hasDeny: boolean;
  readonly hasUpperCase: boolean;
  /** True if this table holds `deny` rules that override even more specific grants. */
  readonly overrides: boolean;
  /** Maps each capability to the paths on which it is denied. This overrides grants in other rule tables. */
  readonly withheld: ReadonlyMap<Capability, RuleTable> | undefined;
  readonly #rules: readonly Rule[];
  #inLowerCase: RuleTable | undefined;
  #eventPaths: readonly string[] | undefined;

  constructor(
    rules: readonly Rule[],
    { overrides = false, withheld }: Partial<Pick<RuleTable, 'overrides' | 'withheld'>> = {},
  ) {
    this.withheld = withheld;
    this.overrides = overrides;
    this.#rules = rules;
    this.matcher = new RuleMatcher(rules);
    this.hasDeny = rules.some((rule) => rule.isDeny);
    this.hasUpperCase = rules.some(({ pattern }) => pattern.text !== pattern.text.toLowerCase());
  }

  /** A matcher over lower-case rule paths, used to apply `deny` rules case-insensitively. */
  get lowerCaseMatcher(): RuleMatcher {
    return this.inLowerCase.matcher;
  }

  get inLowerCase(): RuleTable {
    if (!this.hasUpperCase) return this;
    this.#inLowerCase ??= new RuleTable(
      this.#rules.map((rule) => ({ ...rule, pattern: parsePathPattern(rule.pattern.text.toLowerCase()) })),
      { overrides: this.overrides },
    );
    return this.#inLowerCase;
  }

  /** The whole segments before the first wildcard of each rule that grants `subscribe`. */
  get eventPaths(): readonly string[] {
    this.#eventPaths ??= this.#rules
      .filter(({ capabilities }) => capabilities.has('subscribe'))
      .map(({ pattern: { text, firstWildcardAt } }) => {
        const hasWildcard = firstWildcardAt < text.length;
        if (!hasWildcard) return text;
        const slashAt = text.lastIndexOf('/', firstWildcardAt);
        return slashAt < 0 ? '' : text.slice(0, slashAt);
      });
    return this.#eventPaths;
  }

  grantsBelow(prefix: string): boolean {
    return this.#rules.some((rule) => rule.capabilities.size > 0 && canMatchUnderPrefix(rule.pattern, prefix));
  }
}
