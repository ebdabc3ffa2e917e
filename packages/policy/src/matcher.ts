import { chargeWorkBudget } from '@lockstep/contract/work-budget';
import { comparePatterns, mergePermissions, type Rule } from './rule.ts';
import { mergeAll } from './merge-all.ts';

interface Entry<V> {
  readonly prefix: string;
  readonly value: V;
  /** The longest other entry that is a prefix of this one. */
  readonly parent: Entry<V> | undefined;
}

/**
 * An index that finds the most specific rule for a path without scanning all rules. Rules with the same pattern are
 * merged.
 */
export class RuleMatcher {
  /** The merged rules, one per pattern. */
  readonly rules: readonly Rule[];
  readonly #exact = new Map<string, Rule>();
  /** Rules that end in `*` and contain no `+`, indexed by their literal prefix. */
  readonly #prefixes: PrefixTable<Rule>;
  /** Root of the segment trie for rules that contain `+`. */
  readonly #root = new TrieNode();

  constructor(rules: readonly Rule[]) {
    const join = (a: Rule, b: Rule): Rule => ({ ...mergePermissions(a, b), pattern: a.pattern });
    const byPattern = Map.groupBy(rules, (rule) => rule.pattern.text);
    this.rules = [...byPattern.values()].flatMap((same) => mergeAll(same, join) ?? []);
    const prefixes: (readonly [string, Rule])[] = [];
    for (const rule of this.rules) {
      const { pattern } = rule;
      if (pattern.segments !== undefined) this.#root.add(pattern.segments, 0, rule);
      else if (pattern.isPrefix) prefixes.push([pattern.stem, rule]);
      else this.#exact.set(pattern.stem, rule);
    }
    this.#prefixes = new PrefixTable(prefixes);
  }

  matchExact(path: string): Rule | undefined {
    return this.#exact.get(path);
  }

  /** Returns the most specific wildcard rule that matches the path. */
  matchWildcard(path: string): Rule | undefined {
    return pickMoreSpecificRule(this.#prefixes.findLongest(path), this.#matchSegments(path));
  }

  /**
   * Finds the most specific matching rule with a `+` wildcard. A pattern is more specific the later its first `+`
   * appears, so the search starts at the longest literal prefix.
   */
  #matchSegments(path: string): Rule | undefined {
    if (this.#root.isLeaf) return undefined;
    const segments = path.split('/');
    const literalNodes = [this.#root];
    for (const segment of segments) {
      const next = literalNodes.at(-1)?.literal?.get(segment);
      if (next === undefined) break;
      literalNodes.push(next);
    }
    for (let depth = Math.min(literalNodes.length, segments.length) - 1; depth >= 0; depth--) {
      const visited = { nodes: 0 };
      const found = literalNodes[depth]?.plus?.findBestMatch(segments, depth + 1, visited);
      chargeWorkBudget('matching policy paths', 150 * visited.nodes);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

/** Returns the more specific of two matching rules. Either may be undefined. */
export function pickMoreSpecificRule(a: Rule | undefined, b: Rule | undefined): Rule | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return comparePatterns(a.pattern, b.pattern) >= 0 ? a : b;
}

/** A node in the trie of rule paths, with one edge per segment. */
class TrieNode {
  literal: Map<string, TrieNode> | undefined;
  plus: TrieNode | undefined;
  #exact: Rule | undefined;
  /** Rules whose last segment, such as `web-*`, follows this node. Each is paired with the text before its `*`. */
  #prefixRules: (readonly [string, Rule])[] | undefined;
  #prefixTable: PrefixTable<Rule> | undefined;

  get isLeaf(): boolean {
    return this.literal === undefined && this.plus === undefined;
  }

  add(segments: readonly string[], depth: number, rule: Rule): void {
    const segment = segments[depth];
    if (segment === undefined) this.#exact = rule;
    else if (rule.pattern.isPrefix && depth === segments.length - 1) (this.#prefixRules ??= []).push([segment, rule]);
    else if (segment === '+') (this.plus ??= new TrieNode()).add(segments, depth + 1, rule);
    else {
      this.literal ??= new Map();
      const next = this.literal.get(segment) ?? new TrieNode();
      this.literal.set(segment, next);
      next.add(segments, depth + 1, rule);
    }
  }

  findBestMatch(segments: readonly string[], depth: number, visited: { nodes: number }): Rule | undefined {
    visited.nodes++;
    const segment = segments[depth];
    if (segment === undefined) return this.#exact;
    const literal = this.literal?.get(segment)?.findBestMatch(segments, depth + 1, visited);
    const plus = this.plus?.findBestMatch(segments, depth + 1, visited);
    const deeper = literal === undefined ? plus : pickMoreSpecificRule(literal, plus);
    return this.#prefixRules === undefined
      ? deeper
      : pickMoreSpecificRule(deeper, this.#matchPrefix(this.#prefixRules, segment));
  }

  #matchPrefix(prefixRules: readonly (readonly [string, Rule])[], segment: string): Rule | undefined {
    this.#prefixTable ??= new PrefixTable(prefixRules);
    return this.#prefixTable.findLongest(segment);
  }
}

/** A table for longest-prefix matching by binary search. */
class PrefixTable<V> {
  /** Entries in lexicographic order. Entries that start with the same prefix are therefore adjacent. */
  readonly #entries: readonly Entry<V>[];

  /** Builds the table. Prefixes must be unique. */
  constructor(prefixes: readonly (readonly [string, V])[]) {
    const entries: Entry<V>[] = [];
    for (const [prefix, value] of [...prefixes].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const shorter = findMatchingAncestor(entries.at(-1), prefix);
      entries.push({ prefix, value, parent: shorter });
    }
    this.#entries = entries;
  }

  findLongest(text: string): V | undefined {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.prefix ?? '') <= text) low = middle + 1;
      else high = middle;
    }
    return findMatchingAncestor(this.#entries[low - 1], text)?.value;
  }
}

/** Follows parent links, starting at `from`, to the first entry that is a prefix of `text`. */
function findMatchingAncestor<V>(from: Entry<V> | undefined, text: string): Entry<V> | undefined {
  let entry = from;
  while (entry !== undefined && !text.startsWith(entry.prefix)) entry = entry.parent;
  return entry;
}
